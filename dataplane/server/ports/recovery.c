// SPDX-License-Identifier: BSD-3-Clause
// See recovery.h.

#include "dataplane/server/ports/recovery.h"

#include "dataplane/port/port_error.h"
#include "dataplane/port/scrub.h"
#include "dataplane/server/host/exception.h"
#include "dataplane/server/host/host.h"
#include "dataplane/server/ports/ports.h"
#include "dataplane/server/ports/queues.h"
#include "dataplane/server/say.h"
#include "dataplane/table/next_hops.h"
#include "lib/host/interface.h"

#include <rte_common.h>
#include <rte_ethdev.h>

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

// ---- the thread ----

// Of the dataplane, the thread uses only its attempt, the buffers, and what never changes. Its copy
// of a port shares the steering program with the original.

// Returns true if the kernel still has buffers of the port.
static bool shut(const struct dataplane *dataplane, struct port *port)
{
	const bool made = port->made;
	port_close(port);
	if (made && rte_eth_dev_is_valid_port(port->id))
		return false; // its driver has refused, and keeps its buffers for good
	if (!port_release(port))
		return true;
	buffers_release(&dataplane->buffers, port);
	return false;
}

// Opens a port that was reset. Returns 0, or a negative errno and a message.
static int open_again(
	struct dataplane *dataplane, struct port *port, char error[static PORT_ERROR_SIZE])
{
	struct recovery *recovery = &dataplane->recovery;
	const uint16_t mtu = port->mtu;
	const int result = port_make(port, error);
	if (result)
		return result;
	if (port->kind->on_bus) {
		port->queues = (uint16_t)RTE_MIN(port->queues, port->pooled_queues);
		port->mtu = mtu <= port->mtu_max ? mtu : RTE_ETHER_MTU;
	}
	if (port->queues > recovery->most_queues)
		return port_fail(error, port, -ENOSPC,
			"the workers cannot serve %u further queues; configure more workers or "
			"fewer queues",
			port->queues);
	if (port->queues >= dataplane->config->dataplane.workers &&
		port->kind->steering != STEERING_BY_NOTHING)
		steering_copy_plan(&port->ways, &port->ways);
	if (buffers_provide(&dataplane->buffers, port))
		return port_start(port, error);
	recovery->wish = (struct life_wish){LIFE_NEEDS_BUFFERS, port->mtu, port->queues};
	return port_fail(error, port, -ENOBUFS,
		"with queues=%u and the MTU %u, it needs other buffers", port->queues, port->mtu);
}

static void *attempt(void *argument)
{
	struct dataplane *dataplane = argument;
	struct recovery *recovery = &dataplane->recovery;
	scrub_lend_begin(recovery->port.index, nullptr, 0);
	recovery->result =
		recovery->opens ? open_again(dataplane, &recovery->port, recovery->error) : 0;
	recovery->held =
		(!recovery->opens || recovery->result != 0) && shut(dataplane, &recovery->port);
	recovery->done = true;
	doorbell_ring(&dataplane->doorbell);
	return nullptr;
}

// ---- the workers ----

// Pauses the workers to tell them that a port is away, or serves again.
static bool tell_workers(struct dataplane *dataplane, struct port *port, bool away)
{
	char error[DATAPLANE_ERROR_SIZE];
	dataplane_stop(dataplane);
	queues_recall(dataplane);
	port->away = away;
	ports_equip(dataplane);
	xdp_cache_follow(dataplane, port);
	int result = queues_arrange(dataplane);
	if (result)
		snprintf(error, sizeof(error), "dealing out the queues: %s", strerror(-result));
	if (result == 0)
		result = dataplane_launch(dataplane, error);
	if (result)
		dataplane_say(LOG_ERR, "%s", error);
	return result == 0;
}

static bool withdraw(struct dataplane *dataplane, struct port *port)
{
	const bool runs = tell_workers(dataplane, port, true);
	if (!port->has_kernel)
		exception_follow_link(dataplane, port);
	steering_audit_end(&port->ways.audit);
	dataplane->recovery.told[port->index] = 0;
	return runs;
}

// Steers a port that has returned, and gives it to the workers. A driver may take long to set a
// table, so the workers run meanwhile.
static bool bring_in(struct dataplane *dataplane, struct port *port)
{
	static struct steering_homes homes[2];
	port->away = false;
	const struct steering_relay relay = ports_steering(dataplane);
	memcpy(homes, dataplane->homes, sizeof(homes));
	if (port->card && !homes[0].known && !homes[1].known)
		steering_plan(&relay);
	steering_apply_rss(&relay, port->index);
	if (!tell_workers(dataplane, port, false))
		return false;
	steering_range_changed(&relay);
	dataplane->recovery.ports_changed |= memcmp(homes, dataplane->homes, sizeof(homes)) != 0;
	return true;
}

