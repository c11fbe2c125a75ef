// SPDX-License-Identifier: BSD-3-Clause
// See buffers.h.

#include "dataplane/server/ports/buffers.h"

#include "dataplane/port/kinds/fallback.h"
#include "dataplane/port/interface.h"
#include "dataplane/port/port_error.h"
#include "dataplane/port/scrub.h"
#include "dataplane/server/dataplane.h"
#include "dataplane/server/late_nics.h"
#include "dataplane/server/pool.h"
#include "dataplane/server/ports/ports.h"
#include "dataplane/server/ports/queues.h"
#include "dataplane/server/reopen.h"

#include <rte_launch.h>
#include <rte_lcore.h>
#include <rte_malloc.h>
#include <rte_mbuf.h>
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

// What an lcore is to make.
struct order {
	unsigned lcore, count, deep_count, flags;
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
		for (uint16_t q = 0; q < port->pooled_queues; q++) {
			struct order *order = &orders[buffers->pool_of[port->queue_owner[q]]];
			order->count += footprint_queue_buffers(port->config->type);
			order->deep_count += port->deep_rings ? FOOTPRINT_DEEP_RING : 0u;
		}
	}
}

static int make_one(void *argument)
{
	const struct order *order = argument;
	return pool_create(
		order->count + order->deep_count, order->room, order->flags, order->pool);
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
	for (unsigned i = 0; i < buffers->count; i++)
		buffers->plans[i] = (struct buffers_plan){
			orders[i].count, (int)rte_lcore_to_socket_id(orders[i].lcore)};
	buffers->flags = flags;
	buffers->room = need->room;
	buffers->mib = need->pools_mib;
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

bool buffers_are_foreign(const struct buffers *buffers, const struct port *port, uint16_t queue)
{
	return port->pools[queue] != buffers->pools[buffers->pool_of[port->queue_owner[queue]]];
}

void buffers_warn(const struct dataplane *dataplane, struct port *port)
{
	if (port->away)
		return;
	if (rte_pktmbuf_data_room_size(port->pools[0]) < dataplane->buffers.room)
		snprintf(port->warning, sizeof(port->warning),
			"the workers copy its packets, because another port has got larger "
			"buffers; "
			"give this port the same MTU, or restart relay-dataplane to get its full "
			"speed");
	else if (port->card && port->queues > port->pooled_queues)
		snprintf(port->warning, sizeof(port->warning),
			"the workers copy its packets, because their buffers were not made for its "
			"queues; restart relay-dataplane to get its full speed");
	else if (port->card && !scrub_is_paged(port->pools[0]))
		snprintf(port->warning, sizeof(port->warning),
			"the driver has to copy each packet, because there is too little memory "
			"for "
			"one page per buffer; set [dataplane] memory = %u or more",
			ports_footprint(dataplane).ample_mib);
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
		return ports_shape(port);
	if (!is_missing && interface_facts(later->target, &facts) == 0)
		return footprint_port_of(config, port->index, &facts);
	return (struct footprint_port){CONFIG_PORT_AF_XDP,
		later->queues ? later->queues : config->dataplane.workers, port->mtu, true};
}

// Counts in the queues that an af_xdp port will have when its interface comes, if they fit.
static void expect_interface(const struct dataplane *dataplane, struct port *port)
{
	if (!port->away || port->left_out || port->config->type != CONFIG_PORT_AF_XDP)
		return;
	const struct footprint_port later = foresee(dataplane, port);
	if (later.queues > PORT_QUEUES_MAX || later.mtu > INTERFACE_XDP_MTU_MAX ||
		ports_footprint_with(dataplane, port->index, &later).ample_mib >
			dataplane->config->dataplane.memory)
		return;
	port->queues = port->pooled_queues = (uint16_t)later.queues;
	port->mtu = (uint16_t)later.mtu;
	port->card = later.card;
}

// New pools are larger if an af_xdp port has come, or a bifurcated port has fallen back. Each must
// be one piece, so the tables must not lie between them and the memory that is still free.
static void keep_room(struct dataplane *dataplane, const struct footprint *need)
{
	const struct config *config = dataplane->config;
	struct footprint_port ports[PORTS_MAX] = {0};
	for (unsigned p = 0; p < dataplane->port_count; p++)
		ports[p] = foresee(dataplane, &dataplane->ports[p]);
	const unsigned mib = footprint_of(config, ports).ample_mib;
	struct buffers *buffers = &dataplane->buffers;
	if (mib > need->ample_mib && mib <= config->dataplane.memory)
		buffers->reserve = rte_malloc("reserve", (size_t)(mib - need->ample_mib) << 20, 0);
	if (need->ample_mib <= config->dataplane.memory)
		buffers->planned_mib = buffers->reserve ? mib : need->ample_mib;
}

static unsigned choose_flags(const struct dataplane *dataplane)
{
	// Only a pool that scrubs can become a former pool.
	unsigned flags = dataplane->port_count > 1 && reopen_is_possible(dataplane->config)
				 ? POOL_SCRUBBED
				 : 0u;
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		const struct port *port = &dataplane->ports[p];
		if (port->config->type == CONFIG_PORT_PCI)
			flags |= POOL_SCRUBBED | POOL_PHYSICAL;
		if (port->config->type == CONFIG_PORT_AF_XDP)
			flags |= POOL_SCRUBBED | (port->pooled_queues ? POOL_ONE_PIECE : 0u);
	}
	return flags;
}

