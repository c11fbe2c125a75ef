// SPDX-License-Identifier: BSD-3-Clause
// See watchdog.h.
#include "dataplane/server/watchdog.h"

#include <systemd/sd-daemon.h>

#include <signal.h>
#include <stdbool.h>
#include <time.h>

static timer_t timer;
static bool has_timer;

void watchdog_feed(void)
{
	struct sigevent end = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGKILL};
	uint64_t us;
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
