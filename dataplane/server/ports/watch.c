// SPDX-License-Identifier: BSD-3-Clause
// See watch.h. A worker counts the cycles of each turn anyway, also of idle ones, and a sleeping
// worker wakes every REST_SLEEP_MS: a worker whose count stands still for a second hangs.

#include "dataplane/server/ports/watch.h"

#include "dataplane/port/eal.h"
#include "dataplane/port/interface.h"
#include "dataplane/port/kinds/on_interface.h"
#include "dataplane/port/kinds/pci.h"
#include "dataplane/server/dataplane.h"
#include "dataplane/server/host/exception.h"
#include "dataplane/server/interface_mtus.h"
#include "dataplane/server/ports/ports.h"
#include "dataplane/server/reopen.h"
#include "dataplane/server/say.h"
#include "dataplane/server/tap_settings.h"
#include "lib/sandbox/watchdog.h"

#include <rte_timer.h>
#include <systemd/sd-daemon.h>

#include <assert.h>
#include <string.h>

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

// ---- interfaces ----

static bool was_deleted(const struct port *port)
{
	return port_kernel_has_changed(port, false) || port_kernel_is_unbound(port);
}

static bool is_postponed(const struct dataplane *dataplane, const struct port *port)
{
	return dataplane->recovery.absences[port->index].postponed;
}

static void keep_program(const struct port *port)
{
	const int result =
		port_sits_on_interface(port->config) ? port_kernel_keep_program(port) : 0;
	if (result != 0)
		dataplane_say(LOG_WARNING,
			"port %s: its steering program was removed from the interface; %s%s",
			port->name, result > 0 ? "it is attached again" : "attaching it again: ",
			result > 0 ? "" : strerror(-result));
}

// All ports are opened together. One whose interface is missing or down is away afterwards.
static bool all_can_open(const struct dataplane *dataplane)
{
	char error[PORT_ERROR_SIZE];
	bool any = false;
	if (recovery_is_busy(&dataplane->recovery))
		return false;
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		const struct port *port = &dataplane->ports[p];
		const int result = port_check(port->config, error);
		const bool may_lack = port_sits_on_interface(port->config) &&
				      (port_may_come(result) || port->away || was_deleted(port));
		if ((result != 0 && !may_lack) || port_pci_health(port) == PORT_RECOVERING ||
			dataplane->recovery.holds[p].queues)
			return false;
		any |= result == 0;
	}
	return any;
}

// false: the ports were closed and could not be opened again.
static bool open_again(struct watch *watch, struct dataplane *dataplane)
{
	char error[DATAPLANE_ERROR_SIZE];
	static struct steering_homes homes[2];
	uint64_t begin = dataplane_now_ms();
	memcpy(homes, dataplane->homes, sizeof(homes));
	if (dataplane_reopen(dataplane, error)) {
		dataplane_say(LOG_ERR, "opening the ports again: %s", error);
		return false;
	}
	watch->ports_changed |= memcmp(homes, dataplane->homes, sizeof(homes)) != 0;
	tap_settings_follow_filters(dataplane);
	dataplane_say(LOG_NOTICE, "the ports are open again, after %u ms",
		(unsigned)(dataplane_now_ms() - begin));
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		const struct port *port = &dataplane->ports[p];
		if (port->warning[0])
			dataplane_say(LOG_WARNING, "port %s: %s", port->name, port->warning);
	}
	return true;
}

static bool watch_interfaces(const struct watch *watch, struct dataplane *dataplane)
{
	const bool thorough = watch->looks % WATCH_SETTINGS_LOOKS == 0;
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		struct port *port = &dataplane->ports[p];
		if (port->away)
			continue;
		if (!port_kernel_has_changed(port, thorough && !is_postponed(dataplane, port)) &&
			!port_kernel_is_unbound(port)) {
			if (thorough)
				keep_program(port);
			continue;
		}
		const bool deleted = was_deleted(port);
		dataplane_say(LOG_WARNING, "port %s: its interface %s", port->name,
			deleted ? "was deleted; waiting until the interface exists again"
				: "has got more queues");
		if (!(deleted ? recovery_send_away : recovery_send_away_soon)(dataplane, port))
			return false;
	}
	return true;
}

