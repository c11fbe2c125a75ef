// SPDX-License-Identifier: BSD-3-Clause
// Scenario path: cycles per relayed packet of the worker's own stage functions (pipeline_run, from
// the received mbuf to the finished frame at the door), over packets in memory, mappings in random
// order. Only the look-up is exchanged (world/look_ups.h). Data by handle and data by address run
// beside a channel with the same two ends. `bare` and `address-bare` measure the bare look-up.
//
// The sides of a ratio alternate in slices of about a millisecond. The speed of a virtual core
// changes with the other work of its host, and such a change must hit all sides alike.
//
// wrap: flow_cache_fetch
// wrap: leases_burst_find
// wrap: leases_burst_read
#include "dataplane/stage/pipeline.h"
#include "dataplane/table/meters.h"
#include "lib/wire/headers_plain.h"
#include "lib/wire/stun.h"
#include "perf/world/doors.h"
#include "perf/world/look_ups.h"
#include "perf/world/native_world.h"

#include <rte_cycles.h>
#include <rte_eal.h>
#include <rte_mbuf.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { BURSTS = 4, SIZE = 160, POOL = 8191, BOTH_WAYS = 2 };
enum { SLICE_ROUNDS = 10, SLICE_WARM_ROUNDS = 2 }; // a round is BURSTS bursts

// ---- measuring ----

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

static double median_of(double *values, unsigned count)
{
	qsort(values, count, sizeof(*values), compare);
	return values[count / 2];
}

// One of the things that a run compares, and its cycles per packet in each burst.
struct subject {
	const char *name;
	enum look_up look_up;
	unsigned way; // an enum world_way, unless mixed
	bool mixed;
	struct mapping_world *world; // NULL: that of the run
	struct meter_limits *limits; // NULL: none
	unsigned bursts;
	double *cycles, *stage[STATS_STAGE_COUNT];
};

struct run {
	struct mapping_world *world;
	struct rte_mbuf *mbufs[BURSTS][BURST_MAX];
	unsigned rounds; // that count, of each subject
	unsigned size;   // application bytes of a packet
	uint64_t random;
};

static void time_burst(struct run *run, struct subject *subject, struct rte_mbuf **mbufs)
{
	struct worker *worker = run->world->workers[0];
	finished = 0;
	memset(worker->stats.stage, 0, sizeof(worker->stats.stage));
	const uint64_t start = rte_rdtsc_precise();
	pipeline_run(worker, 0, mbufs, BURST_MAX, run->world->now);
	const uint64_t end = rte_rdtsc_precise();
	if (finished != BURST_MAX)
		lost("lost");
	run->world->now += end - start; // budgets regain bytes, as in a busy worker
	const unsigned at = subject->bursts++;
	subject->cycles[at] = (double)(end - start) / BURST_MAX;
	for (unsigned s = 0; s < STATS_STAGE_COUNT; s++)
		subject->stage[s][at] = (double)worker->stats.stage[s].cycles / BURST_MAX;
}

static void time_round(struct run *run, struct subject *subject)
{
	uint32_t which[BURSTS][BURST_MAX];
	enum world_way ways[BURSTS][BURST_MAX];
	for (unsigned b = 0; b < BURSTS; b++)
		for (unsigned i = 0; i < BURST_MAX; i++) {
			which[b][i] = (uint32_t)(random_next(&run->random) % run->world->mappings);
			ways[b][i] =
				subject->mixed ? random_next(&run->random) >> 40 & 1 : subject->way;
			world_frame(run->world, 0, which[b][i], ways[b][i], run->size,
				run->mbufs[b][i]);
		}
	for (unsigned b = 0; b < BURSTS; b++) {
		look_ups_know(run->world, which[b], ways[b]);
		time_burst(run, subject, run->mbufs[b]);
	}
}

// Measures one slice. Its first rounds train the branch predictor and do not count.
static void time_slice(struct run *run, struct subject *subject)
{
	const unsigned counted = subject->bursts;
	look_up = subject->look_up;
	if (subject->world != NULL)
		run->world = subject->world;
	run->world->workers[0]->limits = subject->limits;
	for (unsigned r = 0; r < SLICE_WARM_ROUNDS; r++) {
		time_round(run, subject);
		subject->bursts = counted;
	}
	for (unsigned r = 0; r < SLICE_ROUNDS && subject->bursts < run->rounds * BURSTS; r++)
		time_round(run, subject);
}

// Prints medians over bursts, which a burst that was interrupted does not move.
static void print_figures(struct subject *subject, const struct run *run)
{
	printf("{\"way\":\"%s\",\"table\":\"%s\",\"mappings\":%u,\"size\":%u,\"cycles\":%.1f",
		subject->name, look_up_names[subject->look_up], run->world->mappings, run->size,
		median_of(subject->cycles, subject->bursts));
	for (unsigned s = 0; s < STATS_STAGE_COUNT; s++) {
		const double cycles = median_of(subject->stage[s], subject->bursts);
		if (cycles > 0)
			printf(",\"%s\":%.1f", stats_stage_names[s], cycles);
	}
	printf("}\n");
	fflush(stdout);
}

