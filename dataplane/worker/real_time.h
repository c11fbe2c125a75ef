// SPDX-License-Identifier: BSD-3-Clause
// Switches a worker between normal and real-time scheduling (SCHED_FIFO). A real-time thread gets
// its core as soon as it wakes, while a normal thread may wait up to 4 ms.
//
// A busy real-time thread would starve other threads. The worker therefore measures its sleep in
// windows of 4 ms. It uses SCHED_FIFO only if it slept for at least a quarter of the last window.
// Other threads thus wait less than two windows, and the kernel's real-time throttling never
// starts. A worker that busy-polls keeps normal scheduling.
//
// The operator must enable this feature, because it can slow other programs down. For example,
// several relays that share two cores run five times slower with it.
//
// Times are in TSC cycles. Only the worker itself calls these functions.
#pragma once

#include <stdint.h>

enum {
	REAL_TIME_PRIORITY = 1,     // the lowest real-time priority
	REAL_TIME_WINDOW_US = 4000, // minimum length of a measuring window
	REAL_TIME_REST = 4,         // the worker must sleep for at least 1/4 of a window
};

struct real_time {
	// True if the worker must not switch to SCHED_FIFO. Possible reasons: the kernel has
	// refused, another worker shares the core, or the thread started with a non-default policy.
	bool refused;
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
