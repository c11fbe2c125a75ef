// SPDX-License-Identifier: BSD-3-Clause
// Scrubs old packets from a worker's buffers and stack, under load as well as in silence. The pool
// scrubs the buffers that are in use once in each period (port/scrub.h). This file finds those that
// rest. It works in rounds, with a pause of LAUNDER_PERIOD_MS between two:
//
// 1. The worker reclaims sent buffers from AF_XDP, and flushes its cache into the pool's ring.
// 2. It zeroes its stack below the loop, where parsed headers and keys have been.
// 3. It walks once over the length of that ring. The ring is a FIFO, so the walk meets all free
//    buffers.
// 4. It sweeps the rings of its NICs. A buffer that two rounds meet there is scrubbed in place.
// 5. In milliseconds without packets, it wipes its AF_PACKET rings (port/packet_ring.h).
//
// LAUNDER_ROUNDS rounds follow the last packet. Then the worker has nothing left to wipe.
//
// A receive ring gets dirty buffers only while its queue is busy, and then uses them up within a
// period. So the sweep writes to a receive ring only after the queue's traffic has collapsed. The
// worker restores a packet that the sweep has overwritten (port/ring_wipe.h).
//
// Workers may share a pool, and a sweep finds the worker's own buffers only by looking at all. So
// it looks at none while the worker's rings turn over.
//
// Bounded: in each LAUNDER_INTERVAL_US, the walk and the sweep each look at LAUNDER_LOOKS buffers
// and scrub about LAUNDER_BATCH. In a large pool they look at more, so that they need no more than
// LAUNDER_INTERVALS for it. Worker's lcore.
#pragma once

#include "dataplane/port/scrub.h"

#include <stddef.h>
#include <stdint.h>

struct worker;
struct worker_machine;

enum {
	LAUNDER_PERIOD_MS = 500,
	LAUNDER_ROUNDS = 3, // the last one begins after a second of silence, which AF_PACKET needs
	LAUNDER_INTERVAL_US = 1000,
	LAUNDER_BATCH = 32,
	LAUNDER_LOOKS = 512,
	LAUNDER_INTERVALS = 200,
	// A transmit ring turns over if it has sent twice its size in about so many intervals.
	LAUNDER_LATELY = 16,
	LAUNDER_TURNS_OVER = 2048,
	LAUNDER_BUSY = 8192, // packets of a queue in a period: twice the largest receive ring
	// A zero-copy AF_XDP queue cannot restore packets. It gets dirty buffers only from this
	// rate on, at which scrubbing each buffer begins to cost capacity.
	LAUNDER_BUSY_ZERO_COPY = 131072,
	LAUNDER_QUIET = 16, // packets of a queue in an interval: less than any driver's burst
	// Deeper than any call chain here or in the drivers reaches: the deepest frame is the
	// AF_XDP driver's receive function with 16 KiB.
	LAUNDER_STACK = 128 * 1024,
};

// The rate of a receive queue.
struct launder_queue {
	uint32_t in_interval, in_period; // packets
	bool busy;
	bool zero_copy;
};

struct launder {
	uint64_t last_packet; // TSC
	uint64_t next;        // TSC of the next interval
	uint64_t next_round;  // TSC before which no round begins
	uint64_t period;
	uint64_t reported; // TSC by which the NICs have reported each packet that the sweep has met
	uint32_t left;     // buffers that remain in this walk
	uint32_t waited;   // intervals for which the sweep has waited for those packets
	uint8_t rounds_due;
	bool packet_rings_due;
	struct scrub_sweep sweep;
};

// Does the work of one interval. Use launder_turn.
void launder_step(struct worker *worker, uint64_t now);

// Call it right after each turn of the worker's loop. now: TSC at the start of that turn.
static inline void launder_turn(
	struct worker *worker, struct launder *launder, uint64_t now, bool had_packets)
{
	if (had_packets) {
		launder->last_packet = now;
		launder->rounds_due = LAUNDER_ROUNDS;
	}
	if (now >= launder->next)
		launder_step(worker, now);
}

// Returns true while a round goes on. The worker should then take a turn in each interval.
bool launder_is_walking(const struct worker_machine *machine);

// Zeroes the part of the calling thread's stack that returned functions have used.
void launder_stack(void);
