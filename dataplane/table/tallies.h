// SPDX-License-Identifier: BSD-3-Clause
// Counts the datagrams of a call, so that clients can measure the loss on their path. A call is a
// session between two clients in the relay's own protocol (docs/protocol/native.md). A client asks
// for the counts with the message MEASURE. Counting starts at the call's first MEASURE, so other
// calls cost no time or memory here.
//
// Each of a call's two ends has an id ("handle"), an entry in the table of handles, and a set of
// counters ("tally"). The flag HANDLE_COUNTED in the entry tells that counting has started. A tally
// identifies no client.
//
// Workers count without a lock. When a client's IP address changes, two workers may briefly count
// at once, and miss a few datagrams.
#pragma once

#include "dataplane/table/handles.h"

enum { TALLIES_A_SECOND = 5 }; // the most MEASURE answers a second for one handle

// The datagram counters of one handle, that is, of one end of a call. They have their own cache
// line, because different workers may serve the two ends.
struct tally {
	_Atomic uint64_t since; // TSC at which counting began for the call
	_Atomic uint32_t came;  // datagrams from the client
	_Atomic uint32_t went;  // datagrams from the client that were forwarded to the peer
	// The time of the last answer to this client's MEASURE, or 0 if there was none. It serves
	// to limit the rate of answers. The unit is 2^22 TSC cycles.
	_Atomic uint32_t asked;
	// If the peer is at another relay, the client's MEASURE requests are forwarded there. This
	// is the number of them that still await an answer.
	_Atomic uint32_t owed;
} __attribute__((aligned(64)));
static_assert(sizeof(struct tally) == 64, "one cache line");

struct tally_reading {
	uint32_t ms; // milliseconds since counting began for the call
	uint32_t in, out;
};

static inline void tally_add(_Atomic uint32_t *number)
{
	uint32_t before = atomic_load_explicit(number, memory_order_relaxed);
	atomic_store_explicit(number, before + 1, memory_order_relaxed);
}

// Counts a datagram that was received for the handle at `index`. The handle must have the flag
// HANDLE_COUNTED. Any worker may call it.
static inline void tally_came(const struct handles *handles, uint32_t index)
{
	tally_add(&handles->tallies[index].came);
}

// Counts a datagram that the relay has forwarded from one client of a call to the other. `index` is
// the sender's entry in the table of handles.
static inline void tally_went(const struct handles *handles, uint32_t index)
{
	tally_add(&handles->tallies[index].went);
}

// Checks if a local client is waiting for a MEASURE answer from another relay. If so, counts one of
// its requests as answered and returns true. If not, returns false, and the caller must drop the
// answer. `index` is the client's entry in the table of handles.
static inline bool tally_take_answer(const struct handles *handles, uint32_t index)
{
	uint32_t owed = handles->tallies[index].owed;
	return owed != 0 &&
	       atomic_compare_exchange_strong(&handles->tallies[index].owed, &owed, owed - 1);
}

// Wipes the counters of both ends of a call, if counting has started. `index` is the table entry of
// either end. The caller must have locked both entries.
//
// The main lcore wipes the counters a second time when it frees the entries, because a worker may
// count one more datagram after the call has ended.
void tallies_wipe(struct handles *handles, uint32_t index);
// Wipes and frees the table of counters. Call it before the table of handles is freed.
void tallies_free(struct handles *handles);

// Reads a handle's counters into *out, to answer a MEASURE. The call's first MEASURE starts the
// counting. `line` is the caller's copy of the handle's table entry, and `now` is the TSC. Any
// worker may call it. Returns:
// - HANDLE_HERE: success.
// - HANDLE_ELSEWHERE: the MEASURE comes too soon after the previous one.
// - HANDLE_NONE: the call has ended.
// - HANDLE_BUSY: another thread is writing the entry.
enum handle_verdict tallies_read(struct handles *handles, struct native_handle handle,
	const struct handle_fields *line, uint64_t now, struct tally_reading *out);
