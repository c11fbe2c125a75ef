// SPDX-License-Identifier: BSD-3-Clause
// See ports.h.

#include "dataplane/server/ports/ports.h"

#include "dataplane/port/kind.h"
#include "dataplane/port/lasting.h"
#include "dataplane/port/nic_queues.h"
#include "dataplane/port/port_error.h"
#include "dataplane/port/scrub.h"
#include "dataplane/server/host/sharing.h"
#include "dataplane/server/pool.h"
#include "dataplane/server/ports/queues.h"
#include "dataplane/server/privileges.h"
#include "dataplane/server/progress.h"
#include "dataplane/server/say.h"
#include "dataplane/steering/steering.h"
#include "dataplane/table/next_hops.h"
#include "dataplane/worker/handoff.h"
#include "lib/host/interface.h"
#include "lib/host/nic_interrupts.h"
#include "lib/sandbox/sandbox.h"

#include <rte_ethdev.h>
#include <rte_lcore.h>

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

enum { HELD_BUFFERS = 1024 }; // packets that wait for a neighbour, per worker

static_assert(FOOTPRINT_WORKER == MACHINE_PUNT_RING + MACHINE_KERNEL_RING + MACHINE_FROM_MAIN_RING +
					  HELD_BUFFERS + 2 * BURST_MAX &&
		      FOOTPRINT_HANDOFF == HANDOFF_RING / 4 && FOOTPRINT_CACHE == 2 * POOL_CACHE,
	"the pool has the buffers that workers hold");

static void tell(const char *doing, const struct port *port)
{
	char step[96];
	snprintf(step, sizeof(step), "%s %.60s", doing, port->config->target);
	progress_step(step);
}

void ports_init(struct dataplane *dataplane)
{
	const struct config *config = dataplane->config;
	dataplane->port_count = config->dataplane.port_count;
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		struct port *port = &dataplane->ports[p];
		port_init(port, &config->dataplane.ports[p], p, config->dataplane.workers);
		port->sleeps = config->dataplane.idle == CONFIG_IDLE_SLEEP;
		port->may_lock = sandbox_has_capability(CAP_IPC_LOCK);
		port->without_program = privileges_without_programs();
		const char *tap = dataplane->self_restart.note.taps[p];
		if (tap[0] && !port->has_kernel)
			snprintf(port->kernel_interface, sizeof(port->kernel_interface), "%.15s",
				tap);
	}
}

// Returns `result`, or 0 if the relay starts without a port that has failed. That is a port whose
// NIC is missing or whose host is down, or one that the previous dataplane had. Any other failure
// is for the operator.
static int go_on_without(const struct dataplane *dataplane, struct port *port, int result,
	char error[static DATAPLANE_ERROR_SIZE])
{
	unsigned others = dataplane->port_count - 1;
	for (unsigned p = 0; p < dataplane->port_count; p++)
		others -= dataplane->ports[p].away;
	if (result == 0 || others == 0 || !port->kind->is_missing)
		return result;
	const bool is_missing = port->kind->is_missing(port);
	const bool had_tap = !port->has_kernel && lasting_inherited() &&
			     interface_index(port->kernel_interface) > 0;
	const bool resumes = dataplane->resumes && port->kind->on_interface && !port->refused;
	if (!is_missing && !had_tap && !resumes && result != -EHOSTDOWN)
		return result;
	if (is_missing && port->kind->on_bus)
		port_fail(
			error, port, result, "this machine has no such PCI device (\"lspci -D\")");
	dataplane_say(LOG_WARNING, "%s. Serving without this port%s", error,
		is_missing || !resumes ? " until its NIC is there" : "");
	error[0] = '\0';
	port_close(port);
	port->away = true;
	return 0;
}

struct steering_relay ports_steering(struct dataplane *dataplane)
{
	struct steering_relay out = {
		.config = dataplane->config,
		.addresses = &publish_current(dataplane)->addresses,
		.relay_ports = dataplane->relay_ports,
		.homes = dataplane->homes,
		.workers = dataplane->config->dataplane.workers,
		.port_count = dataplane->port_count,
	};
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		struct port *port = &dataplane->ports[p];
		out.ports[p] = (struct steering_port){
			.id = port->id,
			.queues = port->queues,
			.made = port->made && !port->away,
			.started = port->started && !port->away,
			.queue_owner = port->queue_owner,
			.means = port->kind->steering,
			.interface = port->config->target,
			.ways = &port->ways,
		};
	}
	return out;
}

