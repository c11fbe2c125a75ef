// SPDX-License-Identifier: BSD-3-Clause
// See timer.h. A sorted list is enough, because only running operations have active timers.
#include "endpoint/engine/timer.h"

static void set_alarm(struct client_host *host)
{
	host_alarm(host, host->timers != NULL ? host->timers->due_ms : ENDPOINT_NEVER);
}

void timer_init(struct timer *timer, struct client_host *host, void *context)
{
	*timer = (struct timer){.host = host, .context = context};
}

void timer_stop(struct timer *timer)
{
	if (!timer->is_active || timer->is_closed)
		return;
	struct timer **link = &timer->host->timers;
	while (*link != timer)
		link = &(*link)->next;
	*link = timer->next;
	timer->is_active = false;
	set_alarm(timer->host);
}

void timer_start_at(struct timer *timer, timer_fn *run, uint64_t at_ms)
{
	const uint64_t now_ms = host_now_ms();

	timer_stop(timer);
	if (timer->is_closed || run == NULL)
		return;
	timer->run = run;
	timer->due_ms = at_ms > now_ms ? at_ms : now_ms;
	timer->repeat_ms = 0;
	timer->turn = timer->host->turn;
	timer->is_active = true;
	struct timer **link = &timer->host->timers;
	while (*link != NULL && (*link)->due_ms <= timer->due_ms)
		link = &(*link)->next;
	timer->next = *link;
	*link = timer;
	set_alarm(timer->host);
}

void timer_start(struct timer *timer, timer_fn *run, uint64_t after_ms)
{
	timer_start_at(timer, run, host_now_ms() + after_ms);
}

void timer_repeat(struct timer *timer, timer_fn *run, uint64_t every_ms)
{
	timer_start(timer, run, every_ms);
	timer->repeat_ms = every_ms;
}

void timer_close(struct timer *timer, timer_fn *last)
{
	timer_start_at(timer, last, 0);
	timer->is_closed = true;
}

void timers_run(struct client_host *host)
{
	const uint64_t now_ms = host_now_ms();
	struct timer *timer;

	host->turn++;
	while ((timer = host->timers) != NULL && timer->due_ms <= now_ms &&
		timer->turn < host->turn) {
		host->timers = timer->next;
		timer->is_active = false;
		if (timer->repeat_ms > 0)
			timer_repeat(timer, timer->run, timer->repeat_ms);
		timer->run(timer->context);
	}
	set_alarm(host);
}
