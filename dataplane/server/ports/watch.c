// SPDX-License-Identifier: BSD-3-Clause
// See watch.h. A worker counts the cycles of each turn anyway, also of idle ones, and a sleeping
// worker wakes every REST_SLEEP_MS: a worker whose count stands still for a second hangs.

#include "dataplane/server/ports/watch.h"

#include "dataplane/port/eal.h"
#include "dataplane/server/dataplane.h"
#include "dataplane/server/host/exception.h"
#include "dataplane/server/ports/mtus.h"
#include "dataplane/server/ports/ports.h"
#include "dataplane/server/say.h"
#include "lib/sandbox/watchdog.h"

#include <rte_timer.h>
#include <systemd/sd-daemon.h>

#include <assert.h>

static_assert(sizeof(((struct watch *)0)->cycles) / sizeof(uint64_t) == WORKERS_MAX, "one each");

// The first worker that has not turned since the last look; worker_count: all have. Workers that
// were launched meanwhile may have had no time for a turn, so the next look judges them.
static unsigned find_hung(struct watch *watch, const struct dataplane *dataplane)
{
	const bool just_launched = watch->launches != dataplane->launches;
	unsigned found = dataplane->worker_count;
	watch->launches = dataplane->launches;
	for (unsigned w = dataplane->worker_count; w-- > 0;) {
		const struct worker_machine *machine = dataplane->workers[w]->machine;
		uint64_t cycles = machine->busy_cycles + machine->idle_cycles;
		if (cycles == watch->cycles[w] && !just_launched)
			found = w;
		watch->cycles[w] = cycles;
	}
	return found;
}

static void watch_workers(struct watch *watch, const struct dataplane *dataplane)
{
	unsigned worker = find_hung(watch, dataplane);
	bool hung = worker < dataplane->worker_count;
	if (hung && !watch->hung)
		sd_notifyf(0, "STATUS=Worker %u hangs", worker);
	else if (watch->hung && !hung)
		sd_notify(0, "STATUS=Serving");
	watch->hung = hung;
	if (!hung)
		watchdog_feed();
}

// ---- NICs of pci ports ----

// The watchdog of ena is an rte_timer. It belongs to the main lcore, also if the thread of
// recovery.h has armed it: DPDK gives the timers of other threads to lcore 0.
//
// That watchdog reports a reset after 3 s without a keep-alive message. So after a freeze, DPDK's
// interrupt thread first gets time to read the messages that wait.
static void run_timers(struct watch *watch, uint64_t now_ms)
{
	if (now_ms - watch->ticked_ms >= WATCH_INTERVAL_MS)
		watch->timers_ms = now_ms + WATCH_INTERVAL_MS;
	watch->ticked_ms = now_ms;
	if (now_ms >= watch->timers_ms)
		rte_timer_manage();
}

// ---- steering ----

// Returns false if the workers could not be started again.
static bool watch_steering(struct dataplane *dataplane)
{
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		const struct port *port = &dataplane->ports[p];
		char error[DATAPLANE_ERROR_SIZE];
		if (!steering_has_failed(&port->ways) || !port_is_healthy(port))
			continue;
		dataplane_say(LOG_WARNING,
			"port %s: the NIC puts packets on other queues than its driver has "
			"confirmed; returning to plain RSS",
			port->name);
		const struct steering_relay relay = ports_steering(dataplane);
		dataplane_stop(dataplane);
		steering_give_up(&relay, p);
		if (dataplane_launch(dataplane, error) != 0) {
			dataplane_say(LOG_ERR, "%s", error);
			return false;
		}
	}
	return true;
}

// Returns the bits of enum port_look that are due.
static unsigned find_looks(struct watch *watch, uint64_t now_ms)
{
	static_assert((int)WATCH_INTERVAL_MS == NIC_STALL_LOOK_MS, "one timer serves both");
	unsigned looks = 0;
	if (now_ms - watch->sockets_ms >= STALL_LOOK_MS) {
		watch->sockets_ms = now_ms;
		looks |= PORT_LOOK_RINGS;
	}
	if (now_ms - watch->looked_ms >= WATCH_INTERVAL_MS) {
		watch->looked_ms = now_ms;
		looks |= PORT_LOOK_DEVICE;
		if (++watch->looks % WATCH_SETTINGS_LOOKS == 0)
			looks |= PORT_LOOK_SETTINGS;
	}
	return looks;
}

static void watch_port(
	struct dataplane *dataplane, struct port *port, unsigned looks, uint64_t now_ms)
{
	if (!port->away && port->kind->fault)
		recovery_report(dataplane, port, port->kind->fault(port, looks), now_ms);
	if (!(looks & PORT_LOOK_DEVICE))
		return;
	dataplane->recovery.ports_changed |= exception_follow_name(dataplane, port);
	if (dataplane->recovery.lives.ports[port->index].fault == LIFE_BROKEN)
		return;
	ports_follow(dataplane, port, looks);
	mtus_follow(dataplane, port, now_ms);
	recovery_judge(dataplane, port);
}

bool watch_tick(struct watch *watch, struct dataplane *dataplane, uint64_t now_ms)
{
	const unsigned looks = find_looks(watch, now_ms);
	run_timers(watch, now_ms);
	bonds_tick(&watch->bonds, dataplane, now_ms);
	if (looks & PORT_LOOK_RINGS && !watch_steering(dataplane))
		return false;
	if (looks & PORT_LOOK_DEVICE)
		watch_workers(watch, dataplane);
	for (unsigned p = 0; p < dataplane->port_count; p++)
		watch_port(dataplane, &dataplane->ports[p], looks, now_ms);
	if (!dataplane->recovery.lives.busy && looks & PORT_LOOK_SETTINGS)
		ports_keep_nics(dataplane);
	if (looks & PORT_LOOK_RINGS)
		eal_write_log(now_ms);
	return recovery_tick(dataplane, now_ms);
}
