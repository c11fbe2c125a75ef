// SPDX-License-Identifier: BSD-3-Clause
// See keep_alive.h.
#include "tests/nic/keep_alive.h"

#include "tests/nic/bus.h"

#include <rte_alarm.h>
#include <rte_cycles.h>

enum { TIMEOUT_S = 3, STEP_US = 100000 };

static void announce(void *argument);

static void hear(void *argument)
{
	struct keep_alive *keep_alive = argument;
	if (keep_alive->cable->started)
		keep_alive->heard = rte_get_timer_cycles();
	rte_eal_alarm_set(STEP_US, announce, keep_alive);
}

// A message takes two steps. So after a freeze, the main thread mostly runs before one is heard.
static void announce(void *argument)
{
	rte_eal_alarm_set(STEP_US, hear, argument);
}

static void check(struct rte_timer *timer, void *argument)
{
	const struct keep_alive *keep_alive = argument;
	const uint64_t heard = keep_alive->heard;
	(void)timer;
	if (rte_get_timer_cycles() - heard >= TIMEOUT_S * rte_get_timer_hz())
		bus_report_reset(keep_alive->cable);
}

void keep_alive_start(struct keep_alive *keep_alive, struct cable *cable)
{
	keep_alive->cable = cable;
	keep_alive->heard = rte_get_timer_cycles();
	rte_timer_subsystem_init(); // ena_init_once
	rte_timer_init(&keep_alive->timer);
	rte_timer_reset(&keep_alive->timer, rte_get_timer_hz(), PERIODICAL, rte_lcore_id(), check,
		keep_alive);
	announce(keep_alive);
}

void keep_alive_stop(struct keep_alive *keep_alive)
{
	if (!keep_alive->cable)
		return;
	rte_timer_stop_sync(&keep_alive->timer);
	// Each step may have set the other one meanwhile.
	while (rte_eal_alarm_cancel(announce, keep_alive) + rte_eal_alarm_cancel(hear, keep_alive) >
		0)
		continue;
}
