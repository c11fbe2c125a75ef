// SPDX-License-Identifier: BSD-3-Clause
// See recovery.h.

#include "dataplane/server/ports/recovery.h"

#include "dataplane/port/interface.h"
#include "dataplane/port/port_error.h"
#include "dataplane/port/kinds/on_interface.h"
#include "dataplane/port/kinds/pci.h"
#include "dataplane/port/scrub.h"
#include "dataplane/server/dataplane.h"
#include "dataplane/server/host/exception.h"
#include "dataplane/server/host/host.h"
#include "dataplane/server/larger_buffers.h"
#include "dataplane/server/late_nics.h"
#include "dataplane/server/port_fallback.h"
#include "dataplane/server/ports/ports.h"
#include "dataplane/server/ports/queues.h"
#include "dataplane/server/reopen.h"
#include "dataplane/server/say.h"
#include "dataplane/server/tap_settings.h"
#include "dataplane/table/circuits.h"
#include "dataplane/table/mappings.h"
#include "dataplane/table/next_hops.h"

#include <rte_common.h>
#include <rte_ethdev.h>

#include <errno.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum {
	LACKS_BUFFERS = 1,
	QUICK_ATTEMPTS = 10,
	QUICK_PAUSE_MS = 100,
	// Exceeds WATCH_INTERVAL_MS, so that the checks which reopen all ports get their turn.
	SLOW_PAUSE_MS = 1100,
	HOLD_STEPS = 9, // the pause for an interface that refuses doubles up to 9 minutes
	FALLBACK_LOOK_MS = 500,
};

// ---- the thread ----

// Of the dataplane, the thread uses only its attempt, the buffers, and what never changes. Its copy
// of a port shares the steering program with the original, and never closes that.

static void shut(struct dataplane *dataplane, struct port *port)
{
	struct xdp_hold *hold = &dataplane->recovery.holds[port->index];
	const bool made = port->made;
	if (made)
		*hold = xdp_hold_of(port);
	port_put_away(port);
	if (made && rte_eth_dev_is_valid_port(port->id))
		return; // its driver has refused, and still has its buffers
	if (xdp_hold_wait(hold))
		buffers_release(&dataplane->buffers, port);
}

// Replaces a closed port by an open one. Returns 0, LACKS_BUFFERS, or a negative errno and a
// message.
static int open_again(
	struct dataplane *dataplane, struct port *port, char error[static PORT_ERROR_SIZE])
{
	struct recovery *recovery = &dataplane->recovery;
	const unsigned workers = dataplane->config->dataplane.workers;
	struct port before = *port;
	*port = ports_blank(dataplane);
	port_inherit(port, &before);
	int result = port_make(port, before.config, before.index, workers, error);
	if (result)
		return result;
	port->pooled_queues = before.pooled_queues;
	port->deep_rings = before.deep_rings;
	memcpy(port->queue_owner, before.queue_owner, sizeof(port->queue_owner));
	if (port->config->type == CONFIG_PORT_PCI) {
		port->queues = (uint16_t)RTE_MIN(port->queues, port->pooled_queues);
		if (before.mtu <= port->mtu_max)
			port->mtu = before.mtu;
	}
	if (port->queues > recovery->most_queues)
		return port_fail(error, port, -ENOSPC,
			"the workers cannot serve %u further queues; configure more workers or "
			"fewer queues",
			port->queues);
	if (port->queues >= workers && port->config->type != CONFIG_PORT_AF_PACKET)
		steering_copy_plan(&port->ways, &before.ways);
	recovery->shapes[port->index].mtu = port->mtu;
	if (recovery->may_grow)
		larger_buffers_make(&dataplane->buffers, dataplane->config, recovery->shapes);
	result = buffers_provide(&dataplane->buffers, port, recovery->may_add_pools);
	return result ? LACKS_BUFFERS : port_start(port, NULL, error);
}

