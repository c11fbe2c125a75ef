// SPDX-License-Identifier: BSD-3-Clause
// Tunnels a client's datagrams to one destination relay by onion routing, so that this relay does
// not learn the client's IP address (docs/protocol/onion.md). The module sits between the client
// and its socket. Replies look as if they came straight from the destination. No datagram of the
// client is ever sent outside of the tunnel.
//
// - Circuit: an onion-routed path through several relays. The first is our own relay.
// - Cell: a fixed-size packet in a circuit. A circuit carries either large or small cells.
// - Cover traffic: cells leave at a fixed rate, even without data. A datagram waits for the next
//   cell.
//
// One circuit with large cells is active. If it fails, a spare takes over, and a new spare is
// built. The voice of a call uses an extra circuit with small cells. If no circuit is left, the
// second relay at one of the ends takes the place of the first.
//
// The module does no I/O. The rules of endpoint.h for threads and callbacks apply.
#pragma once

#include "endpoint/mesh/circuit.h"
#include "endpoint/mesh/records.h"
#include "endpoint/reasons.h"

enum {
	HIDDEN_CIRCUITS = 2,
	HIDDEN_HELD = 8,
	// With cover traffic, the interval between cells on the voice circuit. It is just below the
	// 20 ms of a voice frame, which leaves a few cells for control messages.
	HIDDEN_SLOT_MS = 19,
	// With cover traffic, the interval between cells on the circuit with large cells.
	HIDDEN_LARGE_SLOT_MS = 250,
};

enum hidden_event {
	HIDDEN_EVENT_READY = 1, // a circuit is up, with cover traffic if wanted; reported once
	HIDDEN_EVENT_MOVED,     // another circuit has taken over, see hidden_relay_key
	HIDDEN_EVENT_FAILED,    // no circuit could be built, see hidden_why; attempts continue
};

// A relay that can take the place of the first or the last one, once a circuit has worked.
struct hidden_second {
	struct endpoint_transport addresses[ENDPOINT_RELAYS_MAX];
	size_t count; // 0: there is no such relay
	bool pinned;  // as hidden_config.own_pinned
	uint8_t key[ENDPOINT_KEY_SIZE];
};

struct hidden_config {
	// The addresses of our own relay, which is the first hop of all circuits.
	struct endpoint_transport own[ENDPOINT_RELAYS_MAX];
	size_t own_count;
	// If true, our own relay must prove that it has own_key. Otherwise the key that it
	// announces is trusted.
	bool own_pinned;
	uint8_t own_key[ENDPOINT_KEY_SIZE];
	uint8_t relay_key[ENDPOINT_KEY_SIZE]; // the key of the relay at the circuits' end
	// The addresses of the relay at the circuits' end. Only datagrams for them enter the
	// circuits.
	struct endpoint_transport relay[ENDPOINT_RELAYS_MAX];
	size_t relay_count;
	struct hidden_second second_own, second_relay;
	// If true, each established call gets an extra circuit with small cells, meant for voice.
	// It carries all of the call's datagrams that fit into a small cell. The destination relay
	// accepts it only after checking that the same client owns the circuit with large cells.
	bool voice;
	// Enables cover traffic: cells leave at a fixed rate all the time, with or without data.
	// Requires `voice`. The voice circuit then exists even without a call.
	bool cover;
	// If true, HIDDEN_EVENT_FAILED comes after fewer failed attempts to build the first
	// circuit. Set it if the application has another route to try.
	bool hasty;
	// Time limit for building the first circuit, after which HIDDEN_EVENT_FAILED is reported. 0
	// means no limit.
	uint64_t limit_ms;
	// Supplies a single-use access token when our own relay demands one. Returns false if none
	// is available now. NULL if the user has no tokens.
	bool (*token)(void *context, struct endpoint_token *out);
	void *token_context;
};

struct hidden_calls {
	void *context;
	void (*send)(void *context, const struct endpoint_transport *destination, const void *data,
		size_t size);
	void (*random)(void *context, void *out, size_t size);
	// Passes a datagram from the destination relay to the client. `source` is always that
	// relay's first address.
	void (*deliver)(void *context, const struct endpoint_transport *source, const uint8_t *data,
		size_t size);
	void (*event)(void *context, enum hidden_event event);
};

struct hidden;

// Creates the module, which fetches a list of relays and builds circuits to the relay in `config`.
// HIDDEN_EVENT_READY follows. Returns NULL if out of memory.
struct hidden *hidden_create(
	const struct hidden_config *config, const struct hidden_calls *calls, uint64_t now_ms);
void hidden_free(struct hidden *hidden); // also closes the circuits at their first relays

// Sends one of the client's datagrams through a circuit. Returns false if its destination is not
// the relay at the circuits' end, or if it is not a message of Blindrelay's own client protocol
// (lib/wire/native.h). Until a circuit is up, the last HIDDEN_HELD datagrams are queued.
bool hidden_send(struct hidden *hidden, const struct endpoint_transport *destination,
	const uint8_t *data, size_t size, uint64_t now_ms);
// Handles a datagram from the network. Returns false if it is not for this module.
bool hidden_receive(struct hidden *hidden, const struct endpoint_transport *source,
	const uint8_t *data, size_t size, uint64_t now_ms);
uint64_t hidden_tick(struct hidden *hidden, uint64_t now_ms);
// Reports that our connection to `relay` has switched between UDP and TLS. If `relay` is the first
// hop, the circuits are rebuilt, because they are bound to our old source address. Call hidden_tick
// next.
void hidden_moved(struct hidden *hidden, const struct endpoint_transport *relay, uint64_t now_ms);

// Reports that the circuits work, but the contact is not heard through them. It may have lost its
// relay, so the circuits change to its second one. Does nothing with cover traffic, or while the
// circuits are new or in doubt. The next hidden_tick goes on.
void hidden_try_second_relay(struct hidden *hidden, uint64_t now_ms);
// Returns the key of the relay at which the circuits end now.
const uint8_t *hidden_relay_key(const struct hidden *hidden);

// Writes the names of the active circuit's relays, in order, for display. Returns their count, or 0
// if no circuit is up. Sets *near if two of the relays share a network or an operator, or if the
// first is also the last.
unsigned hidden_path(const struct hidden *hidden, char names[static CELL_HOPS_MAX][64],
	unsigned *round_trip_ms, bool *near);
// Returns the reason code for HIDDEN_EVENT_FAILED, which tells which relay has failed.
enum reason_code hidden_why(const struct hidden *hidden);
