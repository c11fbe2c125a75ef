// SPDX-License-Identifier: BSD-3-Clause
// See buffers.h.

#include "dataplane/server/ports/buffers.h"

#include "dataplane/port/kind.h"
#include "dataplane/port/scrub.h"
#include "dataplane/server/dataplane.h"
#include "dataplane/server/pool.h"
#include "dataplane/server/ports/queues.h"
#include "lib/host/interface.h"

#include <rte_launch.h>
#include <rte_lcore.h>
#include <rte_mbuf.h>
#include <rte_mempool.h>

#include <errno.h>
#include <stdio.h>

struct footprint_port buffers_shape(const struct port *port)
{
	const unsigned queues =
		RTE_MAX(port->away ? 0u : port->queues, (unsigned)port->pooled_queues);
	return (struct footprint_port){port->config->type, queues, port->mtu, port->card};
}

// The same as buffers_footprint, if the port with this index had another shape.
static struct footprint footprint_with(
	const struct dataplane *dataplane, unsigned index, struct footprint_port shape)
{
	struct footprint_port shapes[PORTS_MAX] = {0};
	for (unsigned p = 0; p < dataplane->port_count; p++)
		shapes[p] = p == index ? shape : buffers_shape(&dataplane->ports[p]);
	return footprint_of(dataplane->config, shapes);
}

struct footprint buffers_footprint(const struct dataplane *dataplane)
{
	return footprint_with(dataplane, 0, buffers_shape(&dataplane->ports[0]));
}

int buffers_judge(const struct config *config, const struct footprint_port *shapes, bool ample,
	char reason[static PORT_ERROR_SIZE])
{
	const struct footprint need = footprint_of(config, shapes);
	for (unsigned p = 0; p < config->dataplane.port_count; p++)
		if (port_kind_of(&config->dataplane.ports[p])->lends_pool &&
			!footprint_suits_xdp(need.room)) {
			snprintf(reason, PORT_ERROR_SIZE,
				"af_xdp ports cannot share such large buffers; lower the MTU, or "
				"use "
				"af_packet for them too");
			return -EMSGSIZE;
		}
	if ((ample ? need.ample_mib : need.least_mib) <= config->dataplane.memory)
		return 0;
	snprintf(reason, PORT_ERROR_SIZE,
		"the packet buffers do not fit; set [dataplane] memory = %u or more, and restart "
		"relay-dataplane",
		need.ample_mib);
	return -ENOMEM;
}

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
	buffers->room = need->room;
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
		dataplane->ports[p].deep_rings = deep && dataplane->ports[p].kind->on_bus;
}

void buffers_warn(const struct dataplane *dataplane, struct port *port)
{
	if (!port->away && port->card && !scrub_is_paged(port->pools[0]))
		snprintf(port->warning, sizeof(port->warning),
			"the driver has to copy each packet, because there is too little memory "
			"for "
			"one page per buffer; set [dataplane] memory = %u or more",
			buffers_footprint(dataplane).ample_mib);
}

// Counts in the queues that an af_xdp port will have when its interface comes, if they fit.
static void expect_interface(const struct dataplane *dataplane, struct port *port)
{
	struct interface_facts facts;
	if (!port->away || !port->kind->lends_pool)
		return;
	struct footprint_port later = {port->config->type, port->config->queues, port->mtu, true};
	if (later.queues == 0)
		later.queues = dataplane->config->dataplane.workers;
	if (interface_facts(port->config->target, &facts) == 0)
		later = footprint_port_of(dataplane->config, port->index, &facts);
	if (later.queues > PORT_QUEUES_MAX || later.mtu > INTERFACE_XDP_MTU_MAX ||
		footprint_with(dataplane, port->index, later).ample_mib >
			dataplane->config->dataplane.memory)
		return;
	port->queues = port->pooled_queues = (uint16_t)later.queues;
	port->mtu = (uint16_t)later.mtu;
	port->card = later.card;
}

static unsigned choose_flags(const struct dataplane *dataplane)
{
	unsigned flags = 0;
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		if (dataplane->ports[p].kind->on_bus)
			flags |= POOL_SCRUBBED | POOL_PHYSICAL;
		if (dataplane->ports[p].kind->lends_pool)
			flags |= POOL_SCRUBBED | POOL_ONE_PIECE;
	}
	return flags;
}

int buffers_make(struct dataplane *dataplane, char error[static PORT_ERROR_SIZE])
{
	for (unsigned p = 0; p < dataplane->port_count; p++)
		expect_interface(dataplane, &dataplane->ports[p]);
	const struct footprint need = buffers_footprint(dataplane);
	const unsigned memory = dataplane->config->dataplane.memory;
	const unsigned flags = choose_flags(dataplane);
	// Deep rings and pages must not take what the tables need.
	choose_rings(dataplane, need.deep_buffers > 0 && memory >= need.ample_mib);
	const bool paged = need.cards && memory >= need.ample_mib &&
			   make_all(dataplane, &need, flags | POOL_PAGED);
	if (paged || make_all(dataplane, &need, flags)) {
		for (unsigned p = 0; p < dataplane->port_count; p++)
			buffers_warn(dataplane, &dataplane->ports[p]);
		return 0;
	}
	if (memory >= need.least_mib && flags & POOL_PHYSICAL && flags & POOL_ONE_PIECE)
		snprintf(error, PORT_ERROR_SIZE,
			"af_xdp and pci ports cannot share packet buffers in this memory; run two "
			"relays, or use hugepages of 1 GiB");
	else
		snprintf(error, PORT_ERROR_SIZE,
			"%u packet buffers do not fit into memory = %u; raise [dataplane] memory "
			"to %u "
			"or more",
			need.buffers, memory, need.ample_mib);
	return -ENOMEM;
}

void buffers_free(struct buffers *buffers)
{
	for (unsigned i = 0; i < buffers->count; i++)
		rte_mempool_free(buffers->pools[i]);
	*buffers = (struct buffers){0};
}

// ---- one port ----

bool buffers_provide(const struct buffers *buffers, struct port *port)
{
	const struct footprint_port shape = buffers_shape(port);
	for (uint16_t q = 0; q < port->queues; q++)
		port->pools[q] = buffers->pools[buffers->pool_of[port->queue_owner[q]]];
	return footprint_room(&shape) <= buffers->room &&
	       (!port->kind->lends_pool ||
		       (footprint_suits_xdp(buffers->room) && port->queues <= port->pooled_queues));
}

void buffers_release(const struct buffers *buffers, const struct port *port)
{
	for (unsigned i = 0; i < buffers->count; i++)
		if (scrub_is_attached(buffers->pools[i]))
			scrub_reclaim(buffers->pools[i], port->index);
}