static void *attempt(void *argument)
{
	struct dataplane *dataplane = argument;
	struct recovery *recovery = &dataplane->recovery;
	scrub_lend_begin(recovery->port.index, NULL, 0);
	recovery->result =
		recovery->closes ? 0 : open_again(dataplane, &recovery->port, recovery->error);
	if (recovery->closes || recovery->result != 0)
		shut(dataplane, &recovery->port);
	recovery->done = true;
	doorbell_ring(&dataplane->doorbell);
	return NULL;
}

// ---- the workers ----

static void pause_workers(struct dataplane *dataplane)
{
	dataplane_stop(dataplane);
	queues_recall(dataplane);
}

// Tells the paused workers what has become of `port`, and lets them go on.
static bool resume(struct dataplane *dataplane, const struct port *port)
{
	char error[DATAPLANE_ERROR_SIZE];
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

// Returns why a port has to be opened again, or NULL. With `look`, it also asks the NIC.
static const char *find_fault(struct port *port, bool look)
{
	static const char *const faults[] = {
		[NIC_STALL_SENDS_NOTHING] = "the NIC sends nothing although its link is up",
		[NIC_STALL_NO_FIRMWARE] = "the NIC's firmware does not answer",
		[NIC_STALL_QUEUE_HANGS] = "a transmit queue of the NIC hangs",
		[NIC_STALL_RECEIVE_HANGS] = "a receive queue of the NIC hangs",
	};
	const enum port_health health = port_pci_health(port);
	if (health == PORT_RESET)
		return "the NIC was reset";
	return look && health == PORT_HEALTHY && port->config->type == CONFIG_PORT_PCI
		       ? faults[nic_stall_look(&port->nic_stall, port->id, port->driver)]
		       : NULL;
}

bool recovery_send_away(struct dataplane *dataplane, struct port *port)
{
	pause_workers(dataplane);
	port->away = true;
	dataplane->recovery.absences[port->index] = (struct recovery_absence){0};
	const bool runs = resume(dataplane, port);
	if (!port->has_kernel)
		exception_follow_link(dataplane, port);
	steering_audit_end(&port->ways.audit);
	return runs;
}

bool recovery_send_away_soon(struct dataplane *dataplane, struct port *port)
{
	if (!dataplane->recovery.busy)
		return recovery_send_away(dataplane, port);
	dataplane->recovery.absences[port->index].postponed = true;
	return true;
}

static enum recovery_need send_away(
	struct dataplane *dataplane, struct port *port, const char *fault)
{
	dataplane_say(LOG_WARNING, "port %s: %s; opening it again", port->name, fault);
	return recovery_send_away(dataplane, port) ? RECOVERY_FINE : RECOVERY_FAILED;
}

// Steers a port that has returned, and gives it to the workers. A driver may take long to set a
// table, so the workers run meanwhile.
static bool bring_in(struct dataplane *dataplane, struct port *port)
{
	static struct steering_homes homes[2];
	const struct steering_relay relay = ports_steering(dataplane);
	memcpy(homes, dataplane->homes, sizeof(homes));
	if (port->card && !homes[0].known && !homes[1].known)
		steering_plan(&relay);
	steering_apply_rss(&relay, port->index);
	pause_workers(dataplane);
	struct rte_mempool *unused = larger_buffers_take_unused(dataplane);
	const bool runs = resume(dataplane, port);
	rte_mempool_free(unused);
	if (!runs)
		return false;
	steering_range_changed(&relay);
	dataplane->recovery.ports_changed |= memcmp(homes, dataplane->homes, sizeof(homes)) != 0;
	return true;
}

// Gives the workers the larger buffers that the attempt for `port` has made.
static bool switch_buffers(struct dataplane *dataplane, const struct port *port)
{
	pause_workers(dataplane);
	larger_buffers_switch(&dataplane->buffers);
	if (!resume(dataplane, port))
		return false;
	larger_buffers_wipe_former(&dataplane->buffers);
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		struct port *other = &dataplane->ports[p];
		buffers_warn(dataplane, other);
		if (!other->away)
			dataplane_say(LOG_WARNING, "port %s: %s", other->name, other->warning);
	}
	return true;
}