static void grant(struct dataplane *dataplane, const struct port *port)
{
	life_grant(
		&dataplane->self_restart.note.restarts, port->index, port->mtu_limit, port->queues);
}

static bool take_back(struct dataplane *dataplane, struct port *port)
{
	struct recovery *recovery = &dataplane->recovery;
	struct port *opened = &recovery->port;
	if (port->tap_index) // it may have been renamed meanwhile
		memcpy(opened->kernel_interface, port->kernel_interface,
			sizeof(port->kernel_interface));
	if (exception_renew_mac(opened, port->mac, recovery->error) != 0)
		dataplane_say(LOG_WARNING, "%s", recovery->error);
	recovery->ports_changed |= strcmp(port->kernel_interface, opened->kernel_interface) != 0;
	*port = *opened;
	next_hops_port(dataplane->next_hops, port->index, port->kernel_interface);
	if (port->packet_ring[0].receive && dataplane->host && host_filter(dataplane->host) != 0) {
		dataplane_say(
			LOG_ERR, "port %s: its sockets did not take their filter", port->name);
		return false;
	}
	if (!bring_in(dataplane, port))
		return false;
	ports_follow(dataplane, port, 0);
	buffers_warn(dataplane, port);
	grant(dataplane, port);
	recovery->told[port->index] = 0;
	dataplane_say(LOG_NOTICE, "port %s is open again", port->name);
	if (port->warning[0])
		dataplane_say(LOG_WARNING, "port %s: %s", port->name, port->warning);
	return true;
}

// ---- troubles ----

// Returns true if a port's trouble differs from the one that was logged last.
static bool is_new(struct dataplane *dataplane, const struct port *port, int trouble)
{
	const int before = dataplane->recovery.told[port->index];
	dataplane->recovery.told[port->index] = trouble;
	return trouble != before;
}

static void ask_for_restart(struct dataplane *dataplane, const struct port *port,
	struct life_wish wish, const struct fallback_reasons *reasons, const char *cause)
{
	char obstacle[PORT_ERROR_SIZE];
	const int result = self_restart_ask(dataplane, port, wish, reasons, cause, obstacle);
	if (result != 0 && result != -EAGAIN && is_new(dataplane, port, result))
		dataplane_say(LOG_WARNING,
			"%s. %s, because the dataplane cannot restart for that: %s", cause,
			port->away ? "Serving without this port" : "The port stays as it is",
			obstacle);
}

// Returns true if the port must fall back.
static bool judge(struct dataplane *dataplane, const struct port *port, const char *failure)
{
	struct fallback_reasons reasons = dataplane->fallback->reasons;
	char cause[PORT_ERROR_SIZE];
	snprintf(cause, sizeof(cause), "%s", failure ? failure : "");
	if (!ports_must_fall_back(dataplane, port, failure != nullptr, &reasons, cause))
		return false;
	ask_for_restart(
		dataplane, port, (struct life_wish){.need = LIFE_NEEDS_FALLBACK}, &reasons, cause);
	return true;
}

void recovery_judge(struct dataplane *dataplane, const struct port *port)
{
	if (!port->away)
		judge(dataplane, port, nullptr);
}

void recovery_report(
	struct dataplane *dataplane, struct port *port, struct port_fault fault, uint64_t now_ms)
{
	if (!life_report(&dataplane->recovery.lives.ports[port->index], fault.degree, now_ms))
		return;
	dataplane_say(fault.degree == LIFE_STALLED ? LOG_ERR : LOG_WARNING, "port %s: %s",
		port->name, fault.text);
	if (fault.degree == LIFE_STALLED && port->stalls < UINT16_MAX)
		port->stalls++;
}

static void follow_failure(struct dataplane *dataplane, const struct port *port)
{
	struct recovery *recovery = &dataplane->recovery;
	const struct life *life = &recovery->lives.ports[port->index];
	if (recovery->result == -ENOBUFS)
		ask_for_restart(dataplane, port, recovery->wish, &dataplane->fallback->reasons,
			recovery->error);
	else if (life->refusals >= LIFE_REFUSALS_MAX &&
		 judge(dataplane, &recovery->port, recovery->error))
		return;
	else if (life->failures >= LIFE_QUICK_ATTEMPTS &&
		 !(port->kind->is_missing && port->kind->is_missing(port)) &&
		 is_new(dataplane, port, -EIO))
		dataplane_say(LOG_WARNING, "%s. %s", recovery->error,
			life->on_interface ? "Serving without this port"
					   : "Trying again each second");
}

// ---- attempts ----

// A NIC that was never open gets the plan of another port, because uplinks are mostly alike.
static void borrow_plan(const struct dataplane *dataplane, struct port *port)
{
	for (unsigned p = 0; !port->driver[0] && p < dataplane->port_count; p++)
		if (port->ways.plan.class_bits == 0)
			port->ways.plan = dataplane->ports[p].ways.plan;
}

