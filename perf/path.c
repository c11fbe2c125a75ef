// SPDX-License-Identifier: BSD-3-Clause
// Scenario path: cycles per relayed packet of the worker's own stage functions (pipeline_run, from
// the received mbuf to the finished frame at the door), over packets in memory, mappings in random
// order. The look-up is one call per burst (table/lookup.h), and only that is exchanged:
//   ours    the mapping table
//   hash    rte_hash, lock-free readers, bulk look-up, the same keys and the same session lines
//   none    the session is known beforehand and warm: parsing and rewriting alone
// Of the native protocol (data by handle, data by address) there is one way, beside the channel's
// with the same two ends. `apart` times the parts of a packet by address instead: parsing and
// rewriting alone, and its checks alone (native_world_checks).
//
// The sides of a ratio alternate in slices of about a millisecond. The speed of a virtual core
// changes with the other work of its host, and such a change must hit all sides alike.
//
// wrap: mappings_fetch
// wrap: mappings_compare
#include "dataplane/stage/pipeline.h"
#include "dataplane/table/fetch.h"
#include "dataplane/table/lookup.h"
#include "perf/world/doors.h"
#include "perf/world/native_world.h"

#include <rte_cycles.h>
#include <rte_eal.h>
#include <rte_errno.h>
#include <rte_hash.h>
#include <rte_hash_crc.h>
#include <rte_mbuf.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { BURSTS = 4, SIZE = 160, POOL = 8191, BOTH_WAYS = 2 };
enum { SLICE_ROUNDS = 10, SLICE_WARM_ROUNDS = 2 }; // a round is BURSTS bursts

enum look_up { LOOK_UP_OURS, LOOK_UP_HASH, LOOK_UP_NONE, LOOK_UPS };
static const char *const look_up_names[LOOK_UPS] = {"ours", "rte_hash", "none"};

static enum look_up look_up;
static struct rte_hash *hash_channels, *hash_peers;
static uint32_t known[2][BURST_MAX]; // by direction, in the order of the burst

// ---- the look-ups ----

void __real_mappings_fetch(const struct mappings *m, struct mappings_wanted wanted[MAPPINGS_SIDES]);
void __wrap_mappings_fetch(const struct mappings *m, struct mappings_wanted wanted[MAPPINGS_SIDES]);
void __real_mappings_compare(
	const struct mappings *m, struct mappings_wanted *wanted, enum mappings_side side);
void __wrap_mappings_compare(
	const struct mappings *m, struct mappings_wanted *wanted, enum mappings_side side);

// Both tables wait for their session lines here. Only ours still has keys to compare.
void __wrap_mappings_compare(
	const struct mappings *m, struct mappings_wanted *wanted, enum mappings_side side)
{
	if (look_up == LOOK_UP_OURS)
		__real_mappings_compare(m, wanted, side);
	else if (look_up == LOOK_UP_HASH)
		fetch_wait(wanted->line, wanted->count);
}

// Makes the bulk call, and starts to fetch the session lines as ours does.
static void find_by_hash(
	const struct mappings *m, const struct rte_hash *hash, struct mappings_wanted *wanted)
{
	const void *pointers[BURST_MAX];
	void *data[BURST_MAX];
	uint64_t hits = 0;
	const unsigned count = wanted->count;
	if (count == 0)
		return;
	for (unsigned i = 0; i < count; i++)
		pointers[i] = &wanted->key[i];
	rte_hash_lookup_bulk_data(hash, pointers, count, &hits, data);
	for (unsigned i = 0; i < count; i++) {
		uint32_t found = hits >> i & 1 ? (uint32_t)(uintptr_t)data[i] : MAPPINGS_NONE;
		wanted->session[i] = found;
		wanted->line[i] = &m->sessions[found != MAPPINGS_NONE ? found : 0];
		fetch_start(wanted->line[i]);
	}
}

static void know_all(struct mappings_wanted *wanted, const uint32_t *sessions)
{
	memcpy(wanted->session, sessions, wanted->count * sizeof(*sessions));
}