static void tell_no_room(const struct dataplane *dataplane, const struct footprint *need,
	char error[static PORT_ERROR_SIZE])
{
	snprintf(error, PORT_ERROR_SIZE,
		"%u packet buffers do not fit into memory = %u; raise [dataplane] memory to %u or "
		"more",
		need->buffers, dataplane->config->dataplane.memory, need->ample_mib);
}

int buffers_make(struct dataplane *dataplane, char error[static PORT_ERROR_SIZE])
{
	for (unsigned p = 0; p < dataplane->port_count; p++)
		expect_interface(dataplane, &dataplane->ports[p]);
	const struct footprint need = ports_footprint(dataplane);
	const unsigned memory = dataplane->config->dataplane.memory;
	const unsigned flags = choose_flags(dataplane);
	// Deep rings and pages must not take what the tables need.
	choose_rings(dataplane, need.deep_buffers > 0 && memory >= need.ample_mib);
	const bool paged = need.cards && memory >= need.ample_mib &&
			   make_all(dataplane, &need, flags | POOL_PAGED);
	if (paged || make_all(dataplane, &need, flags)) {
		for (unsigned p = 0; p < dataplane->port_count; p++)
			buffers_warn(dataplane, &dataplane->ports[p]);
		keep_room(dataplane, &need);
		return 0;
	}
	if (memory >= need.least_mib && flags & POOL_PHYSICAL && flags & POOL_ONE_PIECE)
		snprintf(error, PORT_ERROR_SIZE,
			"af_xdp and pci ports cannot share packet buffers in this memory; run two "
			"relays, or use hugepages of 1 GiB");
	else
		tell_no_room(dataplane, &need, error);
	return -ENOMEM;
}

void buffers_free(struct buffers *buffers)
{
	for (unsigned i = 0; i < buffers->count; i++)
		rte_mempool_free(buffers->pools[i]);
	for (unsigned i = 0; buffers->larger_room && i < buffers->count; i++)
		rte_mempool_free(buffers->larger[i]);
	for (unsigned p = 0; p < PORTS_MAX; p++)
		for (unsigned q = 0; q < PORT_QUEUES_MAX; q++)
			rte_mempool_free(buffers->own[p][q]);
	rte_free(buffers->reserve);
	*buffers = (struct buffers){0};
}

// ---- one port ----

static unsigned newest_room(const struct buffers *buffers)
{
	return buffers->larger_room ? buffers->larger_room : buffers->room;
}