// Measures the subjects in alternating slices, and prints a line for each.
static void measure(struct run *run, struct subject *subjects, unsigned count)
{
	const size_t bursts = (size_t)run->rounds * BURSTS;
	for (unsigned i = 0; i < count; i++) {
		subjects[i].cycles = calloc(bursts * (1 + STATS_STAGE_COUNT), sizeof(double));
		if (subjects[i].cycles == NULL)
			lost("without memory");
		for (unsigned s = 0; s < STATS_STAGE_COUNT; s++)
			subjects[i].stage[s] = subjects[i].cycles + (1 + s) * bursts;
	}
	while (subjects[0].bursts < bursts)
		for (unsigned i = 0; i < count; i++)
			time_slice(run, &subjects[i]);
	for (unsigned i = 0; i < count; i++) {
		print_figures(&subjects[i], run);
		free(subjects[i].cycles);
	}
}

// Every mapping once each way: the first packet of a direction makes its entry, by another path
// than the packets after it.
static void warm_up(
	struct mapping_world *world, struct rte_mempool *pool, unsigned first, unsigned last)
{
	struct rte_mbuf *mbufs[BURST_MAX];
	look_up = LOOK_UP_OURS;
	if (rte_pktmbuf_alloc_bulk(pool, mbufs, BURST_MAX))
		lost("without a buffer");
	for (unsigned way = first; way <= last; way++)
		for (uint32_t i = 0; i < world->mappings; i += BURST_MAX) {
			for (unsigned j = 0; j < BURST_MAX; j++)
				world_frame(
					world, 0, (i + j) % world->mappings, way, SIZE, mbufs[j]);
			finished = 0;
			pipeline_run(world->workers[0], 0, mbufs, BURST_MAX, world->now);
			if (finished != BURST_MAX)
				lost("lost");
		}
	rte_pktmbuf_free_bulk(mbufs, BURST_MAX);
}

static void run_ways(struct run *run, unsigned first)
{
	static const char *const names[] = {"client_to_peer", "peer_to_client", "mixed"};
	for (unsigned way = first; way <= BOTH_WAYS; way++) {
		struct subject subjects[LOOK_UP_NONE + 1];
		for (enum look_up table = 0; table <= LOOK_UP_NONE; table++)
			subjects[table] = (struct subject){.name = names[way],
				.look_up = table,
				.way = way,
				.mixed = way == BOTH_WAYS};
		measure(run, subjects, RTE_DIM(subjects));
	}
}

static void run_native(struct run *run, unsigned native, enum look_up table)
{
	struct subject subjects[] = {
		{.name = "client_to_peer", .way = WORLD_CLIENT_TO_PEER},
		{.name = native == WORLD_HANDLE ? "handle" : "address",
			.way = native,
			.look_up = table},
	};
	measure(run, subjects, RTE_DIM(subjects));
}

static void run_bare(struct run *run)
{
	struct subject subjects[] = {
		{.name = "mixed", .mixed = true, .look_up = LOOK_UP_BARE},
		{.name = "mixed", .mixed = true, .look_up = LOOK_UP_NONE},
	};
	measure(run, subjects, RTE_DIM(subjects));
}

// Compares all three bandwidth limits and 1,000 tenants with none. No limit is reached.
static void run_metered(struct run *run)
{
	enum { TENANTS = 1000 };
	static struct meter_limits limits = {.on = true};
	const struct mappings *m = run->world->workers[0]->mappings;
	struct subject subjects[] = {
		{.name = "metered", .mixed = true, .limits = &limits},
		{.name = "mixed", .mixed = true},
	};
	meter_limit_set(&limits.allocation, 1000000000, m->hz);
	meter_limit_set(&limits.relay, 100000000000, m->hz);
	for (unsigned i = 0; i < TENANTS; i++)
		meter_limit_set(&limits.tenants[API_TENANT_FIRST + i], 1000000000, m->hz);
	for (unsigned i = 0; i < m->allocation_pool.size; i++)
		m->meters->allocations[i].tenant = API_TENANT_FIRST + i % TENANTS;
	run->world->workers[0]->limits = &limits;
	warm_up(run->world, run->mbufs[0][0]->pool, WORLD_CLIENT_TO_PEER, WORLD_PEER_TO_CLIENT);
	measure(run, subjects, RTE_DIM(subjects));
}