void __wrap_mappings_fetch(const struct mappings *m, struct mappings_wanted wanted[MAPPINGS_SIDES])
{
	switch (look_up) {
	case LOOK_UP_OURS:
		__real_mappings_fetch(m, wanted);
		return;
	case LOOK_UP_HASH:
		find_by_hash(m, hash_channels, &wanted[MAPPINGS_CHANNELS]);
		find_by_hash(m, hash_peers, &wanted[MAPPINGS_PEERS]);
		return;
	default:
		know_all(&wanted[MAPPINGS_CHANNELS], known[WORLD_CLIENT_TO_PEER]);
		know_all(&wanted[MAPPINGS_PEERS], known[WORLD_PEER_TO_CLIENT]);
	}
}

static struct rte_hash *open_hash(const char *name, uint32_t entries, uint32_t key)
{
	struct rte_hash_parameters parameters = {
		.name = name,
		.entries = entries + entries / 8,
		.key_len = key,
		.hash_func = rte_hash_crc,
		.extra_flag = RTE_HASH_EXTRA_FLAGS_RW_CONCURRENCY_LF,
	};
	struct rte_hash *hash = rte_hash_create(&parameters);
	if (hash == NULL) {
		fprintf(stderr, "path: rte_hash of %u entries: %s\n", entries,
			rte_strerror(rte_errno));
		exit(1);
	}
	return hash;
}

static void fill_hashes(const struct mapping_world *world)
{
	const struct mappings *m = world->workers[0]->mappings;
	hash_channels = open_hash("channels", world->mappings, sizeof(struct client_key));
	hash_peers = open_hash("peers", world->mappings, sizeof(struct peer_key));
	for (uint32_t i = 0; i < m->session_pool.size; i++) {
		const struct session *s = &m->sessions[i];
		if (s->channel == 0)
			continue;
		struct client_key channel;
		struct peer_key peer;
		session_keys(s, &channel, &peer);
		void *data = (void *)(uintptr_t)i;
		if (rte_hash_add_key_data(hash_channels, &channel, data) ||
			rte_hash_add_key_data(hash_peers, &peer, data)) {
			fprintf(stderr, "path: rte_hash is full\n");
			exit(1);
		}
	}
}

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
	bool checks; // native_world_checks stands in the place of the stages
	unsigned bursts;
	double *cycles, *stage[STATS_STAGE_COUNT];
};

struct run {
	struct mapping_world *world;
	struct rte_mbuf *mbufs[BURSTS][BURST_MAX];
	unsigned rounds; // that count, of each subject
	uint64_t random;
};

// Reads the session lines of a burst into the cache, and notes them for `none`. The fence in
// front of the clock waits for these loads. Prefetches would not do: nothing waits for them, and
// the burst then misses the cache line by line, which takes longer than a look-up.
static void know_burst(
	const struct mapping_world *world, const uint32_t *which, const enum world_way *ways)
{
	const struct session *sessions = world->workers[0]->mappings->sessions;
	unsigned count[2] = {0, 0};
	for (unsigned i = 0; i < BURST_MAX; i++) {
		const uint32_t session = world->session[which[i]];
		known[ways[i]][count[ways[i]]++] = session;
		(void)*(const volatile uint8_t *)&sessions[session];
	}
}

static void time_burst(struct run *run, struct subject *subject, struct rte_mbuf **mbufs)
{
	struct worker *worker = run->world->workers[0];
	finished = 0;
	memset(worker->stats.stage, 0, sizeof(worker->stats.stage));
	const uint64_t start = rte_rdtsc_precise();
	if (subject->checks)
		finished = native_world_checks(run->world, mbufs);
	else
		pipeline_run(worker, 0, mbufs, BURST_MAX, run->world->now);
	const uint64_t end = rte_rdtsc_precise();
	if (finished != BURST_MAX)
		lost("lost");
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
			world_frame(run->world, 0, which[b][i], ways[b][i], SIZE, run->mbufs[b][i]);
		}
	for (unsigned b = 0; b < BURSTS; b++) {
		if (look_up == LOOK_UP_NONE)
			know_burst(run->world, which[b], ways[b]);
		time_burst(run, subject, run->mbufs[b]);
	}
}

