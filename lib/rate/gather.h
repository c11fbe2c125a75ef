// SPDX-License-Identifier: BSD-3-Clause
// Decides how long a packet-forwarding thread (a worker) sleeps, so that it handles several packets
// per wake-up. The idea is that of interrupt coalescing. Waking up for each packet would take a
// whole core at 100,000 packets/s.
//
// Terms:
//  - nap: a short sleep that a timer ends. Arriving packets do not end it.
//  - budget: the longest time that a packet may wait for a napping worker.
//  - overshoot: the time by which a nap lasts longer than requested.
//
// The rules depend on the packet rate, which is measured over at least GATHER_WINDOW_US:
//  - Low rate (fewer than GATHER_LEAST packets per budget): the worker takes no nap. The next
//    packet wakes it, and is forwarded at once.
//  - Higher rate: the worker naps for the budget minus the average overshoot.
//  - Very high rate: the nap is shortened to collect about GATHER_MOST packets. Larger batches
//    would add delay and save little CPU time.
//
// In a virtual machine, a nap costs 15 us of CPU time and overshoots by 22 us. A wake-up by a
// packet costs 20 us. So a nap pays off if it collects two packets or more.
//
// relay-front (the daemon for TCP and TLS) uses this module too. Times are in ticks of the caller's
// clock. Only one thread may use a struct gather.
#pragma once

#include <stdint.h>

enum {
	GATHER_WINDOW_US = 1000,
	GATHER_LEAST = 2,
	GATHER_MOST = 40,
	// The worker shortens its naps to compensate for timer overshoot, but not below
	// budget / GATHER_SHORTEST.
	GATHER_SHORTEST = 4,
	GATHER_LATE_WEIGHT = 8,
};

struct gather {
	uint64_t budget; // the longest time that a packet may wait; 0 turns naps off
	uint64_t window; // the shortest time over which packets are counted
	// begin: when the current window began. seen: the worker's total packet count at that time.
	uint64_t begin, seen;
	uint64_t gap;  // average time between two packets in the last window
	uint64_t late; // moving average of the time by which naps last longer than requested
};

// Sets how long a packet may wait for a sleeping worker. A budget_us of 0 turns the sleeps off. The
// measured packet rate and timer overshoot are kept.
void gather_allow(struct gather *gather, uint64_t ticks_per_us, uint64_t budget_us);

// Returns how many ticks the worker should sleep to let packets accumulate, or 0 for no timed
// sleep. Call it when the receive queues are empty. `packets` is the total number of packets that
// the worker has handled since it started.
uint64_t gather_sleep_time(struct gather *gather, uint64_t now, uint64_t packets);

// Records a sleep's requested duration (`asked`) and its real duration (`lasted`), to learn the
// timer's overshoot.
void gather_record_nap(struct gather *gather, uint64_t asked, uint64_t lasted);
