// SPDX-License-Identifier: BSD-3-Clause
// Decides how long a packet-forwarding thread (a worker) sleeps, so that it handles several packets
// per wake-up. This saves CPU time, as interrupt coalescing does. At 100,000 packets/s, a wake-up
// for each packet would take a whole core.
//
// Terms:
//  - nap: a short sleep that a timer ends. Arriving packets do not end it.
//  - budget: the longest time that a packet may wait for a napping worker.
//  - overshoot: the time by which a nap lasts longer than requested, 22 us in a virtual machine.
//
// A nap normally lasts for the budget minus the average overshoot. At a very high packet rate, it
// is shorter. At a low rate, the worker takes no nap, and each packet wakes it at once.
//
// Times are in ticks of the caller's clock. Only one thread may use a struct gather.
#pragma once

#include <stdint.h>

enum {
	GATHER_WINDOW_US = 1000, // the packet rate is measured over at least this time
	// The worker naps only if at least this many packets arrive within one budget. Otherwise a
	// nap would not pay off: in a virtual machine, it costs 15 us of CPU time, and a wake-up by
	// a packet costs 20 us.
	GATHER_LEAST = 2,
	// A nap is shortened so that it collects at most about this many packets. Larger batches
	// would add delay and save little CPU time.
	GATHER_MOST = 40,
	// Subtracting the overshoot never makes a nap shorter than budget / GATHER_SHORTEST.
	GATHER_SHORTEST = 4,
	GATHER_LATE_WEIGHT = 8,
};

struct gather {
	uint64_t budget; // the longest time that a packet may wait; 0 turns naps off
	uint64_t window; // the shortest time over which packets are counted
	// The start of the running measurement of the packet rate: its time (`begin`), and the
	// worker's total packet count at that time (`seen`).
	uint64_t begin, seen;
	uint64_t gap;  // average time between two packets, as last measured
	uint64_t late; // moving average of the time by which naps last longer than requested
};

// Sets how long a packet may wait for a sleeping worker. A budget_us of 0 turns the sleeps off. The
// measured packet rate and timer overshoot are kept.
void gather_allow(struct gather *gather, uint64_t ticks_per_us, uint64_t budget_us);

// Returns how many ticks the worker should sleep to let packets accumulate, or 0 for no timed
// sleep. Call it when the receive queues are empty. `packets` is the total number of packets that
// the worker has handled since it started.
uint64_t gather_sleep_time(struct gather *gather, uint64_t now, uint64_t packets);

// Returns the ticks of the budget that the naps leave unused, because the packet rate shortens
// them. A packet may wait that long for something else.
uint64_t gather_spare_time(const struct gather *gather);

// Records a sleep's requested duration (`asked`) and its real duration (`lasted`), to learn the
// timer's overshoot.
void gather_record_nap(struct gather *gather, uint64_t asked, uint64_t lasted);
