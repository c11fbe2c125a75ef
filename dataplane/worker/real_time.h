// SPDX-License-Identifier: BSD-3-Clause
// Switches a worker's real-time scheduling policy on and off. A normal thread that wakes may wait
// for its core until the kernel's next tick, up to 4 ms. A real-time thread gets the core at once.
// The operator must enable this, because other programs may need the core. For example, several
// relays on two cores run five times slower with it.
//
// A real-time thread can also starve other threads. So a worker keeps the policy only while it
// sleeps for at least a quarter of the time. That share is measured over windows of 4 ms. So other
// threads wait for one window at most, and the kernel's real-time limit is never reached. A worker
// that polls, or is too busy to sleep, has the normal policy.
//
// Times are in TSC cycles. Only the worker itself calls these functions.
#pragma once

#include <stdbool.h>
#include <stdint.h>

enum {
	REAL_TIME_PRIORITY = 1,     // the lowest real-time priority
	REAL_TIME_WINDOW_US = 4000, // a window: the shortest time over which sleep is measured
	REAL_TIME_REST = 4,         // the worker must sleep for at least 1/n of a window
};

struct real_time {
	bool refused; // no real-time policy: the kernel refuses it, or another worker has this core
	bool on;
	uint64_t window;
	uint64_t begin, rested; // start of the current window, and the time slept in it
};

// Notes the thread's scheduling policy when the worker starts. If the thread already has a policy
// other than the normal one, the worker never changes it.
void real_time_begin(struct real_time *real_time);
// Ends a measuring window. Switches the real-time policy on if the worker has slept long enough in
// the window, and off otherwise.
void real_time_judge(struct real_time *real_time, uint64_t now);

// Calls real_time_judge if the window is over. Call it in each turn of the worker's loop.
static inline void real_time_poll(struct real_time *real_time, uint64_t now)
{
	if (now - real_time->begin >= real_time->window)
		real_time_judge(real_time, now);
}
