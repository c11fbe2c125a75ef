// SPDX-License-Identifier: BSD-3-Clause
// Scenarios loop and scale: cycles per packet of the worker's whole loop (worker_turn) on ring
// ports in this process, from rte_eth_rx_burst to rte_eth_tx_burst. One lcore per worker; each
// makes its own packets, outside of what is timed, from mappings in random order, and gives the
// worker one full burst a turn. With two workers both run at the same time, and share what workers
// share: ports, relayed ports, routes, the packet pool. With `browsers`, they carry the browsers'
// mix on a carrier's server, and hand packets over. MAPPINGS then counts a worker's calls.
//
// Each line on standard input starts one measurement, which prints a JSON line. So a scenario can
// alternate short measurements with those of its baseline.
#include "dataplane/table/ciphers.h"
#include "dataplane/worker/worker_machine.h"
#include "perf/world/browser_world.h"
#include "perf/world/carrier.h"
#include "perf/world/ring_ports.h"

#include <rte_cycles.h>
#include <rte_eal.h>
#include <rte_launch.h>
#include <rte_lcore.h>
#include <rte_mbuf.h>

#include <stdalign.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SIZE = 160, POOL = 8191, WARM = 64 };

struct lane {
	alignas(RTE_CACHE_LINE_SIZE * 2) struct mapping_world *world;
	struct rte_mempool *pool;
	struct worker *worker;
	const struct browser_senders *senders; // NULL: the lab's channels
	int64_t under_way;                     // packets offered, less those sent
	unsigned rounds;
	uint64_t random, next; // what chooses the next mapping
	double cycles;         // median per packet
	_Atomic unsigned *ready;
	unsigned lanes;
};

static void fail(const char *what)
{
	fprintf(stderr, "loop: %s\n", what);
	exit(1);
}

static int compare(const void *a, const void *b)
{
	double x = *(const double *)a, y = *(const double *)b;
	return (x > y) - (x < y);
}

static uint64_t random_next(uint64_t *state)
{
	*state ^= *state << 13;
	*state ^= *state >> 7;
	*state ^= *state << 17;
	return *state;
}

static void burst_of_browsers(struct lane *lane, struct rte_mbuf **mbufs)
{
	for (unsigned i = 0; i < BURST_MAX;)
		i += browser_world_frame(
			lane->world, lane->senders, random_next(&lane->random), mbufs[i]);
}

// Waits until all lanes have come to their n-th meeting, from 0.
static void meet(const struct lane *lane, unsigned n)
{
	atomic_fetch_add(lane->ready, 1);
	while (atomic_load(lane->ready) < (n + 1) * lane->lanes)
		rte_pause();
}

// Every mapping once each way first: a first packet finds its next hop, later ones know it.
static void burst_make(struct lane *lane, struct rte_mbuf **mbufs)
{
	const struct mapping_world *world = lane->world;
	for (unsigned i = 0; i < BURST_MAX; i++) {
		uint64_t at = lane->next < 2ull * world->mappings ? lane->next++
								  : random_next(&lane->random);
		world_frame(world, lane->worker->id, (uint32_t)(at % world->mappings),
			at / world->mappings & 1 ? WORLD_PEER_TO_CLIENT : WORLD_CLIENT_TO_PEER,
			SIZE, mbufs[i]);
	}
}

static int lane_run(void *argument)
{
	struct lane *lane = argument;
	struct worker *worker = lane->worker;
	struct rte_mbuf *mbufs[BURST_MAX];
	double *cycles = calloc(lane->rounds, sizeof(*cycles));
	uint64_t next_expiry = UINT64_MAX;
	unsigned warm = WARM + (lane->next == 0 ? 2 * lane->world->mappings / BURST_MAX : 0);
	if (cycles == NULL)
		fail("no memory");
	for (unsigned r = 0; r < warm + lane->rounds; r++) {
		if (rte_pktmbuf_alloc_bulk(lane->pool, mbufs, BURST_MAX))
			fail("no packet buffers");
		(lane->senders ? burst_of_browsers : burst_make)(lane, mbufs);
		ring_ports_offer(worker, mbufs, BURST_MAX);
		// A lane that fell behind would let its hand-off ring overflow.
		if (r == 0 || lane->senders)
			meet(lane, r);
		uint64_t start = rte_rdtsc_precise();
		// Deadlines are on the world's clock, which the flood rule has run ahead.
		worker_turn(worker, lane->world->now, &next_expiry);
		uint64_t end = rte_rdtsc_precise();
		lane->under_way += BURST_MAX - (int64_t)ring_ports_drain(worker);
		if (r >= warm)
			cycles[r - warm] = (double)(end - start) / BURST_MAX;
	}
	qsort(cycles, lane->rounds, sizeof(*cycles), compare);
	lane->cycles = cycles[lane->rounds / 2];
	free(cycles);
	return 0;
}