bool ports_must_fall_back(const struct dataplane *dataplane, const struct port *port,
	bool has_failed, struct fallback_reasons *reasons, char text[static PORT_ERROR_SIZE])
{
	const bool shares =
		port->kind->on_bus && sharing_wanted(dataplane->config) >= STEER_UNALLOCATED_NAT;
	return fallback_judge(port, has_failed, shares, reasons, text);
}

// Gives a port with a TAP the MTU of that TAP, or the one for which the dataplane has restarted.
static void choose_mtu(struct dataplane *dataplane, struct port *port)
{
	struct life_wish *tried = &dataplane->self_restart.note.restarts.tried[port->index];
	struct footprint_port shapes[PORTS_MAX];
	struct interface_facts tap = {.mtu = tried->mtu};
	char reason[PORT_ERROR_SIZE];
	if (port->has_kernel || !port->kind->check_mtu)
		return;
	if (interface_index(port->kernel_interface) > 0)
		interface_link_facts(port->kernel_interface, &tap);
	const uint16_t mtu = (uint16_t)RTE_MIN(tap.mtu, (uint32_t)UINT16_MAX);
	for (unsigned p = 0; p < dataplane->port_count; p++)
		shapes[p] = buffers_shape(&dataplane->ports[p]);
	shapes[port->index].mtu = mtu;
	if (mtu <= port->mtu || port->kind->check_mtu(port, mtu, reason) != 0 ||
		buffers_judge(dataplane->config, shapes, true, reason) != 0)
		return;
	port->mtu = mtu;
	*tried = (struct life_wish){LIFE_NEEDS_BUFFERS, mtu, 0};
}

// Undoes that, because the buffers did not fit. Returns false if no port had a higher MTU.
static bool give_up_mtus(struct dataplane *dataplane)
{
	bool any = false;
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		struct port *port = &dataplane->ports[p];
		if (port->has_kernel || port->mtu == RTE_ETHER_MTU)
			continue;
		port->mtu = RTE_ETHER_MTU;
		port->mtu_fault = API_TAP_MTU_MEMORY;
		any = true;
	}
	return any;
}

int ports_make(struct dataplane *dataplane, char error[static DATAPLANE_ERROR_SIZE])
{
	const struct steer_config steer = dataplane_steering(dataplane);
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		struct port *port = &dataplane->ports[p];
		tell("making the port of", port);
		int result = port_prepare(port, &steer, error);
		if (result == 0)
			result = go_on_without(dataplane, port, port_make(port, error), error);
		if (result)
			return result;
		// Its TAP has no carrier until the NIC tells its address. This one is the same at
		// each start, so it is not taken for the operator's.
		const uint8_t unknown[6] = {2, 0xb1, 0, 0, 0, (uint8_t)p};
		if (port->away)
			memcpy(port->mac, unknown, sizeof(unknown));
		if (port->away && port->kind->on_interface) { // buffers_make adds more if that fits
			port->queues = 1;
			port->mtu = RTE_ETHER_MTU;
		}
		port->pooled_queues = port->queues;
	}
	const struct steering_relay relay = ports_steering(dataplane);
	steering_plan(&relay);
	for (unsigned p = 0; p < dataplane->port_count; p++)
		choose_mtu(dataplane, &dataplane->ports[p]);
	int result = buffers_make(dataplane, error);
	if (result && give_up_mtus(dataplane)) {
		error[0] = '\0';
		result = buffers_make(dataplane, error);
	}
	return result;
}

static void equip(const struct dataplane *dataplane, struct worker *worker)
{
	worker->pool = dataplane->buffers.pools[dataplane->buffers.pool_of[worker->id]];
	worker->machine->scrubs = scrub_is_attached(worker->pool);
	worker->machine->several_pools = dataplane->buffers.count > 1;
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		worker->port_has_kernel[p] = dataplane->ports[p].has_kernel;
		worker->port_checksums_whole[p] = dataplane->ports[p].checksums_whole;
	}
}