// ---- AF_XDP sockets ----

// A port with a dead socket; NULL: none. Each socket is looked at. A deleted interface is for
// watch_interfaces.
static struct port *find_dead(struct dataplane *dataplane)
{
	struct port *found = NULL;
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		struct port *port = &dataplane->ports[p];
		for (uint16_t q = 0; !port->away && q < port->queues; q++)
			if (stall_look(&port->stall[q]) && !is_postponed(dataplane, port) &&
				!was_deleted(port))
				found = port;
	}
	return found;
}

static bool watch_sockets(struct watch *watch, struct dataplane *dataplane, uint64_t now_ms)
{
	struct port *port = find_dead(dataplane);
	bool soon = watch->reopened_ms && now_ms - watch->reopened_ms < WATCH_REOPEN_MS;
	if (!port || soon)
		return true;
	// Without a cable, opening does not help.
	if (!interface_has_carrier(port->kernel_interface))
		return true;
	dataplane_say(LOG_ERR,
		"port %s: the kernel no longer accepts packets from this port; opening it again",
		port->name);
	watch->reopened_ms = now_ms;
	if (port->stalls < UINT16_MAX)
		port->stalls++;
	return recovery_send_away_soon(dataplane, port);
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

static bool watch_resets(struct watch *watch, struct dataplane *dataplane, uint64_t now_ms)
{
	const enum recovery_need need = recovery_tick(dataplane, now_ms);
	watch->ports_changed |= dataplane->recovery.ports_changed;
	dataplane->recovery.ports_changed = false;
	if (need != RECOVERY_NEEDS_BUFFERS)
		return need == RECOVERY_FINE;
	return !all_can_open(dataplane) || open_again(watch, dataplane);
}

static bool watch_mtus(struct watch *watch, struct dataplane *dataplane)
{
	struct port *port = tap_settings_watch_mtus(
		dataplane, ports_include(dataplane, CONFIG_PORT_PCI) && all_can_open(dataplane));
	if (!port)
		return true;
	const bool alone = recovery_spares_others(dataplane, port);
	dataplane_say(LOG_NOTICE, "port %s: %s has a higher MTU; opening %s again", port->name,
		port->kernel_interface, alone ? "the port" : "the ports");
	if (!alone)
		return open_again(watch, dataplane);
	port->mtu = port->mtu_tried;
	port->mtu_fault = 0;
	return port->away || recovery_send_away(dataplane, port);
}

// ---- steering ----

// Returns false if the workers could not be started again.
static bool watch_steering(struct dataplane *dataplane)
{
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		const struct port *port = &dataplane->ports[p];
		char error[DATAPLANE_ERROR_SIZE];
		if (!steering_has_failed(&port->ways) || port_pci_health(port) != PORT_HEALTHY)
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

bool watch_tick(struct watch *watch, struct dataplane *dataplane, uint64_t now_ms)
{
	run_timers(watch, now_ms);
	bonds_tick(&watch->bonds, dataplane, now_ms);
	if (!watch_resets(watch, dataplane, now_ms))
		return false;
	if (now_ms - watch->sockets_ms >= STALL_LOOK_MS) {
		watch->sockets_ms = now_ms;
		if (!watch_sockets(watch, dataplane, now_ms) || !watch_steering(dataplane))
			return false;
	}
	if (now_ms - watch->looked_ms < WATCH_INTERVAL_MS)
		return true;
	watch->looked_ms = now_ms;
	watch_workers(watch, dataplane);
	for (unsigned p = 0; p < dataplane->port_count; p++)
		watch->ports_changed |= exception_follow_name(dataplane, &dataplane->ports[p]);
	tap_settings_follow_filters(dataplane);
	watch->looks++;
	if (!recovery_is_busy(&dataplane->recovery)) {
		if (watch->looks % WATCH_SETTINGS_LOOKS == 0)
			ports_keep_tables(dataplane);
		eal_clear_log(); // or a talkative driver would fill the memory
	}
	return watch_mtus(watch, dataplane) && watch_interfaces(watch, dataplane) &&
	       interface_mtus_watch(dataplane);
}
