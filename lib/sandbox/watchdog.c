// SPDX-License-Identifier: BSD-3-Clause
// See watchdog.h.
#include "lib/sandbox/watchdog.h"

#include <systemd/sd-daemon.h>

#include <signal.h>
#include <stdatomic.h>
#include <time.h>

static timer_t timer;
static bool has_timer;
static uint64_t paused_us; // systemd's time, while it is switched off

// Each feeding begins the other turn, once no thread is left in it.
static atomic_uint turn, checked_in[2];
static thread_local atomic_uint *own_count;

void watchdog_feed(void)
{
	struct sigevent end = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGKILL};
	uint64_t us;
	if (checked_in[!turn] > 0)
		return;
	turn = !turn;
	if (paused_us > 0)
		sd_notifyf(0, "WATCHDOG_USEC=%llu", (unsigned long long)paused_us);
	paused_us = 0;
	if (sd_notify(0, "WATCHDOG=1") != 0 || sd_watchdog_enabled(0, &us) <= 0)
		return;
	const struct itimerspec left = {
		.it_value = {(time_t)(us / 1000000), (long)(us % 1000000 * 1000)}};
	has_timer = has_timer || timer_create(CLOCK_MONOTONIC, &end, &timer) == 0;
	if (has_timer)
		timer_settime(timer, 0, &left, NULL);
}

void watchdog_stop(void)
{
	if (has_timer)
		timer_delete(timer);
	has_timer = false;
}

void watchdog_pause(void)
{
	watchdog_stop();
	if (sd_watchdog_enabled(0, &paused_us) > 0)
		sd_notify(0, "WATCHDOG_USEC=0");
}

void watchdog_check_in(void)
{
	watchdog_check_out();
	own_count = &checked_in[atomic_load(&turn)];
	++*own_count;
}

void watchdog_check_out(void)
{
	if (own_count)
		--*own_count;
	own_count = NULL;
}
