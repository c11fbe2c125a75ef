// SPDX-License-Identifier: BSD-3-Clause
// See buffers.h.

#include "dataplane/server/buffers.h"

#include "dataplane/port/fallback.h"
#include "dataplane/port/interface.h"
#include "dataplane/server/dataplane.h"
#include "dataplane/server/late_nics.h"
#include "dataplane/server/pool.h"
#include "dataplane/server/ports.h"
#include "dataplane/server/queues.h"

#include <rte_launch.h>
#include <rte_lcore.h>
#include <rte_malloc.h>
#include <rte_mempool.h>

#include <errno.h>
#include <stdio.h>

static bool share_node(const struct dataplane *dataplane, unsigned a, unsigned b)
{
	return rte_lcore_to_socket_id(dataplane->lcores[a]) ==
	       rte_lcore_to_socket_id(dataplane->lcores[b]);
}

// Sets `pool_of` and `count`. Only pools that scrub can be several.
static void group_workers(struct dataplane *dataplane, bool each, bool scrubbed)
{
	struct buffers *buffers = &dataplane->buffers;
	buffers->count = 0;
	for (unsigned w = 0; w < dataplane->config->dataplane.workers; w++) {
		unsigned first = each ? w : 0;
		while (scrubbed && !share_node(dataplane, first, w))
			first++;
		buffers->pool_of[w] =
			first < w ? buffers->pool_of[first] : (uint8_t)buffers->count++;
	}
}

static unsigned queue_buffers(const struct port *port)
{
	return footprint_queue_buffers(port->config->type) +
	       (port->deep_rings ? FOOTPRINT_DEEP_RING : 0u);
}

// What an lcore is to make.
struct order {
	unsigned lcore, count, flags;
	uint16_t room;
	struct rte_mempool **pool;
};

static void write_orders(
	struct dataplane *dataplane, unsigned room, unsigned flags, struct order *orders)
{
	struct buffers *buffers = &dataplane->buffers;
	const unsigned workers = dataplane->config->dataplane.workers;
	for (unsigned i = 0; i < buffers->count; i++)
		orders[i] = (struct order){.count = FOOTPRINT_CACHE,
			.flags = flags,
			.room = (uint16_t)room,
			.pool = &buffers->pools[i]};
	for (unsigned w = 0; w < workers; w++) {
		orders[buffers->pool_of[w]].lcore = dataplane->lcores[w];
		orders[buffers->pool_of[w]].count += footprint_worker_buffers(workers);
	}
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		const struct port *port = &dataplane->ports[p];
		for (uint16_t q = 0; q < port->pooled_queues; q++)
			orders[buffers->pool_of[port->queue_owner[q]]].count += queue_buffers(port);
	}
}

static int make_one(void *argument)
{
	const struct order *order = argument;
	return pool_create(order->count, order->room, order->flags, order->pool);
}

// A worker's lcore makes each pool. DPDK then prefers hugepages of that worker's node, and the
// kernel takes ordinary pages from the node that touches them first.
static bool make_all(struct dataplane *dataplane, const struct footprint *need, unsigned flags)
{
	struct buffers *buffers = &dataplane->buffers;
	struct order orders[WORKERS_MAX];
	group_workers(dataplane, need->pool_for_each_worker, flags & POOL_SCRUBBED);
	queues_deal(dataplane);
	write_orders(dataplane, need->room, flags, orders);
	for (unsigned i = 0; i < buffers->count; i++)
		if (rte_eal_remote_launch(make_one, &orders[i], orders[i].lcore) != 0 ||
			rte_eal_wait_lcore(orders[i].lcore) != 0) {
			buffers_free(buffers);
			return false;
		}
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		struct port *port = &dataplane->ports[p];
		for (uint16_t q = 0; q < port->pooled_queues; q++)
			port->pools[q] = buffers->pools[buffers->pool_of[port->queue_owner[q]]];
	}
	return true;
}

static void choose_rings(struct dataplane *dataplane, bool deep)
{
	for (unsigned p = 0; p < dataplane->port_count; p++)
		dataplane->ports[p].deep_rings =
			deep && dataplane->ports[p].config->type == CONFIG_PORT_PCI;
}

