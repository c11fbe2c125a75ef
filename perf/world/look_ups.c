// SPDX-License-Identifier: BSD-3-Clause
// See look_ups.h.
#include "perf/world/look_ups.h"

#include "dataplane/table/fetch.h"
#include "dataplane/table/leases_burst.h"
#include "dataplane/table/lookup.h"
#include "perf/world/native_world.h"

#include <rte_errno.h>
#include <rte_hash.h>
#include <rte_hash_crc.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const char *const look_up_names[LOOK_UPS] = {"ours", "rte_hash", "none", "bare"};
enum look_up look_up;

static struct rte_hash *hash_channels, *hash_peers;
static uint32_t known[2][BURST_MAX]; // by direction, in the order of the burst
static const void *known_leases[BURST_MAX];

// ---- channels ----

void __real_mappings_fetch(const struct mappings *m, struct mappings_wanted wanted[MAPPINGS_SIDES]);
void __wrap_mappings_fetch(const struct mappings *m, struct mappings_wanted wanted[MAPPINGS_SIDES]);
void __real_mappings_compare(
	const struct mappings *m, struct mappings_wanted *wanted, enum mappings_side side);
void __wrap_mappings_compare(
	const struct mappings *m, struct mappings_wanted *wanted, enum mappings_side side);

// All tables wait for their session lines here. Only ours still has keys to compare.
void __wrap_mappings_compare(
	const struct mappings *m, struct mappings_wanted *wanted, enum mappings_side side)
{
	if (look_up == LOOK_UP_OURS)
		__real_mappings_compare(m, wanted, side);
	else if (look_up != LOOK_UP_NONE)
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

static void buckets_fetch(
	const struct mappings *m, struct flow_table table, struct mappings_wanted *wanted)
{
	const struct keyed_hash_key key = m->key;
	const unsigned count = wanted->count;
	for (unsigned i = 0; i < count; i++) {
		const uint64_t hash = keyed_hash(&key, wanted->key[i].words, 3);
		fetch_start(wanted->line[i] = &table.buckets[flow_table_bucket(&table, hash)]);
	}
}

static void sessions_fetch(
	const struct session *sessions, struct mappings_wanted *wanted, const uint32_t *indices)
{
	const unsigned count = wanted->count;
	fetch_wait(wanted->line, count);
	know_all(wanted, indices);
	for (unsigned i = 0; i < count; i++)
		fetch_start(wanted->line[i] = &sessions[indices[i]]);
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
	case LOOK_UP_BARE:
		buckets_fetch(m, m->by_channel, &wanted[MAPPINGS_CHANNELS]);
		buckets_fetch(m, m->by_peer, &wanted[MAPPINGS_PEERS]);
		sessions_fetch(
			m->sessions, &wanted[MAPPINGS_CHANNELS], known[WORLD_CLIENT_TO_PEER]);
		sessions_fetch(m->sessions, &wanted[MAPPINGS_PEERS], known[WORLD_PEER_TO_CLIENT]);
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

// Notes the index of each mapping's session.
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

void look_ups_open(struct mapping_world *world)
{
	fill_hashes(world);
	learn_sessions(world);
}

void look_ups_close(void)
{
	rte_hash_free(hash_channels);
	rte_hash_free(hash_peers);
}

// ---- leases ----

void __real_leases_burst_find(const struct leases *leases, struct leases_burst *burst);
void __wrap_leases_burst_find(const struct leases *leases, struct leases_burst *burst);
void __real_leases_burst_read(struct leases_burst *burst, uint32_t tick);
void __wrap_leases_burst_read(struct leases_burst *burst, uint32_t tick);

void __wrap_leases_burst_find(const struct leases *leases, struct leases_burst *burst)
{
	if (look_up != LOOK_UP_BARE) {
		__real_leases_burst_find(leases, burst);
		return;
	}
	fetch_wait(burst->line, burst->count);
	memcpy(burst->line, known_leases, sizeof(known_leases));
	fetch_start_all(burst->line, burst->count);
}

void __wrap_leases_burst_read(struct leases_burst *burst, uint32_t tick)
{
	if (look_up != LOOK_UP_BARE) {
		__real_leases_burst_read(burst, tick);
		return;
	}
	const unsigned count = burst->count;
	fetch_wait(burst->line, count);
	burst->unusual = 0;
	for (unsigned i = 0; i < count; i++) {
		const struct lease *e = burst->line[i];
		memcpy(&burst->device[i].client[0], e->client, sizeof(uint64_t));
		memcpy(&burst->device[i].way, &e->client_port, sizeof(uint64_t));
		burst->device[i].hop_epoch = e->hop_epoch;
	}
}

// ---- before a burst ----

// For `none` it also reads the session lines into the cache. The fence in front of the clock waits
// for these loads. Prefetches would not do: nothing waits for them, and the burst then misses the
// cache line by line, which takes longer than a look-up.
void look_ups_know(const struct mapping_world *world, const uint32_t which[static BURST_MAX],
	const enum world_way ways[static BURST_MAX])
{
	const struct session *sessions = world->workers[0]->mappings->sessions;
	unsigned count[2] = {0, 0};
	for (unsigned i = 0; i < BURST_MAX && look_up >= LOOK_UP_NONE; i++) {
		if (ways[i] == WORLD_ADDRESS) {
			known_leases[i] =
				&world->native->leases->entries[world->native->lease[which[i]]];
			continue;
		}
		const uint32_t session = world->session[which[i]];
		known[ways[i]][count[ways[i]]++] = session;
		if (look_up == LOOK_UP_NONE)
			(void)*(const volatile uint8_t *)&sessions[session];
	}
}
