// SPDX-License-Identifier: BSD-3-Clause
// See ring_ports.h.
// wrap: worker_open_port
#include "perf/world/ring_ports.h"

#include "dataplane/worker/handoff.h"
#include "dataplane/worker/worker_machine.h"
#include "perf/generator/fail.h"

#include <rte_eth_ring.h>
#include <rte_ethdev.h>

// The driver has 16 queues at most, so further workers get devices of their own.
enum { QUEUES = 16, DEVICES = WORLD_PORTS * WORLD_WORKERS_MAX / QUEUES, RING = 1024 };

static struct rte_ring *in[DEVICES][QUEUES], *out[DEVICES][QUEUES];

// A world installs its mappings before its workers have machines, and needs no sockets.
int __wrap_worker_open_port(struct worker *worker, unsigned own, uint16_t port);
int __wrap_worker_open_port(struct worker *worker, unsigned own, uint16_t port)
{
	(void)worker, (void)own, (void)port;
	return 0;
}

static void open_port(uint16_t port, struct rte_mempool *pool)
{
	const struct rte_eth_conf configuration = {0};
	char name[16];
	snprintf(name, sizeof(name), "wire%u", port);
	for (unsigned q = 0; q < QUEUES; q++) {
		in[port][q] = machine_ring_create("in", RING);
		out[port][q] = machine_ring_create("out", RING);
		if (in[port][q] == NULL || out[port][q] == NULL)
			fail("no memory for a ring", NULL);
	}
	bool failed = rte_eth_from_rings(name, in[port], QUEUES, out[port], QUEUES, 0) != port ||
		      rte_eth_dev_configure(port, QUEUES, QUEUES, &configuration);
	for (uint16_t q = 0; q < QUEUES && !failed; q++)
		failed = rte_eth_rx_queue_setup(port, q, RING, 0, NULL, pool) ||
			 rte_eth_tx_queue_setup(port, q, RING, 0, NULL);
	if (failed || rte_eth_dev_start(port))
		fail("no ring port", NULL);
}

static struct worker_machine *open_machine(unsigned worker, unsigned workers)
{
	static struct doorbell main_bell = {.fd = -1};
	static const _Atomic bool stop;
	// The driver counts the packets of neighbouring queues in one cache line.
	const uint16_t queue =
		(uint16_t)(workers < QUEUES ? worker * (QUEUES / workers) : worker % QUEUES);
	const uint16_t first = (uint16_t)(worker / QUEUES * WORLD_PORTS);
	struct worker_machine *machine = machine_create(&main_bell, &stop);
	if (machine == NULL)
		fail("no memory for a worker", NULL);
	machine->queue_count = 1;
	machine->queues[0].device = first;
	machine->queues[0].queue = queue;
	machine->port_count = WORLD_PORTS;
	machine->worker_count = workers;
	for (unsigned port = 0; port < WORLD_PORTS; port++) {
		machine->transmit[port].own = true;
		machine->transmit[port].device = (uint16_t)(first + port);
		machine->transmit[port].queue = queue;
	}
	return machine;
}

static void connect_workers(struct worker *from, struct worker *to)
{
	struct handoff *handoff = handoff_create();
	if (handoff == NULL)
		fail("no memory for a ring", NULL);
	handoff->bell = &to->machine->rest.bell;
	from->machine->handed_out[to->id] = handoff;
	to->machine->handed_in[from->id] = handoff->ring;
}

void ring_ports_open(struct mapping_world *world, struct rte_mempool *pool)
{
	for (unsigned port = 0; port < DEVICES; port++)
		open_port((uint16_t)port, pool);
	for (unsigned w = 0; w < world->worker_count; w++) {
		world->workers[w]->machine = open_machine(w, world->worker_count);
		for (unsigned other = 0; other < w; other++) {
			connect_workers(world->workers[w], world->workers[other]);
			connect_workers(world->workers[other], world->workers[w]);
		}
	}
}

void ring_ports_close(struct mapping_world *world)
{
	for (unsigned w = 0; w < world->worker_count; w++) {
		machine_free(world->workers[w]->machine);
		world->workers[w]->machine = NULL;
	}
	for (unsigned port = 0; port < DEVICES; port++) {
		rte_eth_dev_stop((uint16_t)port);
		for (unsigned q = 0; q < QUEUES; q++) {
			machine_ring_free(in[port][q]);
			machine_ring_free(out[port][q]);
		}
	}
}

void ring_ports_offer(const struct worker *worker, struct rte_mbuf **mbufs, unsigned count)
{
	if (rte_ring_sp_enqueue_bulk(
		    in[worker->machine->queues[0].device][worker->machine->queues[0].queue],
		    (void **)mbufs, count, NULL) != count)
		fail("the port's ring is full", NULL);
}

unsigned ring_ports_collect(const struct worker *worker, struct rte_mbuf **mbufs, unsigned most)
{
	unsigned sent = 0;
	for (unsigned port = 0; port < WORLD_PORTS; port++)
		sent += rte_ring_sc_dequeue_burst(out[worker->machine->transmit[port].device]
						     [worker->machine->queues[0].queue],
			(void **)mbufs + sent, most - sent, NULL);
	return sent;
}

unsigned ring_ports_drain(const struct worker *worker)
{
	struct rte_mbuf *mbufs[RING];
	for (unsigned reason = 0; reason < RTE_DIM(worker->stats.drop); reason++)
		if (worker->stats.drop[reason] != 0)
			fail("a packet was dropped", stats_drop_names[reason]);
	const unsigned sent = ring_ports_collect(worker, mbufs, RING);
	rte_pktmbuf_free_bulk(mbufs, sent);
	return sent;
}
