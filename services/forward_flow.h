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
	PARCEL_WINDOW_MAX = 64, // pieces
	PARCEL_SILENT_MS = 4000,
};

// Collects pieces. Zeros: none has come.
struct parcel_assembly {
	uint8_t *bytes;        // the owner frees them
	uint32_t total, count; // bytes of all pieces; pieces that have come
	uint8_t have[SERVICES_FORWARD_MAX / PARCEL_PIECE / 8 + 1];
};

// Adds a piece. Returns false if the whole has more than `most` bytes or another size than before,
// or without memory. most: up to SERVICES_FORWARD_MAX.
bool parcel_assembly_add(
	struct parcel_assembly *assembly, const struct trunk_parcel *piece, size_t most);
bool parcel_assembly_is_whole(const struct parcel_assembly *assembly);

struct parcel_flow {
	uint8_t transaction[NATIVE_TRANSACTION_SIZE];
	const uint8_t *bytes;
	uint32_t total, next; // bytes; the first piece that was never sent
	struct parcel_flight {
		uint64_t sent_ms;
		uint32_t serial; // counts transmissions; 0: it is lost
		uint16_t number;
		bool is_repeated;
	} flights[PARCEL_WINDOW_MAX];
	unsigned flight_count;
	uint32_t serial, recovery; // the last transmission, and the last one before a reduction
	unsigned window, threshold, acknowledged;
	unsigned round_trip_ms, timeout_ms;
	uint64_t heard_ms, due_ms;
	bool has_polled; // all pieces are acknowledged, and piece 0 has gone again
	struct parcel_assembly answer;
	unsigned reason; // why it has failed, as in a refusal; 0: it has not
};

// Begins. The bytes stay where they are.
void parcel_flow_begin(
	struct parcel_flow *flow, const uint8_t *bytes, size_t size, uint64_t now_ms);
// Returns true and the next message to send. Call it until it returns false, after each message and
// every few ms.
bool parcel_flow_next(struct parcel_flow *flow, uint64_t now_ms, struct trunk_parcel *out);
// Takes a message of the target with this flow's transaction.
void parcel_flow_take(struct parcel_flow *flow, const struct trunk_parcel *parcel, uint64_t now_ms);
