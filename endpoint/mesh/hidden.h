// SPDX-License-Identifier: BSD-3-Clause
// Carries datagrams to one relay through circuits, so that the relay does not learn the client's IP
// address (docs/protocol/onion.md). This module sits between the client and its socket. Datagrams
// that come out look as if the relay had sent them. None is ever sent directly.
//
//     hidden_create -> asks our own relay which relays there are -> builds a circuit -> asks the
//     relay at its end for others -> HIDDEN_EVENT_READY -> hidden_send
//
// A spare circuit takes over when the first one fails, and a new spare is built. A call gets a
// circuit of small cells for its voice. A path check makes the relay move the call's handle there.
//
// With cover, the circuit of small cells always exists, and sends a cell every HIDDEN_SLOT_MS. The
// active large circuit sends one every HIDDEN_LARGE_SLOT_MS. Datagrams wait for their slot. No I/O;
// the rules of endpoint.h hold.
#pragma once

#include "endpoint/mesh/circuit.h"
#include "endpoint/mesh/records.h"
#include "endpoint/reasons.h"

enum {
	HIDDEN_CIRCUITS = 2,
	HIDDEN_HELD = 8,
	// Slightly shorter than a voice frame's 20 ms, which leaves slots for control messages.
	HIDDEN_SLOT_MS = 19,
	HIDDEN_LARGE_SLOT_MS = 250,
};

enum hidden_event {
	HIDDEN_EVENT_READY = 1, // a circuit is up, with cover if wanted; reported once
	HIDDEN_EVENT_MOVED,     // another circuit has taken over
	HIDDEN_EVENT_FAILED,    // no circuit could be built, see hidden_why; attempts continue
};

struct hidden_config {
	struct endpoint_transport own[ENDPOINT_RELAYS_MAX]; // the first relay of all circuits
	size_t own_count;
	bool own_pinned; // the relay must prove own_key; else the key that it announces is used
	uint8_t own_key[ENDPOINT_KEY_SIZE];
	uint8_t relay_key[ENDPOINT_KEY_SIZE]; // of the relay to reach
	// That relay's addresses. Only datagrams for them enter the circuits.
	struct endpoint_transport relay[ENDPOINT_RELAYS_MAX];
	size_t relay_count;
	// Gives a call's datagrams (those sent by handle) a circuit of small cells, if they fit.
	bool voice;
	// Cells leave at a fixed rate all the time, with or without data. Requires `voice`.
	bool cover;
	bool hasty; // the owner has another transport to try, so HIDDEN_EVENT_FAILED comes sooner
	uint64_t limit_ms; // time for the first circuit, then HIDDEN_EVENT_FAILED; 0: no limit
	// Supplies tokens for our own relay, as in endpoint_config. NULL: there are none.
	bool (*token)(void *context, struct endpoint_token *out);
	void *token_context;
};

struct hidden_calls {
	void *context;
	void (*send)(void *context, const struct endpoint_transport *destination, const void *data,
		size_t size);
	void (*random)(void *context, void *out, size_t size);
	// Delivers a datagram from the relay. source: the relay's first address.
	void (*deliver)(void *context, const struct endpoint_transport *source, const uint8_t *data,
		size_t size);
	void (*event)(void *context, enum hidden_event event);
};

struct hidden;

// Creates the client of circuits to one relay. Returns NULL if out of memory.
struct hidden *hidden_create(
	const struct hidden_config *config, const struct hidden_calls *calls, uint64_t now_ms);
void hidden_free(struct hidden *hidden); // also closes the circuits at their first relays

// Sends a datagram of the client. Returns false if it is for another destination, or is no native
// message. Until a circuit is up, the last HIDDEN_HELD datagrams are queued.
bool hidden_send(struct hidden *hidden, const struct endpoint_transport *destination,
	const uint8_t *data, size_t size, uint64_t now_ms);
// Handles a datagram from the network. Returns false if it is not for this module.
bool hidden_receive(struct hidden *hidden, const struct endpoint_transport *source,
	const uint8_t *data, size_t size, uint64_t now_ms);
uint64_t hidden_tick(struct hidden *hidden, uint64_t now_ms);
// Rebuilds the circuits after the transport to `relay` has changed between UDP and TLS. A circuit
// is bound to the address at which its first relay sees the client. Call hidden_tick next.
void hidden_moved(struct hidden *hidden, const struct endpoint_transport *relay, uint64_t now_ms);

// Writes the names of the active circuit's relays in order, for the local user. Returns their
// count, or 0 without a circuit.
unsigned hidden_path(const struct hidden *hidden, char names[static CELL_HOPS_MAX][64],
	unsigned *round_trip_ms, bool *near);
// Returns the reason code for HIDDEN_EVENT_FAILED, which tells which relay has failed.
enum reason_code hidden_why(const struct hidden *hidden);
