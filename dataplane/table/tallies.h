// SPDX-License-Identifier: BSD-3-Clause
// Counts the datagrams of a pair of handles, for clients that
// measure their path (MEASURE in docs/protocol/native.md). A pair is counted from its first MEASURE
// on. Both of its lines say so by HANDLE_COUNTED, and packets of other pairs touch nothing of this.
//
// One cache line for a handle, at its index, because the two ends may come to different workers.
// The table is mapped, and takes no memory until a pair is counted. A tally is wiped with its pair,
// and names nobody.
//
// Workers count without a lock. The datagrams of one client come to one worker, as long as its
// address stays. When it changes, two workers may count at the same moment, and a few datagrams are
// not counted. A worker may also count a datagram of a pair that has just ended. So main wipes both
// tallies again when the pair is free.
#pragma once

#include "dataplane/table/handles.h"

enum { TALLIES_A_SECOND = 5 }; // most MEASURE answers for one handle

// The counters of the client with that handle.
struct tally {
	_Atomic uint64_t since; // TSC at which counting began for the pair
	_Atomic uint32_t came;  // datagrams from the client
	_Atomic uint32_t went;  // how many of them were forwarded to the peer
	_Atomic uint32_t asked; // tick of its last MEASURE that was answered; 0: none
	_Atomic uint32_t owed;  // answers to its MEASURE that another relay may still send
} __attribute__((aligned(64)));
static_assert(sizeof(struct tally) == 64, "one cache line");

struct tally_reading {
	uint32_t ms; // since the pair is counted
	uint32_t in, out;
};

static inline void tally_add(_Atomic uint32_t *number)
{
	uint32_t before = atomic_load_explicit(number, memory_order_relaxed);
	atomic_store_explicit(number, before + 1, memory_order_relaxed);
}

// Counts a datagram received by a handle whose line has HANDLE_COUNTED. Any worker.
static inline void tally_came(const struct handles *handles, uint32_t index)
{
	tally_add(&handles->tallies[index].came);
}

// Counts a datagram of the handle as forwarded to the peer.
static inline void tally_went(const struct handles *handles, uint32_t index)
{
	tally_add(&handles->tallies[index].went);
}

// Returns true if the client waits for an answer from another relay, and counts that answer.
static inline bool tally_take_answer(const struct handles *handles, uint32_t index)
{
	uint32_t owed = handles->tallies[index].owed;
	return owed != 0 &&
	       atomic_compare_exchange_strong(&handles->tallies[index].owed, &owed, owed - 1);
}

// Wipes the tallies of a pair, if it has any. The caller has locked both lines. index: of either.
void tallies_wipe(struct handles *handles, uint32_t index);
// Wipes and frees the table. Call it before the handles' lines are freed.
void tallies_free(struct handles *handles);

// Reads the counters for a MEASURE; the first one starts them. Returns HANDLE_HERE and *out,
// HANDLE_ELSEWHERE if it comes too soon after the last, HANDLE_NONE if the pair has ended, or
// HANDLE_BUSY. line: as read when this MEASURE kept the handle alive. now: TSC. Any worker.
enum handle_verdict tallies_read(struct handles *handles, struct native_handle handle,
	const struct handle_fields *line, uint64_t now, struct tally_reading *out);