// Measures one slice. Its first rounds train the branch predictor and do not count.
static void time_slice(struct run *run, struct subject *subject)
{
	const unsigned counted = subject->bursts;
	look_up = subject->look_up;
	for (unsigned r = 0; r < SLICE_WARM_ROUNDS; r++) {
		time_round(run, subject);
		subject->bursts = counted;
	}
	for (unsigned r = 0; r < SLICE_ROUNDS && subject->bursts < run->rounds * BURSTS; r++)
		time_round(run, subject);
}

// Prints medians over bursts, which a burst that was interrupted does not move.
static void print_figures(struct subject *subject, uint32_t mappings)
{
	printf("{\"way\":\"%s\",\"table\":\"%s\",\"mappings\":%u,\"cycles\":%.1f", subject->name,
		look_up_names[subject->look_up], mappings,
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
		print_figures(&subjects[i], run->world->mappings);
		free(subjects[i].cycles);
	}
}

// Session indices by mapping, for `none`.
static void learn_sessions(struct mapping_world *world)
{
	const struct mappings *m = world->workers[0]->mappings;
	world->session = calloc(world->mappings, sizeof(*world->session));
	for (uint32_t i = 0; i < m->session_pool.size; i++) {
		const struct session *s = &m->sessions[i];
		if (s->channel == 0)
			continue;
		uint32_t high = (uint32_t)(s->peer_port - 30000);
		world->session[high << 16 | (uint32_t)s->peer[2] << 8 | s->peer[3]] = i;
	}
}

// Every mapping once each way: the first packet of a direction finds its next hop, by another path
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
		struct subject subjects[LOOK_UPS];
		for (enum look_up table = 0; table < LOOK_UPS; table++)
			subjects[table] = (struct subject){.name = names[way],
				.look_up = table,
				.way = way,
				.mixed = way == BOTH_WAYS};
		measure(run, subjects, LOOK_UPS);
	}
}

static void run_native(struct run *run, unsigned native)
{
	struct subject subjects[] = {
		{.name = "client_to_peer", .way = WORLD_CLIENT_TO_PEER},
		{.name = native == WORLD_HANDLE ? "handle" : "address", .way = native},
	};
	measure(run, subjects, RTE_DIM(subjects));
}

static void run_apart(struct run *run)
{
	struct subject subjects[] = {
		{.name = "client_to_peer", .way = WORLD_CLIENT_TO_PEER},
		{.name = "client_to_peer", .way = WORLD_CLIENT_TO_PEER, .look_up = LOOK_UP_NONE},
		{.name = "checks", .way = WORLD_ADDRESS, .checks = true},
	};
	measure(run, subjects, RTE_DIM(subjects));
}

// 0: the ways of TURN. -1: not known.
static int native_of(const char *word)
{
	if (word == NULL)
		return 0;
	return strcmp(word, "handle") == 0    ? WORLD_HANDLE
	       : strcmp(word, "address") == 0 ? WORLD_ADDRESS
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
	const bool apart = argc == 5 && strcmp(argv[4], "apart") == 0;
	int native = apart                    ? WORLD_ADDRESS
		     : first                  ? 0
		     : argc == 4 || argc == 5 ? native_of(argv[4])
					      : -1;
	if (native < 0) {
		fprintf(stderr, "usage: path [EAL OPTIONS] -- MAPPINGS REPEATS ROUNDS "
				"[mixed|handle|address|apart]\n");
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
		fill_hashes(&world);
	}
	if (apart || !native)
		learn_sessions(&world);
	struct run run = {.world = &world, .rounds = rounds, .random = 88172645463325252u};
	for (unsigned b = 0; b < BURSTS; b++)
		if (rte_pktmbuf_alloc_bulk(pool, run.mbufs[b], BURST_MAX))
			lost("without a buffer");
	for (unsigned repeat = 0; repeat < repeats; repeat++)
		if (apart)
			run_apart(&run);
		else if (native)
			run_native(&run, (unsigned)native);
		else
			run_ways(&run, first);
	rte_hash_free(hash_channels);
	rte_hash_free(hash_peers);
	if (native)
		native_world_close(&native_world);
	world_close(&world);
	rte_mempool_free(pool);
	rte_eal_cleanup();
	return 0;
}
