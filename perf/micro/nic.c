// SPDX-License-Identifier: BSD-3-Clause
// Scenario nic: cycles per packet of the worker's whole turn behind a modelled NIC, in one thread.
// As behind a pci port, packets wait outside the L2 cache, the pool is the daemon's, and a sent
// buffer is freed one ring later. Freeing and refilling are timed. The NIC's descriptors and
// doorbells are not modelled.
//
// Each line on standard input starts one measurement, which prints a JSON line.
#include "dataplane/server/pool.h"
#include "dataplane/table/ciphers.h"
#include "dataplane/worker/worker_machine.h"
#include "perf/generator/fail.h"
#include "perf/world/browser_world.h"
#include "perf/world/carrier.h"
#include "perf/world/ring_ports.h"

#include <rte_cycles.h>
#include <rte_eal.h>
#include <rte_ethdev.h>
#include <rte_mbuf.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
	POOL = 8191,
	POSTED = 4096,  // buffers in the receive ring
	KEPT = 1024,    // buffers in the transmit ring
	SIZE = 154,     // of a channel's payload
	PASSES = 9,     // over the receive ring, in a measurement
	PAUSE = 400000, // cycles; a longer turn was interrupted, and does not count
};

struct nic {
	struct mapping_world world;
	struct browser_senders senders; // none: the lab's channels
	struct rte_mempool *pool;
	struct rte_mbuf *posted[POSTED], *kept[KEPT];
	unsigned at; // the current burst's place in `posted`
	uint64_t random, frames;
	uint64_t clock;           // of the wiping, in cycles; it runs only in the worker's turns
	uint64_t packets, cycles; // of this measurement
};

static uint64_t draw(struct nic *nic)
{
	nic->random = nic->random * 6364136223846793005u + 1442695040888963407u;
	return nic->random >> 20;
}

static void write_frame(struct nic *nic, struct rte_mbuf *mbuf)
{
	const struct mapping_world *world = &nic->world;
	if (nic->senders.all) {
		while (!browser_world_frame(world, &nic->senders, draw(nic), mbuf))
			;
		return;
	}
	// Every mapping once each way first, because a first packet has to find its next hop.
	const uint64_t n = nic->frames < 2ull * world->mappings ? nic->frames++ : draw(nic);
	world_frame(world, 0, (uint32_t)(n % world->mappings),
		n / world->mappings % 2 ? WORLD_PEER_TO_CLIENT : WORLD_CLIENT_TO_PEER, SIZE, mbuf);
}

// Does a driver's work on buffers, inside the worker's call of rte_eth_rx_burst.
static uint16_t refill(uint16_t port, uint16_t queue, struct rte_mbuf **mbufs, uint16_t count,
	uint16_t most, void *argument)
{
	struct nic *nic = argument;
	struct rte_mbuf **sent = nic->kept + nic->at % KEPT;
	(void)queue, (void)most;
	for (unsigned i = 0; i < count; i++)
		mbufs[i]->port = port;
	if (sent[0])
		rte_mempool_put_bulk(nic->pool, (void **)sent, BURST_MAX);
	if (rte_mempool_get_bulk(nic->pool, (void **)nic->posted + nic->at, BURST_MAX))
		fail("no packet buffers", NULL);
	return count;
}

// Fills the receive ring, and lets the worker empty it.
static void pass(struct nic *nic)
{
	struct worker *worker = nic->world.workers[0];
	uint64_t next_expiry = UINT64_MAX;
	for (unsigned i = 0; i < POSTED; i++)
		write_frame(nic, nic->posted[i]);
	for (nic->at = 0; nic->at < POSTED; nic->at += BURST_MAX) {
		const uint64_t start = rte_rdtsc();
		ring_ports_offer(worker, nic->posted + nic->at, BURST_MAX);
		worker_turn(worker, nic->world.now, &next_expiry);
		launder_turn(worker, &worker->machine->launder, nic->clock, true);
		const unsigned sent =
			ring_ports_collect(worker, nic->kept + nic->at % KEPT, BURST_MAX);
		const uint64_t cycles = rte_rdtsc_precise() - start;
		if (sent != BURST_MAX) {
			ring_ports_drain(worker); // names the reason
			fail("a packet was lost", NULL);
		}
		if (cycles <= PAUSE) {
			nic->packets += BURST_MAX;
			nic->cycles += cycles;
			nic->clock += cycles;
		}
	}
}

static void measure(struct nic *nic)
{
	pass(nic); // another program has had the caches
	nic->packets = nic->cycles = 0;
	for (unsigned i = 0; i < PASSES; i++)
		pass(nic);
	printf("{\"cycles\":%.1f}\n", (double)nic->cycles / (double)nic->packets);
	fflush(stdout);
}

static void open_nic(struct nic *nic, bool has_browsers, unsigned count, bool wipes)
{
	static struct carrier carrier = {.seed = 1, .family = NET_IPV4, .divisor = 1};
	struct rte_mempool *pool;
	if (pool_create(POOL, RTE_MBUF_DEFAULT_BUF_SIZE, wipes ? POOL_SCRUBBED : 0, &pool) ||
		rte_mempool_get_bulk(pool, (void **)nic->posted, POSTED))
		fail("no packet buffers", NULL);
	nic->pool = pool;
	if (has_browsers) {
		(void)ciphers_open(1);
		world_open_carrier(&nic->world, WORLD_EMPTY, &carrier, 1, 2 * count, nic->pool);
		browser_world_install(&nic->world, count, &nic->senders);
	} else {
		world_open(&nic->world, 1, count, nic->pool);
	}
	ring_ports_open(&nic->world, nic->pool);
	if (rte_eth_add_rx_callback(0, 0, refill, nic) == NULL)
		fail("this DPDK has no receive callbacks", NULL);
	struct worker_machine *machine = nic->world.workers[0]->machine;
	machine->scrubs = wipes;
	for (unsigned port = 0; port < WORLD_PORTS; port++)
		machine->transmit[port].keeps = wipes;
	// Nearly every sender's first packet passes before the first measurement.
	for (unsigned i = 0; i < 8 + (has_browsers ? 12 : 2) * count / POSTED; i++)
		pass(nic);
}

int main(int argc, char **argv)
{
	static struct nic nic = {.random = 1};
	const int used = rte_eal_init(argc, argv);
	if (used < 0)
		return 1;
	argv += used;
	const unsigned count = argc - used == 4 ? (unsigned)strtoul(argv[2], NULL, 10) : 0;
	if (count == 0) {
		fprintf(stderr, "usage: nic [EAL OPTIONS] -- browsers|channels COUNT wipe|plain\n");
		return 2;
	}
	open_nic(&nic, strcmp(argv[1], "browsers") == 0, count, strcmp(argv[3], "wipe") == 0);
	for (int c; (c = getchar()) != EOF;)
		if (c == '\n')
			measure(&nic);
	free(nic.senders.all);
	ring_ports_close(&nic.world);
	world_close(&nic.world);
	rte_eal_cleanup();
	return 0;
}
