// SPDX-License-Identifier: BSD-3-Clause
// Decides how long a worker (a thread that forwards packets) sleeps, so that it handles several
// packets at each wake-up. A wake-up for each packet costs more than relaying it: at 100,000
// packets/s it takes a whole core. A short sleep (a nap) costs one timer, however many packets
// arrive meanwhile.
//
// The policy measures the packet rate over GATHER_WINDOW_US or more. If it expects GATHER_LEAST
// packets within the latency budget, the worker naps for the budget minus the timer's overshoot
// (`late`). Otherwise the next packet wakes the worker, so a lone packet leaves at once. A nap
// never lasts longer than GATHER_MOST packets are expected to take to arrive, because larger
// batches save little CPU and add delay.
//
// In a virtual machine, a nap costs 15 us of CPU time, and lasts 22 us longer than requested. A
// wake-up by a packet costs 20 us. So a nap is cheaper if it collects two packets or more.
//
// The threads of relay-front (the daemon for TCP and TLS) use the same policy. Time is in ticks of
// the caller's clock. One thread.
#pragma once

#include <stdint.h>

enum {
	GATHER_WINDOW_US = 1000,
	GATHER_LEAST = 2,
	GATHER_MOST = 40,
	// Subtracting the timer's overshoot never makes a nap shorter than budget /
	// GATHER_SHORTEST.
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

// Returns for how many ticks the worker may sleep to coalesce packets, or 0. Call it when no packet
// is left. `packets` is the number of packets that the worker has handled since it started.
uint64_t gather_sleep_time(struct gather *gather, uint64_t now, uint64_t packets);

// Records a sleep's requested duration (`asked`) and its real duration (`lasted`), to learn the
// timer's overshoot.
void gather_record_nap(struct gather *gather, uint64_t asked, uint64_t lasted);