static enum recovery_need take_back(struct dataplane *dataplane, struct port *port)
{
	struct recovery *recovery = &dataplane->recovery;
	port_inherit(&recovery->port, port);
	if (exception_renew_mac(&recovery->port, port->mac, recovery->error) != 0)
		dataplane_say(LOG_WARNING, "%s", recovery->error);
	recovery->ports_changed |=
		strcmp(port->kernel_interface, recovery->port.kernel_interface) != 0;
	*port = recovery->port;
	next_hops_port(dataplane->next_hops, port->index, port->kernel_interface);
	if (port->config->type == CONFIG_PORT_AF_PACKET && dataplane->host &&
		host_filter(dataplane->host) != 0) {
		dataplane_say(
			LOG_ERR, "port %s: its sockets did not take their filter", port->name);
		return RECOVERY_FAILED;
	}
	if (!bring_in(dataplane, port))
		return RECOVERY_FAILED;
	tap_settings_follow_filters(dataplane);
	buffers_warn(dataplane, port);
	recovery->absences[port->index] = (struct recovery_absence){0};
	dataplane_say(LOG_NOTICE, "port %s is open again", port->name);
	if (port->warning[0])
		dataplane_say(LOG_WARNING, "port %s: %s", port->name, port->warning);
	return RECOVERY_FINE;
}

// ---- a port that changes its kind ----

// Gives a closed port the names and the defaults of its new configuration.
static void reshape(struct dataplane *dataplane, struct port *port)
{
	char error[PORT_ERROR_SIZE];
	port->inherits = true;
	// If the interface has changed meanwhile, the next attempt tells.
	(void)port_make(
		port, port->config, port->index, dataplane->config->dataplane.workers, error);
	if (port_sits_on_interface(port->config)) {
		port->pooled_queues = 0; // the share of a pci port does not suit AF_XDP
		port->deep_rings = false;
	}
	dataplane->recovery.absences[port->index] = (struct recovery_absence){0};
}

