// SPDX-License-Identifier: BSD-3-Clause
// See ports.h.

#include "dataplane/server/ports/ports.h"

#include "dataplane/port/interface.h"
#include "dataplane/port/lasting.h"
#include "dataplane/port/nic_queues.h"
#include "dataplane/port/port_error.h"
#include "dataplane/port/kinds/on_interface.h"
#include "dataplane/port/kinds/pci.h"
#include "dataplane/port/scrub.h"
#include "dataplane/server/dataplane.h"
#include "dataplane/server/interface_mtus.h"
#include "dataplane/server/pool.h"
#include "dataplane/server/port_fallback.h"
#include "dataplane/server/privileges.h"
#include "dataplane/server/progress.h"
#include "dataplane/server/ports/queues.h"
#include "dataplane/server/reopen.h"
#include "dataplane/server/say.h"
#include "dataplane/server/tap_settings.h"
#include "dataplane/steering/steering.h"
#include "dataplane/table/next_hops.h"
#include "dataplane/worker/handoff.h"
#include "lib/sandbox/sandbox.h"
#include "lib/sandbox/watchdog.h"

#include <rte_ethdev.h>
#include <rte_mbuf.h>

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

enum { HELD_BUFFERS = 1024 }; // packets that wait for a neighbour, per worker

static_assert(FOOTPRINT_WORKER == MACHINE_PUNT_RING + MACHINE_KERNEL_RING + MACHINE_FROM_MAIN_RING +
					  HELD_BUFFERS + 2 * BURST_MAX &&
		      FOOTPRINT_HANDOFF == HANDOFF_RING / 4 && FOOTPRINT_CACHE == 2 * POOL_CACHE,
	"the pool has the buffers that workers hold");

// With many queues, reopening all ports may take longer than the watchdog allows.
static void tell(
	const struct dataplane *dataplane, const char *doing, const struct config_port *config)
{
	char step[96];
	if (dataplane->earlier)
		watchdog_feed();
	snprintf(step, sizeof(step), "%s %.60s", doing, config->target);
	progress_step(step);
}

struct port ports_blank(const struct dataplane *dataplane)
{
	return (struct port){
		.sleeps = dataplane->config->dataplane.idle == CONFIG_IDLE_SLEEP,
		.may_lock = sandbox_has_capability(CAP_IPC_LOCK),
		.without_program = privileges_without_programs(),
	};
}

// Tells if a port that has failed may be away until its NIC is back. At the start, that is a NIC
// that is missing or whose host is down, or one that the previous dataplane had. Any other failure
// is for the operator.
static bool may_be_away(const struct dataplane *dataplane, const struct port *port, int result)
{
	char error[PORT_ERROR_SIZE];
	unsigned others = dataplane->config->dataplane.port_count - 1;
	for (unsigned p = 0; p < dataplane->port_count; p++)
		others -= dataplane->ports[p].away;
	if (port_sits_on_interface(port->config))
		return others > 0 && reopen_is_possible(dataplane->config) &&
		       (dataplane->earlier || port_may_come(port_check(port->config, error)));
	if (port->config->type != CONFIG_PORT_PCI || port->config->bifurcated)
		return false;
	if (dataplane->earlier)
		return true;
	return others > 0 &&
	       (port_pci_is_missing(port) || result == -EHOSTDOWN ||
		       (lasting_inherited() && interface_index(port->kernel_interface) > 0));
}

// Returns `result`, or 0 if the relay goes on without the port.
static int go_on_without(const struct dataplane *dataplane, struct port *port, int result,
	char error[static DATAPLANE_ERROR_SIZE])
{
	if (result == 0 || !may_be_away(dataplane, port, result))
		return result;
	if (port->config->type == CONFIG_PORT_PCI && port_pci_is_missing(port))
		port_fail(
			error, port, result, "this machine has no such PCI device (\"lspci -D\")");
	dataplane_say(LOG_WARNING, "%s. Serving without this port until its NIC is there", error);
	error[0] = '\0';
	port_put_away(port);
	return 0;
}

