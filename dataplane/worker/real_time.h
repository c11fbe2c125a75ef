// SPDX-License-Identifier: BSD-3-Clause
// Whether a worker has a real-time policy. One that rests gives its core away. When it wakes, the
// kernel may let another thread go on until its next tick, which is up to 4 ms; a real-time thread
// gets the core at once. The operator decides whether it may, because only he knows what else needs
// the core: several relays on two cores become five times slower by it.
//
// But such a thread also keeps the core as long as it likes. So the worker counts how long it
// rests, and has the policy only while that is a quarter of the time or more: others are kept
// waiting for a window at most, and the kernel's own limit for real-time threads is never reached.
// A worker that polls, or has too many packets to rest, is a thread like others.
//
// Time is in ticks of the TSC. Worker's lcore.
#pragma once

#include <stdbool.h>
#include <stdint.h>

enum {
	REAL_TIME_PRIORITY = 1,     // the lowest
	REAL_TIME_WINDOW_US = 4000, // the shortest time over which rest is counted
	REAL_TIME_REST = 4,         // rests for at least this part of it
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
static inline void real_time_look(struct real_time *real_time, uint64_t now)
{
	if (now - real_time->begin >= real_time->window)
		real_time_judge(real_time, now);
}