static bool take_late(
	struct dataplane *dataplane, struct port *port, const struct config_port *late)
{
	int queues[WORKERS_MAX];
	late_nics_take(dataplane, port, late);
	pause_workers(dataplane);
	exception_close(dataplane, port, queues);
	port->has_kernel = true;
	const bool runs = resume(dataplane, port);
	for (unsigned w = 0; w < dataplane->worker_count; w++)
		close(queues[w]);
	reshape(dataplane, port);
	next_hops_port(dataplane->next_hops, port->index, port->kernel_interface);
	dataplane->recovery.ports_changed = true;
	return runs;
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

// Tells if a port may ask for new buffers for all ports.
static bool may_reopen_all(const struct dataplane *dataplane, const struct port *port)
{
	return reopen_is_possible(dataplane->config) && !port->left_out;
}

static bool another_serves(const struct dataplane *dataplane, const struct port *port)
{
	for (unsigned p = 0; p < dataplane->port_count; p++)
		if (p != port->index && !dataplane->ports[p].away)
			return true;
	return false;
}

static bool has_clients(const struct dataplane *dataplane)
{
	struct api_circuits circuits = {0};
	if (dataplane->circuit.table)
		circuits_count(dataplane->circuit.table, &circuits);
	uint64_t count = (uint64_t)dataplane->leases->used + dataplane->handles->used +
			 circuits.live[0] + circuits.live[1];
	for (unsigned w = 0; w < dataplane->worker_count; w++) {
		struct mappings_usage usage;
		mappings_usage(dataplane->workers[w]->mappings, &usage);
		count += usage.allocations;
	}
	return count > 0;
}

bool recovery_spares_others(const struct dataplane *dataplane, const struct port *port)
{
	return another_serves(dataplane, port) && has_clients(dataplane);
}

static void begin_attempt(struct dataplane *dataplane, struct port *port)
{
	struct recovery *recovery = &dataplane->recovery;
	recovery->port = *port;
	recovery->closes = port->made || recovery->holds[port->index].queues;
	// New buffers for all ports are faster than added pools, but they would interrupt calls.
	recovery->may_add_pools =
		another_serves(dataplane, port) || !may_reopen_all(dataplane, port);
	recovery->may_grow =
		reopen_is_possible(dataplane->config) && recovery_spares_others(dataplane, port);
	for (unsigned p = 0; p < dataplane->port_count; p++)
		recovery->shapes[p] = ports_shape(&dataplane->ports[p]);
	recovery->most_queues = queues_most(dataplane, port);
	recovery->done = false;
	borrow_plan(dataplane, &recovery->port);
	recovery->busy = pthread_create(&recovery->thread, NULL, attempt, dataplane) == 0;
	if (!recovery->busy)
		return;
	// The device and its rules are the thread's now.
	port->made = port->started = false;
	port->device[0] = '\0';
	memset(port->ways.flows, 0, sizeof(port->ways.flows));
	memset(&port->ways.ntuple, 0, sizeof(port->ways.ntuple));
	memset(&port->ways.isolated, 0, sizeof(port->ways.isolated));
	port_put_away(port);
}

static void note_failure(struct recovery *recovery, const struct port *port, uint64_t now_ms)
{
	struct recovery_absence *absence = &recovery->absences[port->index];
	const bool on_interface = port_sits_on_interface(port->config);
	if (port->config->bifurcated && interface_has_carrier(port->config->kernel))
		absence->refusals++;
	else
		absence->refusals = 0;
	if (++absence->failures < QUICK_ATTEMPTS && recovery->result != LACKS_BUFFERS) {
		absence->next_ms = now_ms + QUICK_PAUSE_MS;
		return;
	}
	absence->failures = RTE_MAX(absence->failures, (unsigned)QUICK_ATTEMPTS);
	absence->next_ms = now_ms + SLOW_PAUSE_MS;
	// Each attempt on an interface may reset its NIC, which also carries the kernel's traffic.
	const unsigned steps = RTE_MIN(absence->failures - QUICK_ATTEMPTS, (unsigned)HOLD_STEPS);
	absence->hold_ms = now_ms + ((uint64_t)SLOW_PAUSE_MS << steps);
	if (absence->told || (!on_interface && port_pci_is_missing(port)))
		return;
	dataplane_say(LOG_WARNING, "%s. %s", recovery->error,
		on_interface ? "Serving without this port" : "Trying again each second");
	absence->told = true;
}

// The port's next attempts only wait for the kernel, until that has let go.
static void note_hold(struct recovery *recovery, const struct port *port, uint64_t now_ms)
{
	struct recovery_absence *absence = &recovery->absences[port->index];
	absence->next_ms = now_ms + SLOW_PAUSE_MS;
	if (!absence->told_hold)
		dataplane_say(LOG_WARNING,
			"port %s: the kernel still has its packet buffers. Serving without this "
			"port until it returns them",
			port->name);
	absence->told_hold = true;
}

static enum recovery_need end_attempt(struct dataplane *dataplane, uint64_t now_ms)
{
	struct recovery *recovery = &dataplane->recovery;
	struct port *port = &dataplane->ports[recovery->last];
	pthread_join(recovery->thread, NULL);
	recovery->busy = false;
	if (recovery->closes) {
		recovery->absences[port->index].next_ms = 0;
		if (recovery->holds[port->index].queues)
			note_hold(recovery, port, now_ms);
		return RECOVERY_FINE;
	}
	if (dataplane->buffers.larger_room && !switch_buffers(dataplane, port))
		return RECOVERY_FAILED;
	if (recovery->result == 0)
		return take_back(dataplane, port);
	if (recovery->result == LACKS_BUFFERS &&
		buffers_would_fit(
			dataplane, &recovery->port, recovery->may_add_pools, recovery->error) &&
		may_reopen_all(dataplane, port)) {
		recovery->absences[port->index].next_ms = now_ms + SLOW_PAUSE_MS;
		return RECOVERY_NEEDS_BUFFERS;
	}
	note_failure(recovery, port, now_ms);
	return RECOVERY_FINE;
}

// An interface that has refused its port gets new attempts after it was down, missing or unfit.
static bool interface_is_due(struct recovery_absence *absence, struct port *port, uint64_t now_ms)
{
	char error[PORT_ERROR_SIZE];
	const int result = port_check(port->config, error);
	if (result == 0)
		return now_ms >= absence->hold_ms;
	if (!port_may_come(result) && result != absence->obstacle)
		dataplane_say(LOG_WARNING, "%s. Serving without this port", error);
	*absence = (struct recovery_absence){.next_ms = absence->next_ms, .obstacle = result};
	port->left_out = false;
	return false;
}

// Does the next step for a port that is away. Returns false in the case of RECOVERY_FAILED.
static bool give_turn(struct dataplane *dataplane, struct port *port, uint64_t now_ms)
{
	struct recovery_absence *absence = &dataplane->recovery.absences[port->index];
	struct config_port late;
	dataplane->recovery.last = port->index;
	absence->next_ms = now_ms + SLOW_PAUSE_MS;
	if (!port->made && late_nics_has_come(port))
		return !late_nics_is_ready(dataplane, port, &late) ||
		       take_late(dataplane, port, &late);
	if (!port->made && port_fallback_apply(dataplane, port->index))
		reshape(dataplane, port);
	else if (port->made || dataplane->recovery.holds[port->index].queues ||
		 !port_sits_on_interface(port->config) || interface_is_due(absence, port, now_ms))
		begin_attempt(dataplane, port);
	return true;
}

static bool send_fallbacks_away(struct dataplane *dataplane)
{
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		struct port *port = &dataplane->ports[p];
		if (port_fallback_judge(dataplane, port) && !port->away &&
			!recovery_send_away(dataplane, port))
			return false;
	}
	return true;
}