static void warn_of_copies(struct dataplane *dataplane, unsigned ample_mib)
{
	for (unsigned p = 0; p < dataplane->port_count; p++)
		if (dataplane->ports[p].card)
			snprintf(dataplane->ports[p].warning, sizeof(dataplane->ports[p].warning),
				"the driver has to copy each packet, because there is too little "
				"memory for one page per buffer; set [dataplane] memory = %u or "
				"more",
				ample_mib);
}

// Returns what a port will be once it has come or fallen back.
static struct footprint_port foresee(const struct dataplane *dataplane, const struct port *port)
{
	const struct config *config =
		port->config->bifurcated ? &dataplane->fallback->spare : dataplane->config;
	const struct config_port *later = &config->dataplane.ports[port->index];
	struct interface_facts facts;
	// A missing NIC may come as a bifurcated one, and then fall back.
	const bool is_missing = late_nics_awaits(port);
	if (!is_missing &&
		(later->type != CONFIG_PORT_AF_XDP || !(port->away || port->config->bifurcated)))
		return (struct footprint_port){
			port->config->type, port->pooled_queues, port->mtu, port->card};
	if (!is_missing && interface_facts(later->target, &facts) == 0)
		return footprint_port_of(config, port->index, &facts);
	return (struct footprint_port){CONFIG_PORT_AF_XDP,
		later->queues ? later->queues : config->dataplane.workers, port->mtu, true};
}

// The pools grow when an af_xdp port comes, or a bifurcated port falls back. Each must be one
// piece, so the tables must not lie between them and the memory that is still free.
static void keep_room(struct dataplane *dataplane, const struct footprint *need)
{
	const struct config *config = dataplane->config;
	struct footprint_port ports[PORTS_MAX] = {0};
	for (unsigned p = 0; p < dataplane->port_count; p++)
		ports[p] = foresee(dataplane, &dataplane->ports[p]);
	const unsigned mib = footprint_of(config, ports).ample_mib;
	if (mib > need->ample_mib && mib <= config->dataplane.memory)
		dataplane->buffers.room =
			rte_malloc("room", (size_t)(mib - need->ample_mib) << 20, 0);
}

int buffers_make(struct dataplane *dataplane, char error[static PORT_ERROR_SIZE])
{
	const struct footprint need = ports_footprint(dataplane);
	const unsigned memory = dataplane->config->dataplane.memory;
	const unsigned flags =
		(ports_include(dataplane, CONFIG_PORT_PCI) ? POOL_PHYSICAL | POOL_SCRUBBED : 0) |
		(ports_include(dataplane, CONFIG_PORT_AF_XDP) ? POOL_ONE_PIECE | POOL_SCRUBBED : 0);
	// Deep rings and pages must not take what the tables need.
	choose_rings(dataplane, need.deep_buffers > 0 && memory >= need.ample_mib);
	const bool paged = need.cards && memory >= need.ample_mib &&
			   make_all(dataplane, &need, flags | POOL_PAGED);
	if (paged || make_all(dataplane, &need, flags)) {
		if (!paged)
			warn_of_copies(dataplane, need.ample_mib);
		keep_room(dataplane, &need);
		return 0;
	}
	if (memory >= need.least_mib && flags & POOL_PHYSICAL && flags & POOL_ONE_PIECE)
		snprintf(error, PORT_ERROR_SIZE,
			"af_xdp and pci ports cannot share packet buffers in this memory; run two "
			"relays, or use hugepages of 1 GiB");
	else
		snprintf(error, PORT_ERROR_SIZE,
			"%u packet buffers do not fit into memory = %u; raise [dataplane] memory "
			"to %u or more",
			need.buffers, memory, need.ample_mib);
	return -ENOMEM;
}

bool buffers_suffice(const struct port *port)
{
	for (uint16_t q = 0; q < port->pooled_queues; q++) {
		unsigned queues = 0;
		for (uint16_t other = 0; other < port->pooled_queues; other++)
			queues += port->pools[other] == port->pools[q];
		if (rte_mempool_avail_count(port->pools[q]) < queues * queue_buffers(port))
			return false;
	}
	return true;
}

void buffers_free(struct buffers *buffers)
{
	for (unsigned i = 0; i < buffers->count; i++)
		rte_mempool_free(buffers->pools[i]);
	rte_free(buffers->room);
	*buffers = (struct buffers){0};
}