// Compares indications and packets between two clients with ChannelData. Each kind of mapping has
// tables of its own.
static void run_indications(struct run *run, unsigned repeats)
{
	static const unsigned sizes[] = {172, 1200};
	struct rte_mempool *pool = run->mbufs[0][0]->pool;
	struct mapping_world *channels = run->world, permissions, hairpins;
	world_open_kind(&permissions, WORLD_PERMISSIONS, 1, channels->mappings, pool);
	world_open_kind(&hairpins, WORLD_HAIRPINS, 1, channels->mappings, pool);
	warm_up(&permissions, pool, WORLD_PEER_TO_CLIENT, WORLD_SEND);
	warm_up(&hairpins, pool, WORLD_CLIENT_TO_PEER, WORLD_CLIENT_TO_PEER);
	for (unsigned i = 0; i < repeats * RTE_DIM(sizes); i++) {
		struct subject subjects[] = {
			{.name = "client_to_peer", .world = channels, .way = WORLD_CLIENT_TO_PEER},
			{.name = "peer_to_client", .world = channels, .way = WORLD_PEER_TO_CLIENT},
			{.name = "send", .world = &permissions, .way = WORLD_SEND},
			{.name = "fingerprint",
				.world = &permissions,
				.way = WORLD_SEND_FINGERPRINT},
			{.name = "data", .world = &permissions, .way = WORLD_PEER_TO_CLIENT},
			{.name = "hairpin", .world = &hairpins, .way = WORLD_CLIENT_TO_PEER},
		};
		run->size = sizes[i % RTE_DIM(sizes)];
		measure(run, subjects, RTE_DIM(subjects));
	}
	run->world = channels;
	world_close(&permissions);
	world_close(&hairpins);
}

// 0: the ways of TURN. -1: not known.
static int native_of(const char *word)
{
	if (word == NULL)
		return 0;
	return strcmp(word, "handle") == 0                                         ? WORLD_HANDLE
	       : strcmp(word, "address") == 0 || strcmp(word, "address-bare") == 0 ? WORLD_ADDRESS
	       : strcmp(word, "mixed") == 0 || strcmp(word, "bare") == 0 ||
			       strcmp(word, "metered") == 0 || strcmp(word, "indications") == 0
		       ? 0
		       : -1;
}

int main(int argc, char **argv)
{
	int used = rte_eal_init(argc, argv);
	if (used < 0)
		return 1;
	argc -= used;
	argv += used;
	unsigned first = argc == 5 && strcmp(argv[4], "mixed") == 0 ? BOTH_WAYS : 0;
	const bool bare = argc == 5 && strstr(argv[4], "bare") != NULL;
	int native = argc == 4 || argc == 5 ? native_of(argv[4]) : -1;
	if (native < 0) {
		fprintf(stderr, "usage: path [EAL OPTIONS] -- MAPPINGS REPEATS ROUNDS "
				"[mixed|metered|indications|handle|address|bare|address-bare]\n");
		return 2;
	}
	uint32_t mappings = (uint32_t)strtoul(argv[1], NULL, 10);
	unsigned repeats = (unsigned)strtoul(argv[2], NULL, 10);
	unsigned rounds = (unsigned)strtoul(argv[3], NULL, 10);
	struct rte_mempool *pool = rte_pktmbuf_pool_create(
		"packets", POOL, 0, PACKET_PRIVATE_SIZE, RTE_MBUF_DEFAULT_BUF_SIZE, SOCKET_ID_ANY);
	if (pool == NULL || mappings == 0 || rounds == 0)
		return 1;
	struct mapping_world world;
	struct native_world native_world;
	world_open(&world, 1, mappings, pool);
	warm_up(&world, pool, WORLD_CLIENT_TO_PEER, WORLD_PEER_TO_CLIENT);
	if (native) {
		native_world_open(&native_world, &world, (enum world_way)native);
		world.native = &native_world;
		warm_up(&world, pool, (unsigned)native, (unsigned)native);
	} else {
		look_ups_open(&world);
	}
	struct run run = {
		.world = &world, .rounds = rounds, .size = SIZE, .random = 88172645463325252u};
	for (unsigned b = 0; b < BURSTS; b++)
		if (rte_pktmbuf_alloc_bulk(pool, run.mbufs[b], BURST_MAX))
			lost("without a buffer");
	const bool indications = argc == 5 && strcmp(argv[4], "indications") == 0;
	if (indications)
		run_indications(&run, repeats);
	for (unsigned repeat = 0; repeat < repeats && !indications; repeat++)
		if (native)
			run_native(&run, (unsigned)native, bare ? LOOK_UP_BARE : LOOK_UP_OURS);
		else if (argc == 5 && strcmp(argv[4], "metered") == 0)
			run_metered(&run);
		else if (bare)
			run_bare(&run);
		else
			run_ways(&run, first);
	look_ups_close();
	if (native)
		native_world_close(&native_world);
	world_close(&world);
	rte_mempool_free(pool);
	rte_eal_cleanup();
	return 0;
}
