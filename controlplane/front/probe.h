// SPDX-License-Identifier: BSD-3-Clause
// Tests the relay with two TURN clients, each with an allocation. Every 100 ms, the first client
// sends a datagram to the relayed address of the second. So the datagram passes the relay twice, as
// in a call between two clients.
//
// The probe falls back to STUN Binding requests if it has no TURN user name, or while the relay
// refuses allocations for lack of quota or capacity.
//
// The probe does no I/O: the caller passes in received datagrams and the time, and sends the
// probe's datagrams. The functions are not thread-safe.
#pragma once

#include "lib/net/address.h"
#include "lib/wire/stun.h"
#include "lib/wire/stun_integrity.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
	PROBE_CLIENTS = 2,
	PROBE_TICK_US = 100000,
	PROBE_PATIENCE = 20, // ticks (of 100 ms) after which a datagram counts as lost
	PROBE_BUCKETS = 7,
	// Length of the sliding window for packet loss, in slots of ten seconds.
	PROBE_SLOTS = 3,
	PROBE_SLOT_TICKS = 100,
};

// Upper bounds of the histogram's buckets in seconds. One more bucket counts all longer times.
extern const double probe_bounds[PROBE_BUCKETS];

struct probe_histogram {
	uint64_t buckets[PROBE_BUCKETS + 1];
	uint64_t lost;
	double seconds; // sum of the delays of all datagrams that arrived
};
void probe_histogram_add(struct probe_histogram *histogram, uint64_t microseconds);

struct probe_client {
	struct net_endpoint relayed; // its relayed address; the port is 0 without an allocation
	uint16_t asked;              // STUN method of the pending request, or 0
	uint8_t transaction[STUN_TRANSACTION_LENGTH];
	// When the last request was sent, and the earliest time for the next request.
	uint64_t asked_us, wait_us;
	// When the allocation and the TURN permission were last renewed; permitted_us is 0 until
	// the client has a permission.
	uint64_t refreshed_us, permitted_us;
	// True if the relay has refused an allocation with 486 or 508 (quota or capacity). It
	// becomes false when the client gets a TURN permission.
	bool limited;
	bool challenged; // the relay has sent its challenge, so `realm`, `nonce` and `key` are set
	char realm[129], nonce[129];
	struct stun_key key;
};

struct probe {
	void *context;
	void (*send)(void *context, unsigned client, const uint8_t *datagram, size_t length);
	enum net_family family;
	char user[40], password[40];
	bool wanted; // false after probe_end: the clients release their allocations
	bool stuck;  // Allocate got 437 (Allocation Mismatch): the clients need new sockets
	struct probe_client clients[PROBE_CLIENTS];
	uint64_t begun_us;
	uint8_t mark[8]; // bytes by which the probe recognises its own datagrams
	// Send time of each recent datagram, by its number. It becomes 0 when the datagram arrives.
	uint64_t sent_us[PROBE_PATIENCE];
	uint32_t number;  // sequence number of the next datagram
	unsigned missing; // datagrams lost since the last arrival
	// True if a test datagram has arrived since the last call of probe_round.
	bool has_heard;
	struct probe_histogram histogram;
	struct {
		unsigned sent, lost;
	} recent[PROBE_SLOTS];
	unsigned slot, slot_ticks;
};

// Restarts the probe with fresh clients. Keeps the histogram.
void probe_begin(struct probe *probe, enum net_family family, const char *user,
	const char *password, uint64_t now_us);
// Releases the allocations. Keep calling probe_tick until probe_idle returns true.
void probe_end(struct probe *probe);
// Restarts probing after probe_end, and reuses the allocations that are not released yet. Resets
// the count of recent loss.
void probe_resume(struct probe *probe, uint64_t now_us);
bool probe_idle(const struct probe *probe);
void probe_tick(struct probe *probe, uint64_t now_us);
void probe_take(struct probe *probe, unsigned client, const uint8_t *datagram, size_t length,
	uint64_t now_us);
// Returns the loss of the last 20 to 30 s in thousandths, or -1 if nothing was sent yet.
int probe_loss(const struct probe *probe);
// Returns true if a test datagram has arrived since the last call of this function. If the probe
// uses TURN, an Allocate or Refresh must also have succeeded in that time. Each call makes the
// probe send a Refresh, whose result counts for the next call.
bool probe_round(struct probe *probe);