// Fills in what only the NIC can tell. Without an earlier port, the TAP gets a random MAC for now.
static void assume_nic(struct port *port, const struct port *earlier)
{
	if (!earlier) {
		rte_eth_random_addr(port->mac);
		if (port_sits_on_interface(port->config))
			port->queues = 1; // buffers_make adds more if they fit
		return;
	}
	memcpy(port->mac, earlier->mac, sizeof(port->mac));
	memcpy(port->driver, earlier->driver, sizeof(port->driver));
	port->queues = earlier->pooled_queues ? earlier->pooled_queues : 1;
}

static int make_ports(struct dataplane *dataplane, char error[static DATAPLANE_ERROR_SIZE])
{
	const struct config *config = dataplane->config;
	for (unsigned i = 0; i < config->dataplane.port_count; i++) {
		struct port port = ports_blank(dataplane);
		struct port *earlier = dataplane->earlier ? &dataplane->earlier[i] : NULL;
		const struct config_port *wanted = &config->dataplane.ports[i];
		if (earlier) {
			port_inherit(&port, earlier);
			port.left_out = earlier->left_out;
			port.away = earlier->left_out ||
				    (earlier->away && wanted->type == CONFIG_PORT_PCI);
		}
		tell(dataplane, "making the port of", wanted);
		int result = port_make(&port, wanted, i, config->dataplane.workers, error);
		if (port.left_out)
			port_put_away(&port);
		result = go_on_without(dataplane, &port, result, error);
		if (result) {
			if (earlier)
				port_inherit(earlier, &port); // for the next attempt
			port_close(&port);
			return result;
		}
		if (port.away)
			assume_nic(&port, earlier);
		// A port that was left out gets no buffers, because they may be what did not fit.
		port.pooled_queues = port.left_out ? 0 : port.queues;
		dataplane->ports[dataplane->port_count++] = port;
	}
	return 0;
}

bool ports_include(const struct dataplane *dataplane, enum config_port_type type)
{
	for (unsigned p = 0; p < dataplane->port_count; p++)
		if (dataplane->ports[p].config->type == type)
			return true;
	return false;
}

struct footprint_port ports_shape(const struct port *port)
{
	const unsigned open = port->away ? 0u : port->queues;
	return (struct footprint_port){port->config->type,
		open > port->pooled_queues ? open : port->pooled_queues, port->mtu, port->card};
}

struct footprint ports_footprint_with(
	const struct dataplane *dataplane, unsigned index, const struct footprint_port *shape)
{
	struct footprint_port ports[PORTS_MAX] = {0};
	for (unsigned p = 0; p < dataplane->port_count; p++)
		ports[p] = p == index ? *shape : ports_shape(&dataplane->ports[p]);
	return footprint_of(dataplane->config, ports);
}

struct footprint ports_footprint(const struct dataplane *dataplane)
{
	const struct footprint_port first = ports_shape(&dataplane->ports[0]);
	return ports_footprint_with(dataplane, 0, &first);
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
			.config = port->config,
			.ways = &port->ways,
		};
	}
	return out;
}

// All plans must give the same homes, and a NIC that is away cannot be asked. So they stay then.
static void plan_steering(struct dataplane *dataplane)
{
	const struct steering_relay relay = ports_steering(dataplane);
	bool stay = false;
	for (unsigned p = 0; dataplane->earlier && p < dataplane->port_count; p++)
		stay |= dataplane->ports[p].away;
	if (!stay)
		steering_plan(&relay);
	for (unsigned p = 0; stay && p < dataplane->port_count; p++)
		steering_copy_plan(&dataplane->ports[p].ways, &dataplane->earlier[p].ways);
}

