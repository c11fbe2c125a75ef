// SPDX-License-Identifier: BSD-3-Clause
// See recovery.h.

#include "dataplane/server/recovery.h"

#include "dataplane/port/interface.h"
#include "dataplane/port/port_pci.h"
#include "dataplane/server/dataplane.h"
#include "dataplane/server/exception.h"
#include "dataplane/server/late_nics.h"
#include "dataplane/server/port_fallback.h"
#include "dataplane/server/ports.h"
#include "dataplane/server/queues.h"
#include "dataplane/server/reopen.h"
#include "dataplane/server/say.h"
#include "dataplane/server/tap_settings.h"

#include <rte_common.h>

#include <errno.h>
#include <string.h>
#include <time.h>

enum {
	BUFFERS_LOST = 1,
	QUICK_ATTEMPTS = 10,
	QUICK_PAUSE_MS = 100,
	// Exceeds WATCH_INTERVAL_MS, so that the checks which reopen all ports get their turn.
	SLOW_PAUSE_MS = 1100,
	FALLBACK_LOOK_MS = 500,
};

// ---- the thread ----

// Replaces *port by an open one. Of the dataplane, it reads only what stays during an attempt.
// Returns 0, BUFFERS_LOST, or a negative errno and a message.
static int open_again(
	const struct dataplane *dataplane, struct port *port, char error[static PORT_ERROR_SIZE])
{
	const unsigned workers = dataplane->config->dataplane.workers;
	struct port before = *port;
	port_close(&before);
	*port = ports_blank(dataplane);
	if (!buffers_suffice(&before))
		return BUFFERS_LOST;
	const int result = port_make(port, before.config, before.index, workers, error);
	if (result)
		return result;
	port->pooled_queues = before.pooled_queues;
	port->deep_rings = before.deep_rings;
	memcpy(port->pools, before.pools, sizeof(port->pools));
	port->queues = (uint16_t)RTE_MIN(port->queues, port->pooled_queues);
	if (before.mtu <= port->mtu_max)
		port->mtu = before.mtu;
	if (port->queues >= workers)
		steering_copy_plan(&port->ways, &before.ways);
	return port_start(port, NULL, error);
}

static void *attempt(void *argument)
{
	struct dataplane *dataplane = argument;
	struct recovery *recovery = &dataplane->recovery;
	recovery->result = open_again(dataplane, &recovery->port, recovery->error);
	if (recovery->result != 0)
		port_close(&recovery->port);
	recovery->done = true;
	doorbell_ring(&dataplane->doorbell);
	return NULL;
}

// ---- the workers ----

// Deals the queues to the stopped workers. `back` is a port that has returned, or NULL.
static enum recovery_need resume(struct dataplane *dataplane, const struct port *back)
{
	char error[DATAPLANE_ERROR_SIZE];
	const struct steering_relay relay = ports_steering(dataplane);
	int result = queues_arrange(dataplane);
	if (result)
		snprintf(error, sizeof(error), "dealing out the queues: %s", strerror(-result));
	if (result == 0 && back)
		steering_apply_rss(&relay, back->index);
	if (result == 0)
		result = dataplane_launch(dataplane, error);
	if (result) {
		dataplane_say(LOG_ERR, "%s", error);
		return RECOVERY_FAILED;
	}
	if (back)
		steering_range_changed(&relay);
	return RECOVERY_FINE;
}

// Returns why a port has to be opened again, or NULL. With `look`, it also asks the NIC.
static const char *find_fault(struct port *port, bool look)
{
	static const char *const faults[] = {
		[NIC_STALL_SENDS_NOTHING] = "the NIC sends nothing although its link is up",
		[NIC_STALL_NO_FIRMWARE] = "the NIC's firmware does not answer",
	};
	const enum port_health health = port_pci_health(port);
	if (health == PORT_RESET)
		return "the NIC was reset";
	return look && health == PORT_HEALTHY && port->config->type == CONFIG_PORT_PCI
		       ? faults[nic_stall_look(&port->nic_stall, port->id, port->driver)]
		       : NULL;
}

static enum recovery_need send_away(
	struct dataplane *dataplane, struct port *port, const char *fault)
{
	dataplane_say(LOG_WARNING, "port %s: %s; opening it again", port->name, fault);
	dataplane_stop(dataplane);
	port->away = true;
	dataplane->recovery.next_ms = 0;
	const enum recovery_need need = resume(dataplane, NULL);
	if (!port->has_kernel)
		exception_follow_link(dataplane, port);
	steering_audit_end(&port->ways.audit);
	return need;
}

