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

#include <stddef.h>
#include <stdint.h>

enum {
	PROBE_CLIENTS = 2,
	PROBE_TICK_US = 100000,
	PROBE_PATIENCE = 20, // ticks (of 100 ms) after which a datagram counts as lost
	PROBE_BUCKETS = 7,
	// The probe measures packet loss over a sliding window of this many ten-second slots.
	PROBE_SLOTS = 3,
	PROBE_SLOT_TICKS = 100,
};

// The probe counts the delays of its test datagrams in a histogram. These are the upper bounds of
// the buckets, in seconds. One more bucket counts all longer delays.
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
	// asked_us: when this client sent its latest TURN request.
	// wait_us: after an error response, the client sends no request before this time.
	uint64_t asked_us, wait_us;
	// refreshed_us: when this client's latest Allocate or Refresh succeeded; 0 forces a
	// Refresh. permitted_us: when its latest CreatePermission succeeded; 0 if it has no
	// permission.
	uint64_t refreshed_us, permitted_us;
	// True if the relay has refused an allocation with 486 or 508 (quota or capacity). It
	// becomes false when the client gets a TURN permission.
	bool limited;
	// True once the relay has asked for credentials (401), so `realm`, `nonce` and `key` are
	// set.
	bool challenged;
	char realm[129], nonce[129];
	struct stun_key key;
};

struct probe {
	void *context;
	void (*send)(void *context, unsigned client, const uint8_t *datagram, size_t length);
	enum net_family family;
	char user[40], password[40];
	// True while the probe should run. If it is false, the clients release their allocations.
	bool wanted;
	bool stuck; // Allocate got 437 (Allocation Mismatch): the clients need new sockets
	struct probe_client clients[PROBE_CLIENTS];
	uint64_t begun_us;
	uint8_t mark[8]; // bytes by which the probe recognises its own datagrams
	// Send times of the recent test datagrams, indexed by sequence number modulo the array's
	// size. An entry becomes 0 when its datagram arrives.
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

// Starts or restarts the probe, with two new TURN clients that use `user` and `password`. Keeps the
// delay statistics in probe->histogram.
void probe_begin(struct probe *probe, enum net_family family, const char *user,
	const char *password, uint64_t now_us);
// Releases the allocations. Keep calling probe_tick until probe_idle returns true.
void probe_end(struct probe *probe);
// Restarts a probe that probe_end has stopped. Reuses the allocations that are not released yet.
// The packet loss measurement (probe_loss) starts afresh.
void probe_resume(struct probe *probe, uint64_t now_us);
bool probe_idle(const struct probe *probe);
void probe_tick(struct probe *probe, uint64_t now_us);
void probe_take(struct probe *probe, unsigned client, const uint8_t *datagram, size_t length,
	uint64_t now_us);
// Returns how many of 1000 test datagrams were lost, measured over the last 20 to 30 s. Returns -1
// if none was sent yet.
int probe_loss(const struct probe *probe);
// Returns true if the relay has worked since the previous call of this function:
// - a test datagram has arrived, and
// - if the probe uses TURN, an Allocate or Refresh request has succeeded.
//
// Each call also triggers a new Refresh request, for the next call to judge.
bool probe_round(struct probe *probe);