void ports_equip(const struct dataplane *dataplane)
{
	for (unsigned w = 0; w < dataplane->worker_count; w++)
		equip(dataplane, dataplane->workers[w]);
	// The interface's MTU may exceed what the port holds. The AF_XDP driver would copy such a
	// packet beyond a buffer's end.
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		const struct port *port = &dataplane->ports[p];
		if (!port->away && port->kind->on_interface)
			next_hops_port_limit(dataplane->next_hops, port->index, port->mtu_limit);
	}
}

int ports_start(struct dataplane *dataplane, char error[static DATAPLANE_ERROR_SIZE])
{
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		struct port *port = &dataplane->ports[p];
		tell("opening the port of", port);
		scrub_lend_begin(p, nullptr, 0);
		int result = port->away ? 0 : port_start(port, error);
		scrub_lend_end();
		result = go_on_without(dataplane, port, result, error);
		if (result == 0)
			result = next_hops_port(
				dataplane->next_hops, port->index, port->kernel_interface);
		if (result)
			return result;
	}
	ports_equip(dataplane);
	queues_deal(dataplane);
	const int result = queues_arrange(dataplane);
	if (result == -ENOSPC)
		snprintf(error, DATAPLANE_ERROR_SIZE,
			"a worker has more than %d queues to serve; configure more workers or "
			"fewer queues",
			MACHINE_QUEUES_MAX);
	if (result)
		return result;
	const struct steering_relay relay = ports_steering(dataplane);
	steering_apply(&relay);
	ports_keep_nics(dataplane);
	return 0;
}

void ports_follow(struct dataplane *dataplane, struct port *port, unsigned looks)
{
	char notice[PORT_ERROR_SIZE] = "";
	if (!port_is_healthy(port) || !port->kind->follow)
		return;
	if (port->kind->follow(port, looks, notice)) {
		const struct steering_relay relay = ports_steering(dataplane);
		steering_update_isolated(&relay, port->index);
	}
	if (notice[0])
		dataplane_say(LOG_WARNING, "port %s: %s", port->name, notice);
}

// ---- the NICs of af_xdp ports ----

static void keep_table(struct port *port)
{
	const uint8_t *way = port->ways.way;
	const int result = nic_queues_keep(port->kernel_interface, port->queues,
		way[0] == API_STEERING_RSS || way[1] == API_STEERING_RSS);
	if (result > 0)
		dataplane_say(LOG_NOTICE,
			"port %s: the NIC's RSS table was changed, and led to queues that the "
			"relay does not serve; it is corrected. To use more queues, set queues=",
			port->name);
	if (result < 0 && !port->warning[0]) {
		snprintf(port->warning, sizeof(port->warning),
			"the NIC's RSS table leads to queues that the relay does not serve, so "
			"packets take the slow path; restart relay-dataplane");
		dataplane_say(LOG_WARNING, "port %s: %s", port->name, port->warning);
	}
}

static void keep_interrupts(const struct dataplane *dataplane, const struct port *port)
{
	unsigned cpus[PORT_QUEUES_MAX];
	cpu_set_t busy = rte_lcore_cpuset(rte_get_main_lcore());
	for (unsigned w = 0; w < dataplane->worker_count; w++)
		CPU_SET(dataplane->workers[w]->core, &busy);
	for (uint16_t q = 0; q < port->queues; q++)
		cpus[q] = nic_interrupts_cpu(dataplane->workers[port->queue_owner[q]]->core, &busy);
	const int result = nic_queues_keep_interrupts(port->kernel_interface, cpus, port->queues);
	if (result > 0)
		dataplane_say(LOG_NOTICE,
			"port %s: the NIC's interrupts were moved, and are back on the workers' "
			"cores. If irqbalance runs, stop it, or ban these interrupts in it",
			port->name);
	if (result < 0)
		dataplane_say(LOG_NOTICE,
			"port %s: cannot move the NIC's interrupts to the workers' cores: %s. For "
			"full speed, set /proc/irq/*/smp_affinity on the host",
			port->name, strerror(-result));
}

void ports_keep_nics(struct dataplane *dataplane)
{
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		struct port *port = &dataplane->ports[p];
		if (!port->card || port->away)
			continue;
		keep_table(port);
		keep_interrupts(dataplane, port);
		const uint32_t mtu = nic_queues_keep_mtu(port->kernel_interface);
		if (mtu)
			dataplane_say(LOG_NOTICE,
				"port %s: XDP cannot run with the MTU %u, so the interface has a "
				"lower one until the relay stops",
				port->name, mtu);
	}
}