// Runs all lanes at the same time, and prints what they took.
static void measure(struct lane *lanes, unsigned workers)
{
	unsigned lcore = rte_get_main_lcore();
	atomic_store(lanes[0].ready, 0);
	for (unsigned w = 1; w < workers; w++) {
		lcore = rte_get_next_lcore(lcore, 1, 0);
		if (rte_eal_remote_launch(lane_run, &lanes[w], lcore))
			fail("no lcore");
	}
	lane_run(&lanes[0]);
	rte_eal_mp_wait_lcore();
	double rate = 0;
	int64_t lost = 0;
	for (unsigned w = 0; w < workers; w++) {
		const struct worker_machine *machine = lanes[w].worker->machine;
		rate += (double)rte_get_tsc_hz() / lanes[w].cycles;
		lost += lanes[w].under_way -
			(int64_t)(machine->handed_out_count - machine->handed_in_count);
	}
	if (lost != 0)
		fail("a packet was lost");
	printf("{\"workers\":%u,\"mappings\":%u,\"cycles\":%.1f,\"rate\":%.0f}\n", workers,
		lanes[0].world->mappings, lanes[0].cycles, rate);
	fflush(stdout);
}

int main(int argc, char **argv)
{
	static struct mapping_world world;
	static struct lane lanes[WORLD_PORTS];
	static struct browser_senders senders[WORLD_PORTS];
	static struct carrier carrier = {.seed = 1, .family = NET_IPV4, .divisor = 1};
	static _Atomic unsigned ready;
	int used = rte_eal_init(argc, argv);
	if (used < 0)
		return 1;
	argc -= used;
	argv += used;
	const bool has_browsers = argc == 5 && strcmp(argv[4], "browsers") == 0;
	if (argc != 4 && !has_browsers) {
		fprintf(stderr,
			"usage: loop [EAL OPTIONS] -- WORKERS MAPPINGS ROUNDS [browsers]\n");
		return 2;
	}
	unsigned workers = (unsigned)strtoul(argv[1], NULL, 10);
	uint32_t mappings = (uint32_t)strtoul(argv[2], NULL, 10);
	unsigned rounds = (unsigned)strtoul(argv[3], NULL, 10);
	if (workers == 0 || workers > WORLD_PORTS || workers > rte_lcore_count() || mappings == 0 ||
		rounds == 0)
		fail("expected 1 or 2 workers with an lcore each, and mappings and rounds");
	struct rte_mempool *pool = rte_pktmbuf_pool_create("packets", POOL, 256,
		PACKET_PRIVATE_SIZE, RTE_MBUF_DEFAULT_BUF_SIZE, SOCKET_ID_ANY);
	if (pool == NULL)
		fail("no packet buffers");
	if (has_browsers) {
		(void)ciphers_open(workers);
		world_open_carrier(&world, WORLD_EMPTY, &carrier, workers, 2 * mappings, pool);
		browser_world_install(&world, workers * mappings, senders);
	} else {
		world_open(&world, workers, mappings, pool);
	}
	ring_ports_open(&world, pool);
	for (unsigned w = 0; w < workers; w++) {
		struct lane *lane = &lanes[w];
		lane->world = &world;
		lane->pool = pool;
		lane->worker = world.workers[w];
		lane->rounds = rounds;
		lane->random = 88172645463325252u + w;
		lane->ready = &ready;
		lane->lanes = workers;
		lane->senders = has_browsers ? &senders[w] : NULL;
	}
	for (int c; (c = getchar()) != EOF;)
		if (c == '\n')
			measure(lanes, workers);
	for (unsigned w = 0; w < workers; w++)
		free(senders[w].all);
	ring_ports_close(&world);
	world_close(&world);
	rte_eal_cleanup();
	return 0;
}
