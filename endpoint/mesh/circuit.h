// SPDX-License-Identifier: BSD-3-Clause
// One circuit of a client (docs/onion.md): a handshake with each relay of its path, one after the
// other, and then datagrams to the last one and back. No I/O: datagrams from the first relay and
// the time go in, datagrams to it come out, and the state tells how far it is.
//
//     hidden_circuit_begin -> HIDDEN_BUILDING -> HIDDEN_READY -> hidden_circuit_send
//     HIDDEN_FAILED: no relay has answered, one has refused, or the way has fallen silent. The
//     owner ends it and builds another one.
//
// Pace. A circuit may be told to send one cell in each slot of time, whether there is something to
// send or not. The last relay answers each by exactly one. So all that shows is how long it lives.
//
// Secrets lie in the struct, and hidden_circuit_end wipes them. One thread.
#pragma once

#include "endpoint/mesh/entry_lease.h"

#include "lib/wire/cell.h"
#include "lib/wire/onion_handshake.h"

enum { HIDDEN_WAITING = 16 }; // datagrams for the next slots

enum hidden_state { HIDDEN_IDLE, HIDDEN_BUILDING, HIDDEN_READY, HIDDEN_FAILED };

struct hidden_output {
	void *context;
	// To the first relay. Must not call back.
	void (*send)(void *context, const struct endpoint_transport *destination, const void *data,
		size_t size);
	void (*random)(void *context, void *out, size_t size);
	struct entry_lease *lease; // pays at the first relay; NULL: there are no tokens
};

struct hidden_circuit {
	enum hidden_state state;
	const struct hidden_output *output;
	struct endpoint_transport entry;
	uint8_t keys[CELL_HOPS_MAX][NATIVE_KEY_SIZE]; // of its relays
	uint8_t count, built;                         // relays, and those that have answered
	uint16_t slot_ms;                             // 0: cells leave at once
	uint8_t reason; // HIDDEN_FAILED: enum native_reason of relay `built`; 0: silence
	struct cell_path path;
	uint8_t path_key[NATIVE_PATH_KEY_SIZE];

	// The handshake that is under way.
	struct onion_question question;
	uint8_t transaction[NATIVE_TRANSACTION_SIZE], cookie[NATIVE_COOKIE_SIZE];
	uint8_t message[ONION_ASKED_SIZE];
	uint8_t pieces, hops;
	bool has_cookie;
	bool must_pay; // the first relay admits by token, and has not answered our REGISTER yet
	struct onion_assembly answer;
	unsigned tries;
	uint64_t hop_ms; // when it began
	uint64_t due;    // ENDPOINT_NEVER: nothing

	uint64_t sent_ms, heard_ms;
	uint64_t first_ms; // of what was sent since something was heard
	uint64_t asked_ms; // when an empty cell went out that waits for its answer; 0: none
	unsigned unanswered;
	uint64_t idle_ms;       // after the last cell, an empty one goes
	unsigned round_trip_ms; // over all relays; 0: not measured

	// Of a paced one.
	uint64_t slot_at; // the next
	unsigned waiting_first, waiting_count;
	struct {
		uint16_t size;
		uint8_t data[CELL_LARGE_TEXT];
	} waiting[HIDDEN_WAITING];
};

// entry: the first relay's address. keys: of all relays, in order. slot_ms: a cell leaves so often,
// once it is ready; 0: it is not paced.
void hidden_circuit_begin(struct hidden_circuit *circuit, const struct hidden_output *output,
	enum cell_class class, const struct endpoint_transport *entry,
	const uint8_t keys[][NATIVE_KEY_SIZE], unsigned count, unsigned slot_ms, uint64_t now_ms);
// Another length for the slots of a paced one.
void hidden_circuit_pace(struct hidden_circuit *circuit, unsigned slot_ms, uint64_t now_ms);
// Tells the first relay that it is over, if there is one, and wipes. Also a struct of zeros.
void hidden_circuit_end(struct hidden_circuit *circuit);

// A datagram from the entry. Returns the size of what the last relay has sent through a ready
// circuit, in out (CELL_LARGE_TEXT bytes); 0: there is nothing for the caller; -EBADMSG: it is not
// this circuit's.
int hidden_circuit_receive(struct hidden_circuit *circuit, const uint8_t *data, size_t size,
	uint64_t now_ms, uint8_t *out);
// Does what is due. When it wants to be called again.
uint64_t hidden_circuit_tick(struct hidden_circuit *circuit, uint64_t now_ms);

// Returns true if a relay has left a handshake unanswered for more than a second.
bool hidden_circuit_stalls(const struct hidden_circuit *circuit, uint64_t now_ms);

// Asks at once whether the way still leads there.
void hidden_circuit_doubt(struct hidden_circuit *circuit, uint64_t now_ms);

// A datagram of first byte 4 to 6 to the last relay. 0; -ENOTCONN: not ready; -EMSGSIZE. If more
// than a few wait for a slot, the oldest is dropped.
int hidden_circuit_send(
	struct hidden_circuit *circuit, const void *data, size_t size, uint64_t now_ms);