static void free_own_pools(struct buffers *buffers, unsigned port)
{
	for (unsigned q = 0; q < PORT_QUEUES_MAX; q++) {
		if (buffers->own[port][q])
			scrub_reclaim(buffers->own[port][q], port);
		rte_mempool_free(buffers->own[port][q]);
		buffers->own[port][q] = NULL;
	}
}

static bool make_own_pools(struct buffers *buffers, struct port *port, unsigned flags)
{
	rte_free(buffers->reserve);
	buffers->reserve = NULL;
	for (uint16_t q = port->pooled_queues; q < port->queues; q++) {
		if (pool_create(FOOTPRINT_XDP_QUEUE, (uint16_t)newest_room(buffers),
			    flags | POOL_ONE_PIECE | POOL_SCRUBBED | POOL_UNCACHED,
			    &buffers->own[port->index][q]) != 0) {
			free_own_pools(buffers, port->index);
			return false;
		}
		port->pools[q] = buffers->own[port->index][q];
	}
	return true;
}

bool buffers_suit_xdp(unsigned room)
{
	const struct footprint_port largest = {
		.type = CONFIG_PORT_AF_XDP, .mtu = INTERFACE_XDP_MTU_MAX};
	return room <= footprint_room(&largest);
}

static bool suits(unsigned room, const struct footprint_port *shape)
{
	return footprint_room(shape) <= room &&
	       (shape->type != CONFIG_PORT_AF_XDP || buffers_suit_xdp(room));
}

int buffers_provide(struct buffers *buffers, struct port *port, bool may_add)
{
	const struct footprint_port shape = ports_shape(port);
	struct rte_mempool *const *pools = buffers->larger_room ? buffers->larger : buffers->pools;
	if (!suits(newest_room(buffers), &shape))
		return -ENOBUFS;
	port->deep_rings &= newest_room(buffers) == RTE_MBUF_DEFAULT_BUF_SIZE;
	for (uint16_t q = 0; q < port->queues; q++)
		port->pools[q] = pools[buffers->pool_of[port->queue_owner[q]]];
	// The AF_PACKET driver keeps no buffer, so it needs no share of the pools.
	if (port->config->type != CONFIG_PORT_AF_XDP || port->queues <= port->pooled_queues)
		return 0;
	return may_add && ((port->card && make_own_pools(buffers, port, POOL_PAGED)) ||
				  make_own_pools(buffers, port, 0))
		       ? 0
		       : -ENOBUFS;
}

void buffers_release(struct buffers *buffers, const struct port *port)
{
	for (unsigned i = 0; i < buffers->count; i++)
		if (scrub_is_attached(buffers->pools[i]))
			scrub_reclaim(buffers->pools[i], port->index);
	for (unsigned i = 0; buffers->larger_room && i < buffers->count; i++)
		scrub_reclaim(buffers->larger[i], port->index);
	free_own_pools(buffers, port->index);
}

bool buffers_would_fit(const struct dataplane *dataplane, const struct port *port, bool may_add,
	char error[static PORT_ERROR_SIZE])
{
	const struct buffers *buffers = &dataplane->buffers;
	const unsigned memory = dataplane->config->dataplane.memory;
	char reason[PORT_ERROR_SIZE] =
		"its packet buffers do not fit beside the others; restart relay-dataplane";
	struct footprint_port shape = ports_shape(port);
	shape.queues = port->queues;
	const struct footprint need = ports_footprint_with(dataplane, port->index, &shape);
	if (need.ample_mib > memory)
		tell_no_room(dataplane, &need, reason);
	port_fail(error, port, -ENOBUFS, "%s", reason);
	if (!suits(need.room, &shape))
		return false;
	// If the port's own pools have not fitted, only the place of the present pools is left.
	if (may_add && suits(buffers->room, &shape))
		return need.ample_mib <= buffers->planned_mib;
	return need.least_mib <= memory;
}
