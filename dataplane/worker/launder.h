// SPDX-License-Identifier: BSD-3-Clause
// Scrubs packet data from free buffers. A freed mbuf keeps its headers until they are overwritten.
// A pool reuses a few warm buffers, so cold ones would keep their data for hours. An idle worker
// therefore takes buffers from the cold end of the pool, zeroes their data and private area, and
// returns them at the warm end.
//
// This reaches every buffer, because the pool is a FIFO ring behind per-lcore caches. An idle
// worker first reclaims sent buffers from its drivers, and flushes its cache into the ring. One
// walk over the ring's length then meets all buffers. Buffers that drivers hold back were scrubbed
// when freed (port/scrub.h). Three walks follow the last packet at growing delays, so later walks
// catch frames that were still being sent.
//
// A PCI driver keeps what it has sent. The later walks wipe those buffers in its ring.
//
// The worker's stack below its loop carries addresses too (parsed headers, keys); it is zeroed when
// a walk begins.
//
// Bounded: about LAUNDER_BATCH buffers are wiped per LAUNDER_INTERVAL_US, so a walk takes 0.5 s at
// most for the 16256 buffers of two AF_XDP ports. A scrubbing pool knows which buffers were not
// used since the last walk, and the walk passes them quickly. The next walk begins no sooner for
// that, so a worker with little traffic sleeps in between. Worker's lcore.
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct worker;
struct worker_machine;

enum {
	LAUNDER_BATCH = 32,
	LAUNDER_BATCHES = 16, // in an interval, if their buffers need no wipe
	LAUNDER_INTERVAL_US = 1000,
	LAUNDER_WALKS = 3,
	// Deeper than any call chain here or in the drivers reaches: the deepest frame is the
	// AF_XDP driver's receive function with 16 KiB.
	LAUNDER_STACK = 128 * 1024,
};

struct launder {
	uint64_t last_packet; // TSC
	uint64_t next;        // TSC of the next batch
	uint64_t next_walk;   // TSC before which no walk begins
	uint32_t left;        // buffers that remain in this walk
	const void *sent;     // position of the search for buffers that NICs hold; NULL: no search
	uint8_t walks;        // since the last packet
};

// Records that this turn of the worker's loop had packets, so all walks are due again.
static inline void launder_dirty(struct launder *launder, uint64_t now)
{
	launder->last_packet = now;
	launder->walks = 0;
	launder->sent = NULL;
}

// Returns true while a walk goes on. launder_idle should then be called in each interval.
bool launder_is_walking(const struct worker_machine *machine);

// Scrubs the next batch of buffers if it is due. Call it in a loop turn without packets.
void launder_idle(struct worker *worker, uint64_t now);

// Zeroes the part of the calling thread's stack that returned functions have used.
void launder_stack(void);
