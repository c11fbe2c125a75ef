// SPDX-License-Identifier: BSD-3-Clause
// The timers of a client, which all share the single alarm that the platform layer (host.h)
// provides. Timers that are due at the same time run in the order in which they were started. A
// timer that is started from a timer callback runs in a later loop iteration, so timers cannot
// starve the sockets.
#pragma once

#include "endpoint/host.h"

typedef void timer_fn(void *context);

struct timer {
	struct client_host *host;
	void *context;
	struct timer *next;
	timer_fn *run;
	uint64_t due_ms, repeat_ms;
	uint64_t turn; // the loop iteration (client_host.turn) in which the timer was started
	bool is_active, is_closed;
};

void timer_init(struct timer *timer, struct client_host *host, void *context);
// timer_start, timer_start_at and timer_repeat start a timer, or reschedule it if it is active.
// at_ms is an absolute time on the clock of host_now_ms.
void timer_start(struct timer *timer, timer_fn *run, uint64_t after_ms);
void timer_start_at(struct timer *timer, timer_fn *run, uint64_t at_ms);
void timer_repeat(struct timer *timer, timer_fn *run, uint64_t every_ms);
// Stops a timer, which may then be freed. Also accepts a timer that is all zeros.
void timer_stop(struct timer *timer);
// Stops a timer for good: later starts and stops are ignored. `last` is an optional final callback,
// for example to free the timer's owner. The event loop calls it as soon as possible.
void timer_close(struct timer *timer, timer_fn *last);
