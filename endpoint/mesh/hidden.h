// SPDX-License-Identifier: BSD-3-Clause
// Datagrams to one relay by circuits, so that it does not learn where its client is
// (docs/onion.md). It stands in front of a socket: what a client sends to the relay goes in here,
// and what comes out looks as if the relay had sent it. Nothing of that ever leaves straight.
//
//     hidden_create -> asks our own relay which relays there are -> builds a circuit -> asks the
//     relay at its end for others -> HIDDEN_EVENT_READY -> hidden_send
//
// One more circuit is kept ready. It takes over when the first one fails, and another one is built.
// A call gets a circuit of small cells for its voice; the relay notices by a path check that the
// handle is there now.
//
// Cover. The circuit of small cells is always there and sends one in each HIDDEN_SLOT_MS, and the
// large one in use one in each HIDDEN_LARGE_SLOT_MS. What is sent waits for its slot.
// No I/O; the rules of endpoint.h hold.
#pragma once

#include "endpoint/mesh/circuit.h"
#include "endpoint/mesh/records.h"

enum {
	HIDDEN_CIRCUITS = 2,
	HIDDEN_HELD = 8,
	// A bit shorter than the 20 ms of a frame of voice, so that control has room beside it.
	HIDDEN_SLOT_MS = 19,
	HIDDEN_LARGE_SLOT_MS = 250,
};

enum hidden_event {
	HIDDEN_EVENT_READY = 1, // there is a way, and cover if wanted; told once
	HIDDEN_EVENT_MOVED,     // another circuit has taken over
	HIDDEN_EVENT_FAILED,    // no way was found: hidden_why tells. It goes on trying
};

struct hidden_config {
	struct endpoint_transport own[ENDPOINT_RELAYS_MAX]; // the first relay of all circuits
	size_t own_count;
	bool own_pinned; // it has to show this key; else the one that it tells counts
	uint8_t own_key[ENDPOINT_KEY_SIZE];
	uint8_t relay_key[ENDPOINT_KEY_SIZE]; // of the relay to reach
	// What clients know it by. Only what is sent there goes through.
	struct endpoint_transport relay[ENDPOINT_RELAYS_MAX];
	size_t relay_count;
	// For calls: what is sent by handle gets a circuit of small cells, if it fits.
	bool voice;
	// Cells leave in slots of one length from the beginning to the end, whether there is
	// something to send or not. Wants voice.
	bool cover;
	bool hasty;        // the owner has another way to try, so HIDDEN_EVENT_FAILED comes sooner
	uint64_t limit_ms; // without a first circuit after this long, it comes anyway; 0: no limit
	// Supplies tokens for our own relay, as in endpoint_config. NULL: there are none.
	bool (*token)(void *context, struct endpoint_token *out);
	void *token_context;
};

struct hidden_calls {
	void *context;
	void (*send)(void *context, const struct endpoint_transport *destination, const void *data,
		size_t size);
	void (*random)(void *context, void *out, size_t size);
	// From the relay. source: its first address.
	void (*deliver)(void *context, const struct endpoint_transport *source, const uint8_t *data,
		size_t size);
	void (*event)(void *context, enum hidden_event event);
};

struct hidden;

// NULL: no memory.
struct hidden *hidden_create(
	const struct hidden_config *config, const struct hidden_calls *calls, uint64_t now_ms);
void hidden_free(struct hidden *hidden); // also tells the first relays that it is over

// What the client sends. False: not to this relay, or nothing that goes through circuits. Until
// there is a way, the last HIDDEN_HELD are kept.
bool hidden_send(struct hidden *hidden, const struct endpoint_transport *destination,
	const uint8_t *data, size_t size, uint64_t now_ms);
// A datagram from the network. False: it is for somebody else.
bool hidden_receive(struct hidden *hidden, const struct endpoint_transport *source,
	const uint8_t *data, size_t size, uint64_t now_ms);
uint64_t hidden_tick(struct hidden *hidden, uint64_t now_ms);
// Rebuilds the circuits after the transport to `relay` has changed between UDP and TLS. A circuit
// is bound to the address at which its first relay sees the client. Call hidden_tick next.
void hidden_moved(struct hidden *hidden, const struct endpoint_transport *relay, uint64_t now_ms);

// The path in use, for its owner's eyes: names of its relays, in order. Returns how many; 0: none.
unsigned hidden_path(const struct hidden *hidden, char names[static CELL_HOPS_MAX][64],
	unsigned *round_trip_ms, bool *near);
// Returns which relay has failed and what the user can do, as the end of a sentence.
const char *hidden_why(const struct hidden *hidden);
