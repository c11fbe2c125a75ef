// SPDX-License-Identifier: BSD-3-Clause
// One onion circuit of a client (docs/protocol/onion.md). It runs a handshake with each relay of
// the path in turn, then exchanges datagrams with the last relay. No I/O: the caller supplies the
// time, and carries the datagrams to and from the first relay.
//
//     hidden_circuit_begin -> HIDDEN_BUILDING -> HIDDEN_READY -> hidden_circuit_send
//     HIDDEN_FAILED: no relay has answered, one has refused, or one direction has fallen silent.
//     The owner ends it and builds another one.
//
// Only an answer proves that our cells arrive. The last relay answers empty cells, so a circuit in
// use sends one each second as a probe. Incoming data proves nothing about the other direction.
//
// A paced circuit sends one cell in each time slot, even without data. The last relay answers each
// cell with exactly one cell. So an observer learns only the circuit's lifetime.
//
// Secrets lie in the struct, and hidden_circuit_end wipes them. One thread.
#pragma once

#include "endpoint/mesh/entry_lease.h"

#include "lib/wire/cell.h"
#include "lib/wire/onion_handshake.h"

enum { HIDDEN_WAITING = 16 }; // datagrams that a paced circuit can queue

enum hidden_state { HIDDEN_IDLE, HIDDEN_BUILDING, HIDDEN_READY, HIDDEN_FAILED };

struct hidden_output {
	void *context;
	// Sends a datagram to the first relay. Must not call back into the circuit.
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
	enum native_reason reason; // HIDDEN_FAILED: that of relay `built`; 0: silence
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
	uint64_t hop_ms; // when this handshake began
	uint64_t due;    // next retransmission; ENDPOINT_NEVER: none

	uint64_t sent_ms, heard_ms;
	uint64_t first_ms;      // time of the first transmission since heard_ms
	uint64_t unproven_ms;   // time of the first datagram since an answer or a pause; 0: none
	uint64_t asked_ms;      // when an empty cell went out that waits for its answer; 0: none
	unsigned unanswered;    // probes since the last answer
	unsigned unheard;       // probes since the last cell of any kind
	uint64_t idle_ms;       // delay from the last sent cell to an empty keep-alive cell
	unsigned round_trip_ms; // over all relays; 0: not measured

	// Only for a paced circuit.
	uint64_t slot_at; // time of the next slot
	unsigned waiting_first, waiting_count;
	struct {
		uint16_t size;
		uint8_t data[CELL_LARGE_TEXT];
	} waiting[HIDDEN_WAITING];
};

// Starts building a circuit. entry: the first relay's address. keys: of all relays, in path order.
// slot_ms: the interval between cells once the circuit is ready; 0: no pacing.
void hidden_circuit_begin(struct hidden_circuit *circuit, const struct hidden_output *output,
	enum cell_class class, const struct endpoint_transport *entry,
	const uint8_t keys[][NATIVE_KEY_SIZE], unsigned count, unsigned slot_ms, uint64_t now_ms);
// Changes the interval between the cells of a paced circuit.
void hidden_circuit_pace(struct hidden_circuit *circuit, unsigned slot_ms, uint64_t now_ms);
// Sends CLOSE if the first hop is built, and wipes the circuit. Accepts a zeroed struct.
void hidden_circuit_end(struct hidden_circuit *circuit);

// Handles a datagram from the first relay. If it carries data from the last relay of a ready
// circuit, writes that to `out` (CELL_LARGE_TEXT bytes) and returns the size. Otherwise returns 0,
// or -EBADMSG if the datagram does not belong to this circuit.
int hidden_circuit_receive(struct hidden_circuit *circuit, const uint8_t *data, size_t size,
	uint64_t now_ms, uint8_t *out);
// Runs the circuit's timers. Returns the time at which to call it again.
uint64_t hidden_circuit_tick(struct hidden_circuit *circuit, uint64_t now_ms);

// Returns true if a relay has left a handshake unanswered for more than a second.
bool hidden_circuit_stalls(const struct hidden_circuit *circuit, uint64_t now_ms);

// Probes a ready, unpaced circuit with an empty cell, unless a probe is pending or a cell has just
// come.
void hidden_circuit_doubt(struct hidden_circuit *circuit, uint64_t now_ms);

// Sends a datagram whose first byte is 4 to 6 to the last relay. Returns 0, -EMSGSIZE, or -ENOTCONN
// if the circuit is not ready. If a paced circuit's queue is full, drops the oldest datagram.
int hidden_circuit_send(
	struct hidden_circuit *circuit, const void *data, size_t size, uint64_t now_ms);
