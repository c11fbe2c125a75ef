// SPDX-License-Identifier: BSD-3-Clause
// Switches a worker's real-time scheduling policy on and off.
// A normal thread that wakes may wait for its core until the kernel's next tick, up to 4 ms. A
// real-time thread gets the core at once. The operator must allow this, because other programs may
// need the core: it makes several relays on two cores five times slower.
//
// A real-time thread can also starve other threads. So a worker keeps the policy only while it
// sleeps for at least a quarter of the time. Other threads wait for one window at most, and the
// kernel's real-time limit is never reached. A worker that polls, or is too busy to sleep, has the
// normal policy.
//
// Time is in ticks of the TSC. Worker's lcore.
#pragma once

#include <stdbool.h>
#include <stdint.h>

enum {
	REAL_TIME_PRIORITY = 1,     // the lowest
	REAL_TIME_WINDOW_US = 4000, // the shortest time over which rest is counted
	REAL_TIME_REST = 4,         // the worker must sleep for at least 1/n of a window
};

struct real_time {
	bool refused; // by the kernel, or because another worker has the same core
	bool on;
	uint64_t window;
	uint64_t begin, rested; // of the window that has begun
};

// Notes the thread's scheduling policy at its start. A policy that was set from outside stays.
void real_time_begin(struct real_time *real_time);
// Takes or drops the real-time policy at the end of a window.
void real_time_judge(struct real_time *real_time, uint64_t now);

// Calls real_time_judge if the window is over. Call it once a turn.
static inline void real_time_poll(struct real_time *real_time, uint64_t now)
{
	if (now - real_time->begin >= real_time->window)
		real_time_judge(real_time, now);
}
