// SPDX-License-Identifier: BSD-3-Clause
// Queues to workers.
//
// A port with as many queues as workers gives each worker its own, so RSS spreads the load and
// every worker transmits by itself. Ports with fewer (an AF_XDP port on veth has one) are dealt out
// round-robin over all ports, so that two such ports keep two workers busy. A worker without a
// queue on a port hands its finished frames to one that has: a queue has one thread, always.

#include "dataplane/server/ports/queues.h"

#include "dataplane/port/kind.h"
#include "dataplane/server/dataplane.h"
#include "dataplane/worker/handoff.h"

#include <rte_ring.h>

#include <assert.h>
#include <errno.h>
#include <string.h>

static int add_queue(struct dataplane *dataplane, struct port *port, uint16_t queue)
{
	struct worker_machine *machine = dataplane->workers[port->queue_owner[queue]]->machine;
	if (port->kind->by_sockets || port->away)
		return 0;
	if (machine->queue_count == MACHINE_QUEUES_MAX)
		return -ENOSPC;
	struct machine_queue *entry = &machine->queues[machine->queue_count++];
	entry->port = port->index;
	entry->device = port->id;
	entry->queue = queue;
	entry->vlan_reported = port->vlan_reported;
	entry->memif = port->memif;
	entry->sends_to = port->index;
	entry->audit = port->queues > 1 ? &port->ways.audit : NULL;
	entry->audit_round = 0;
	entry->full_bursts = 0;
	entry->rate.zero_copy = port->zero_copy >> queue & 1;
	entry->packet_ring = port->packet_ring[queue];
	entry->wake = port->wake[queue];
	struct machine_transmit *transmit = &machine->transmit[port->index];
	if (!transmit->own) {
		transmit->own = true;
		transmit->device = port->id;
		transmit->queue = queue;
		transmit->memif = port->memif;
		transmit->xdp = port->kind->lends_pool;
		transmit->keeps = port->kind->on_bus;
	}
	return 0;
}

void queues_deal(struct dataplane *dataplane)
{
	const unsigned workers = dataplane->config->dataplane.workers;
	unsigned next = 0;
	assert(workers > 0); // the configuration's least is 1
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		struct port *port = &dataplane->ports[p];
		// A queue receives into the pool of its first owner, so it cannot move to another.
		const unsigned count =
			dataplane->buffers.count > 1 ? port->pooled_queues : port->queues;
		for (unsigned q = 0; q < count; q++)
			port->queue_owner[q] = (uint16_t)(count == workers ? q : next++ % workers);
		for (unsigned q = count; q < PORT_QUEUES_MAX; q++)
			port->queue_owner[q] =
				(uint16_t)(q ? (port->queue_owner[q - 1] + 1u) % workers : 0);
	}
}

unsigned queues_most(const struct dataplane *dataplane, const struct port *port)
{
	unsigned added[WORKERS_MAX] = {0};
	for (unsigned q = 0; q < PORT_QUEUES_MAX; q++) {
		const unsigned w = port->queue_owner[q];
		if (dataplane->workers[w]->machine->queue_count + ++added[w] > MACHINE_QUEUES_MAX)
			return q;
	}
	return PORT_QUEUES_MAX;
}

void queues_recall(struct dataplane *dataplane)
{
	for (unsigned w = 0; w < dataplane->worker_count; w++) {
		struct worker_machine *machine = dataplane->workers[w]->machine;
		machine->launder.rounds_due =
			LAUNDER_ROUNDS; // a new ring may hold discarded frames
		for (unsigned i = 0; i < machine->queue_count; i++) {
			const struct machine_queue *entry = &machine->queues[i];
			dataplane->ports[entry->port].packet_ring[entry->queue] =
				entry->packet_ring;
		}
	}
}

static int give_queues(struct dataplane *dataplane)
{
	for (unsigned w = 0; w < dataplane->worker_count; w++) {
		struct worker_machine *machine = dataplane->workers[w]->machine;
		machine->queue_count = 0;
		memset(machine->transmit, 0, sizeof(machine->transmit));
	}
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		struct port *port = &dataplane->ports[p];
		for (uint16_t q = 0; q < port->queues; q++)
			if (add_queue(dataplane, port, q))
				return -ENOSPC;
	}
	return 0;
}

static void lend_queues(struct dataplane *dataplane)
{
	for (unsigned w = 0; w < dataplane->worker_count; w++) {
		struct worker_machine *machine = dataplane->workers[w]->machine;
		machine->port_count = (uint16_t)dataplane->port_count;
		machine->worker_count = dataplane->worker_count;
		for (unsigned p = 0; p < dataplane->port_count; p++) {
			const struct port *port = &dataplane->ports[p];
			struct machine_transmit *transmit = &machine->transmit[port->index];
			assert(port->queues > 0);
			transmit->away = port->away;
			machine->spread_tcp[port->index] =
				port->queues >= dataplane->worker_count ? &port->ways.tcp : NULL;
			if (!transmit->own)
				transmit->owner = port->queue_owner[w % port->queues];
		}
	}
}

static int make_rings(struct dataplane *dataplane)
{
	for (unsigned from = 0; from < dataplane->worker_count; from++)
		for (unsigned to = 0; to < dataplane->worker_count; to++) {
			if (from == to || dataplane->workers[from]->machine->handed_out[to])
				continue;
			struct worker_machine *consumer = dataplane->workers[to]->machine;
			struct handoff *handoff = handoff_create();
			if (!handoff)
				return -ENOMEM;
			handoff->bell = &consumer->rest.bell;
			dataplane->workers[from]->machine->handed_out[to] = handoff;
			consumer->handed_in[from] = handoff->ring;
		}
	return 0;
}

int queues_arrange(struct dataplane *dataplane)
{
	const struct worker_settings *settings = publish_current(dataplane);
	int result = give_queues(dataplane);
	if (result == 0)
		lend_queues(dataplane);
	if (result == 0)
		result = make_rings(dataplane);
	for (unsigned w = 0; result == 0 && w < dataplane->worker_count; w++) {
		struct worker_machine *machine = dataplane->workers[w]->machine;
		if (machine->rest.bell.fd < 0)
			result = rest_arrange(machine, settings);
		else
			rest_queues(machine, settings);
	}
	return result;
}
