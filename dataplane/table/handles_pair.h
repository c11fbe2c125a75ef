// SPDX-License-Identifier: BSD-3-Clause
// A pair of handles from inside: what packets do not need of it, and what is done to it with both
// of its lines taken. Between handles.c (main) and handles_worker.c.
#pragma once

#include "dataplane/table/handles.h"
#include "dataplane/table/sequence.h"

enum handle_state { HANDLE_FREE, HANDLE_LIVE, HANDLE_CLOSED };

// Written with both lines taken, but for what main does to a free one.
struct handle_pair {
	union {
		uint8_t key[2][NATIVE_PATH_KEY_SIZE]; // live
		// closed: of CLOSED, its transaction zeros; of a far end its struct api_trunk_place
		uint8_t proof[2][NATIVE_PROOF_SIZE];
	};
	uint64_t mark;       // keyed hash of the open id, unless free
	uint32_t moved[2];   // `issued` of the token that moved each side last
	uint32_t due;        // live: tick from which has_moved may be forgotten; closed: free again
	uint16_t generation; // of this life, or of the last one
	uint8_t has_moved[2];  // so lately that an earlier token may still come
	_Atomic uint8_t state; // enum handle_state
	uint8_t reason[2];     // closed: enum native_close_reason
	uint8_t far;           // 1 + the end that is at another relay; 0: none
	uint16_t place[2];     // in main's shares, of each side; main alone
};
static_assert(sizeof(struct handle_pair) == 64, "one cache line");

// How long after a move a token of before may still be shown. `moved` is compared no longer than
// that, so it cannot wrap.
static inline uint32_t handle_token_ticks(const struct handles *handles)
{
	return (uint32_t)(handles->hz * NATIVE_PATH_TOKEN_S >> TICKS_SHIFT) + 1;
}

static inline struct handle_pair *handle_pair_of(const struct handles *handles, uint32_t index)
{
	return &handles->pairs[index / 2];
}

// Main, for what changes both lines.
static inline void handle_pair_take(const struct handles *handles, uint32_t pair)
{
	sequence_wait(&handles->lines[2 * pair].sequence);
	sequence_wait(&handles->lines[2 * pair + 1].sequence);
}

static inline void handle_pair_give(const struct handles *handles, uint32_t pair)
{
	sequence_give(&handles->lines[2 * pair + 1].sequence);
	sequence_give(&handles->lines[2 * pair].sequence);
}

// Any worker. False: given up.
static inline bool handle_pair_try(const struct handles *handles, uint32_t pair)
{
	struct handle *even = &handles->lines[2 * pair];
	if (!sequence_try(&even->sequence, HANDLES_TRIES))
		return false;
	if (sequence_try(&even[1].sequence, HANDLES_TRIES))
		return true;
	sequence_give(&even->sequence);
	return false;
}

static inline bool handle_alive(const struct handle_fields *f, uint16_t generation, uint32_t tick)
{
	return generation != 0 && f->generation == generation && !ticks_passed(f->deadline, tick);
}

// The deadline after a keepalive.
static inline uint32_t handle_put_off(const struct handle_fields *f, uint32_t tick)
{
	uint32_t deadline = tick + f->lifetime;
	return deadline ? deadline : 1;
}

// Where a side is: binds its own line to it and lets the peer's send there. Both lines taken, both
// sides' `client` of before whole.
void handle_bind(struct handles *handles, const struct node_addresses *addresses, uint32_t index,
	const uint8_t client[static 16], uint16_t port, unsigned server);

// Why a pair ends: one of its sides, 0 or 1, has closed it, a deadline has passed, or all end. Or
// the far relay has said why, and so it is told: HANDLE_TOLD + enum native_close_reason.
enum handle_cause {
	HANDLE_BY_CALLER,
	HANDLE_BY_CALLEE,
	HANDLE_SILENT,
	HANDLE_DRAINED,
	HANDLE_TOLD = 16,
};

// Ends a live pair with both lines taken: fills in *out, wipes, leaves it closed.
void handle_end(struct handles *handles, uint32_t index, enum handle_cause cause, uint32_t tick,
	struct handles_ended *out);

// Does what handles_install does. seat: only end[0] is bound, and the other end is a room.
int handle_pair_make(struct handles *handles, const struct node_addresses *addresses,
	const struct api_handles_install *in, bool seat, bool draining, uint64_t now,
	struct api_handles_installed *out);
