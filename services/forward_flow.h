// SPDX-License-Identifier: BSD-3-Clause
// Moves one request and its answer through a trunk, which loses, repeats and reorders messages. No
// I/O; times are ms of one monotonic clock.
//
// The sender has a congestion window that a loss halves. The target acknowledges each piece.
// Answers are short, so the target sends all of one again when a piece of the request comes again.
#pragma once

#include "lib/wire/services_forward.h"
#include "lib/wire/trunk_forward.h"

enum {
	FORWARD_WINDOW_MAX = 64, // pieces
	FORWARD_SILENT_MS = 4000,
};

// Collects pieces. Zeros: none has come.
struct forward_assembly {
	uint8_t *bytes;        // the owner frees them
	uint32_t total, count; // bytes of all pieces; pieces that have come
	uint8_t have[SERVICES_FORWARD_MAX / FORWARD_PIECE / 8 + 1];
};

// Adds a piece. Returns false if the whole has more than `most` bytes or another size than before,
// or without memory. most: up to SERVICES_FORWARD_MAX.
bool forward_assembly_add(
	struct forward_assembly *assembly, const struct trunk_forward *piece, size_t most);
bool forward_assembly_is_whole(const struct forward_assembly *assembly);

struct forward_flow {
	uint8_t transaction[NATIVE_TRANSACTION_SIZE];
	const uint8_t *bytes;
	uint32_t total, next; // bytes; the first piece that was never sent
	struct forward_flight {
		uint64_t sent_ms;
		uint32_t serial; // counts transmissions; 0: it is lost
		uint16_t number;
		bool is_repeated;
	} flights[FORWARD_WINDOW_MAX];
	unsigned flight_count;
	uint32_t serial, recovery; // the last transmission, and the last one before a reduction
	unsigned window, threshold, acknowledged;
	unsigned round_trip_ms, timeout_ms;
	uint64_t heard_ms, due_ms;
	bool has_polled; // all pieces are acknowledged, and piece 0 has gone again
	struct forward_assembly answer;
	unsigned reason; // why it has failed, as in a refusal; 0: it has not
};

// Begins. The bytes stay where they are.
void forward_flow_begin(
	struct forward_flow *flow, const uint8_t *bytes, size_t size, uint64_t now_ms);
// Returns true and the next message to send. Call it until it returns false, after each message and
// every few ms.
bool forward_flow_next(struct forward_flow *flow, uint64_t now_ms, struct trunk_forward *out);
// Takes a message of the target with this flow's transaction.
void forward_flow_take(
	struct forward_flow *flow, const struct trunk_forward *message, uint64_t now_ms);