int ports_make(struct dataplane *dataplane, char error[static DATAPLANE_ERROR_SIZE])
{
	for (unsigned p = 0; p < dataplane->config->dataplane.port_count; p++)
		port_fallback_apply(dataplane, p);
	int result = make_ports(dataplane, error);
	if (result)
		return result;
	plan_steering(dataplane);
	tap_settings_choose_mtus(dataplane);
	result = buffers_make(dataplane, error);
	return result && tap_settings_give_up_mtus(dataplane) ? buffers_make(dataplane, error)
							      : result;
}

static void equip(const struct dataplane *dataplane, struct worker *worker)
{
	worker->pool = dataplane->buffers.pools[dataplane->buffers.pool_of[worker->id]];
	worker->machine->scrubs = scrub_is_attached(worker->pool);
	worker->machine->several_pools =
		dataplane->buffers.count > 1 || dataplane->buffers.former_mib;
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		worker->port_has_kernel[p] = dataplane->ports[p].has_kernel;
		worker->port_checksums_whole[p] = dataplane->ports[p].checksums_whole;
	}
}

void ports_equip(const struct dataplane *dataplane)
{
	for (unsigned w = 0; w < dataplane->worker_count; w++)
		equip(dataplane, dataplane->workers[w]);
	interface_mtus_limit(dataplane);
}

int ports_start(struct dataplane *dataplane, char error[static DATAPLANE_ERROR_SIZE])
{
	struct steer_config steer = dataplane_steering(dataplane);
	ports_equip(dataplane);
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		struct port *port = &dataplane->ports[p];
		tell(dataplane, "opening the port of", port->config);
		scrub_lend_begin(p, NULL, 0);
		int result = port->away ? 0 : port_start(port, &steer, error);
		scrub_lend_end();
		result = go_on_without(dataplane, port, result, error);
		if (port->away && dataplane->earlier) // its TAP keeps the MAC address
			memcpy(port->mac, dataplane->earlier[p].mac, sizeof(port->mac));
		if (result == 0 && port->away && port_sits_on_interface(port->config))
			result = port_kernel_prepare(port, &steer, error);
		if (result == 0)
			result = next_hops_port(
				dataplane->next_hops, port->index, port->kernel_interface);
		if (result)
			return result;
		port_fallback_prepare(dataplane, port, &steer);
	}
	return xdp_cache_arrange(dataplane, error, DATAPLANE_ERROR_SIZE);
}

int ports_share(struct dataplane *dataplane, char error[static DATAPLANE_ERROR_SIZE])
{
	queues_deal(dataplane);
	int result = queues_arrange(dataplane);
	if (result == -ENOSPC)
		snprintf(error, DATAPLANE_ERROR_SIZE,
			"a worker has more than %d queues to serve; configure more workers or "
			"fewer "
			"queues",
			MACHINE_QUEUES_MAX);
	if (result == 0) {
		const struct steering_relay relay = ports_steering(dataplane);
		steering_apply(&relay);
		ports_keep_tables(dataplane);
	}
	return result;
}

void ports_keep_tables(struct dataplane *dataplane)
{
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		struct port *port = &dataplane->ports[p];
		const int result = port->card && !port->away
					   ? nic_queues_keep(port->kernel_interface, port->queues)
					   : 0;
		if (result > 0)
			dataplane_say(LOG_NOTICE,
				"port %s: the NIC's RSS table was changed, and led to queues that "
				"the relay does not serve; it is corrected. To use more queues, "
				"set queues=",
				port->name);
		if (result < 0 && !port->warning[0]) {
			snprintf(port->warning, sizeof(port->warning),
				"the NIC's RSS table leads to queues that the relay does not "
				"serve, so packets take the slow path; restart relay-dataplane");
			dataplane_say(LOG_WARNING, "port %s: %s", port->name, port->warning);
		}
	}
}

void ports_close(struct dataplane *dataplane)
{
	for (unsigned p = 0; p < PORTS_MAX; p++)
		port_close(&dataplane->ports[p]);
}