static bool send_postponed_away(struct dataplane *dataplane)
{
	for (unsigned p = 0; p < dataplane->port_count; p++)
		if (dataplane->recovery.absences[p].postponed && !dataplane->ports[p].away &&
			!recovery_send_away(dataplane, &dataplane->ports[p]))
			return false;
	return true;
}

// Returns the port whose turn it is, or NULL. A port on an interface needs several short turns, and
// a driver that blocks must not come between them.
static struct port *find_next(struct dataplane *dataplane, unsigned first, uint64_t now_ms)
{
	struct port *found = NULL;
	for (unsigned i = 0; i < dataplane->port_count; i++) {
		struct port *port = &dataplane->ports[(first + i) % dataplane->port_count];
		const struct recovery_absence *absence = &dataplane->recovery.absences[port->index];
		if (!port->away || now_ms < absence->next_ms)
			continue;
		if (absence->failures == 0 && (port_sits_on_interface(port->config) ||
						      dataplane->fallback_reasons[port->index]))
			return port;
		found = found ? found : port;
	}
	return found;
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
	if (recovery->busy && !recovery->done)
		return RECOVERY_FINE;
	const enum recovery_need need =
		recovery->busy ? end_attempt(dataplane, now_ms) : RECOVERY_FINE;
	if (need != RECOVERY_FINE)
		return need;
	if (!send_postponed_away(dataplane))
		return RECOVERY_FAILED;
	if (now_ms >= recovery->fallback_ms) {
		recovery->fallback_ms = now_ms + FALLBACK_LOOK_MS;
		if (!send_fallbacks_away(dataplane))
			return RECOVERY_FAILED;
	}
	const unsigned first = recovery->last + 1;
	for (struct port *port; !recovery->busy && (port = find_next(dataplane, first, now_ms));)
		if (!give_turn(dataplane, port, now_ms))
			return RECOVERY_FAILED;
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
	port_put_away(&recovery->port);
	return true;
}