static void begin_attempt(struct dataplane *dataplane, struct port *port, bool opens)
{
	struct recovery *recovery = &dataplane->recovery;
	const unsigned workers = dataplane->config->dataplane.workers;
	recovery->port = *port;
	recovery->opens = opens;
	recovery->most_queues = queues_most(dataplane, port);
	recovery->done = false;
	if (opens) {
		port_reset(&recovery->port, workers);
		borrow_plan(dataplane, &recovery->port);
	}
	if (pthread_create(&recovery->thread, nullptr, attempt, dataplane) != 0) {
		life_end(&recovery->lives, LIFE_FAILED, !opens, dataplane_now_ms());
		return;
	}
	// The device and its rules are the thread's now. The queues keep their owners.
	const uint16_t queues = port->queues;
	port_reset(port, workers);
	port->queues = queues;
}

static bool end_attempt(struct dataplane *dataplane, uint64_t now_ms)
{
	struct recovery *recovery = &dataplane->recovery;
	struct port *port = &dataplane->ports[recovery->lives.current];
	enum life_outcome outcome = LIFE_DONE;
	pthread_join(recovery->thread, nullptr);
	if (recovery->result == -ENOBUFS)
		outcome = LIFE_UNFIT;
	else if (recovery->result == -EBUSY && port->kind->on_interface)
		outcome = LIFE_BLOCKED;
	else if (recovery->result != 0 && port->has_kernel &&
		 interface_has_carrier(port->kernel_interface))
		outcome = LIFE_REFUSED;
	else if (recovery->result != 0)
		outcome = LIFE_FAILED;
	life_end(&recovery->lives, outcome, recovery->held, now_ms);
	port->hold = recovery->port.hold;
	if (recovery->opens && outcome == LIFE_DONE)
		return take_back(dataplane, port);
	if (recovery->opens)
		follow_failure(dataplane, port);
	else if (recovery->held && is_new(dataplane, port, -ETXTBSY))
		dataplane_say(LOG_WARNING,
			"port %s: the kernel still has its packet buffers. Serving without this "
			"port until it returns them",
			port->name);
	return true;
}

// Returns true if a closed port may be opened.
static bool check(struct dataplane *dataplane, const struct port *port)
{
	char error[PORT_ERROR_SIZE];
	const int result = port_check(port->config, error);
	if (result == -ERESTART) {
		ask_for_restart(dataplane, port, (struct life_wish){.need = LIFE_NEEDS_KIND},
			&dataplane->fallback->reasons, error);
	} else if (port_may_come(result)) {
		// The interface that returns is another one, so it gets a restart of its own.
		dataplane->self_restart.note.restarts.tried[port->index] = (struct life_wish){};
		dataplane->recovery.told[port->index] = 0;
	} else if (result != 0 && is_new(dataplane, port, result)) {
		dataplane_say(LOG_WARNING, "%s. Serving without this port", error);
	}
	return result == 0;
}

void recovery_begin(struct dataplane *dataplane)
{
	struct lives *lives = &dataplane->recovery.lives;
	lives->count = dataplane->port_count;
	for (unsigned p = 0; p < lives->count; p++) {
		const struct port *port = &dataplane->ports[p];
		// A port that has failed may have left buffers with its driver.
		lives->ports[p].state = port->away ? LIFE_CLOSING : LIFE_SERVING;
		lives->ports[p].on_interface = port->kind->on_interface;
		if (!port->away)
			grant(dataplane, port);
	}
}

bool recovery_tick(struct dataplane *dataplane, uint64_t now_ms)
{
	struct lives *lives = &dataplane->recovery.lives;
	bool runs = !(lives->busy && dataplane->recovery.done) || end_attempt(dataplane, now_ms);
	while (runs && !dataplane->self_restart.is_due) {
		const struct life_step step = life_next(lives, now_ms);
		struct port *port = &dataplane->ports[step.port];
		switch (step.action) {
		case LIFE_REST:
			return true;
		case LIFE_WITHDRAW:
			runs = withdraw(dataplane, port);
			break;
		case LIFE_CLOSE:
			begin_attempt(dataplane, port, false);
			break;
		case LIFE_CHECK:
			if (life_checked(lives, check(dataplane, port), now_ms))
				begin_attempt(dataplane, port, true);
			break;
		}
	}
	return runs;
}

bool recovery_end(struct recovery *recovery)
{
	struct timespec end;
	if (!recovery->lives.busy)
		return true;
	clock_gettime(CLOCK_REALTIME, &end);
	end.tv_sec++;
	if (pthread_timedjoin_np(recovery->thread, nullptr, &end) != 0)
		return false;
	recovery->lives.busy = false;
	port_close(&recovery->port);
	return true;
}