static enum recovery_need take_back(struct dataplane *dataplane, struct port *port)
{
	struct recovery *recovery = &dataplane->recovery;
	port_inherit(&recovery->port, port);
	if (exception_renew_mac(&recovery->port, port->mac, recovery->error) != 0)
		dataplane_say(LOG_WARNING, "%s", recovery->error);
	dataplane_stop(dataplane);
	*port = recovery->port;
	if (resume(dataplane, port) != RECOVERY_FINE)
		return RECOVERY_FAILED;
	tap_settings_follow_filters(dataplane);
	recovery->failures[port->index] = recovery->refusals[port->index] = 0;
	recovery->told[port->index] = false;
	dataplane_say(LOG_NOTICE, "port %s is open again", port->name);
	if (port->warning[0])
		dataplane_say(LOG_WARNING, "port %s: %s", port->name, port->warning);
	return RECOVERY_FINE;
}

// ---- attempts ----

// A NIC that was never open gets the plan of another port, because uplinks are mostly alike.
static void borrow_plan(const struct dataplane *dataplane, struct port *port)
{
	if (port->driver[0] != '\0')
		return;
	for (unsigned p = 0; p < dataplane->port_count && !port->ways.planned; p++)
		steering_copy_plan(&port->ways, &dataplane->ports[p].ways);
}

static void begin_attempt(struct dataplane *dataplane, struct port *port, uint64_t now_ms)
{
	struct recovery *recovery = &dataplane->recovery;
	recovery->last = port->index;
	recovery->port = *port;
	port_forget_program(&recovery->port); // take_back moves it
	recovery->done = false;
	borrow_plan(dataplane, &recovery->port);
	recovery->busy = pthread_create(&recovery->thread, NULL, attempt, dataplane) == 0;
	if (!recovery->busy) {
		recovery->next_ms = now_ms + SLOW_PAUSE_MS;
		return;
	}
	// The device and its flow rules are the thread's now.
	port->made = port->started = false;
	memset(port->ways.flows, 0, sizeof(port->ways.flows));
	memset(&port->ways.isolated, 0, sizeof(port->ways.isolated));
}

static enum recovery_need end_attempt(struct dataplane *dataplane, uint64_t now_ms)
{
	struct recovery *recovery = &dataplane->recovery;
	struct port *port = &dataplane->ports[recovery->last];
	pthread_join(recovery->thread, NULL);
	recovery->busy = false;
	if (recovery->result == 0)
		return take_back(dataplane, port);
	if (recovery->result == BUFFERS_LOST) {
		dataplane_say(LOG_WARNING,
			"port %s: its driver has not returned all packet buffers", port->name);
		recovery->next_ms = now_ms + SLOW_PAUSE_MS;
		return RECOVERY_NEEDS_BUFFERS;
	}
	if (port->has_kernel && interface_has_carrier(port->config->kernel))
		recovery->refusals[port->index]++;
	else
		recovery->refusals[port->index] = 0;
	const unsigned failures = ++recovery->failures[port->index];
	if (failures >= QUICK_ATTEMPTS && !recovery->told[port->index] &&
		!port_pci_is_missing(port)) {
		dataplane_say(LOG_WARNING, "%s. Trying again each second", recovery->error);
		recovery->told[port->index] = true;
	}
	recovery->next_ms = now_ms + (failures < QUICK_ATTEMPTS ? QUICK_PAUSE_MS : SLOW_PAUSE_MS);
	return RECOVERY_FINE;
}

enum recovery_need recovery_tick(struct dataplane *dataplane, uint64_t now_ms)
{
	struct recovery *recovery = &dataplane->recovery;
	const bool look = now_ms >= recovery->stall_ms;
	if (look)
		recovery->stall_ms = now_ms + NIC_STALL_LOOK_MS;
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		const char *fault = find_fault(&dataplane->ports[p], look);
		if (fault && send_away(dataplane, &dataplane->ports[p], fault) != RECOVERY_FINE)
			return RECOVERY_FAILED;
	}
	if (recovery->busy)
		return recovery->done ? end_attempt(dataplane, now_ms) : RECOVERY_FINE;
	if (now_ms >= recovery->fallback_ms) {
		recovery->fallback_ms = now_ms + FALLBACK_LOOK_MS;
		if (late_nics_are_due(dataplane) ||
			(port_fallback_is_due(dataplane) && reopen_is_possible(dataplane->config)))
			return RECOVERY_NEEDS_BUFFERS;
	}
	for (unsigned i = 1; now_ms >= recovery->next_ms && i <= dataplane->port_count; i++) {
		struct port *port = &dataplane->ports[(recovery->last + i) % dataplane->port_count];
		if (!port->away || port->config->type != CONFIG_PORT_PCI)
			continue;
		if (late_nics_has_come(port)) {
			recovery->last = port->index;
			recovery->next_ms = now_ms + QUICK_PAUSE_MS;
		} else {
			begin_attempt(dataplane, port, now_ms);
		}
		break;
	}
	return RECOVERY_FINE;
}

bool recovery_end(struct recovery *recovery)
{
	struct timespec end;
	if (!recovery->busy)
		return true;
	clock_gettime(CLOCK_REALTIME, &end);
	end.tv_sec++;
	if (pthread_timedjoin_np(recovery->thread, NULL, &end) != 0)
		return false;
	recovery->busy = false;
	port_close(&recovery->port);
	return true;
}
