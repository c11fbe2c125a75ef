// SPDX-License-Identifier: BSD-3-Clause
// Decides how long a worker sleeps to coalesce packets. A wake-up for each packet costs more than
// relaying it: at 100,000 packets/s it takes a whole core. A short sleep (a nap) costs one timer,
// however many packets arrive meanwhile.
//
// The policy measures the packet rate over GATHER_WINDOW_US or more. If it expects GATHER_LEAST
// packets within the latency budget, the worker naps for the budget minus the timer's overshoot
// (`late`). Otherwise the next packet wakes the worker, so a lone packet leaves at once. A nap
// lasts for GATHER_MOST expected packets at most, because larger batches save little CPU and add
// delay.
//
// In a virtual machine, a nap takes 15 us of the core and lasts 22 us longer than asked. Being
// woken takes 20 us. So from two packets on, naps are cheaper.
//
// The threads of relay-front use the same policy. Time is in ticks of the caller's clock. One
// thread.
#pragma once

#include <stdint.h>

enum {
	GATHER_WINDOW_US = 1000,
	GATHER_LEAST = 2,
	GATHER_MOST = 40,
	GATHER_SHORTEST = 4, // overshoot never cuts a nap below budget / GATHER_SHORTEST
	GATHER_LATE_WEIGHT = 8,
};

struct gather {
	uint64_t budget;      // the longest time that a packet may wait; 0 turns naps off
	uint64_t window;      // the shortest time over which packets are counted
	uint64_t begin, seen; // time and packet count at the start of the current window
	uint64_t gap;         // average time between two packets in the last window
	uint64_t late;        // moving average of the time by which naps last longer than requested
};

// Sets how long a packet may wait for a sleeping worker. A budget_us of 0 turns the sleeps off.
// Keeps the measurements.
void gather_allow(struct gather *gather, uint64_t ticks_per_us, uint64_t budget_us);

// Returns for how many ticks the worker may sleep to coalesce packets, or 0. Call it when no packet
// is left. `packets` is the total since the worker started.
uint64_t gather_length(struct gather *gather, uint64_t now, uint64_t packets);

// Records how long a sleep was requested for and how long it really lasted, to learn the timer's
// overshoot.
void gather_record_nap(struct gather *gather, uint64_t asked, uint64_t lasted);
