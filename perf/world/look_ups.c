// SPDX-License-Identifier: BSD-3-Clause
// See look_ups.h.
#include "perf/world/look_ups.h"

#include "dataplane/table/fetch.h"
#include "dataplane/table/leases_burst.h"
#include "perf/generator/fail.h"
#include "perf/world/native_world.h"

#include <rte_hash.h>
#include <rte_hash_crc.h>

#include <stdlib.h>
#include <string.h>

const char *const look_up_names[LOOK_UPS] = {"ours", "rte_hash", "none", "bare"};
enum look_up look_up;

static struct rte_hash *hash_flows;
static const void *known[BURST_MAX]; // the entries or leases of a burst

// ---- channels ----

void __real_flow_cache_fetch(const struct flow_cache *cache, struct flow_search *search);
void __wrap_flow_cache_fetch(const struct flow_cache *cache, struct flow_search *search);

static void find_by_hash(const struct flow_cache *cache, struct flow_search *search, unsigned count)
{
	const void *keys[BURST_MAX];
	void *data[BURST_MAX];
	uint64_t hits = 0;
	for (unsigned i = 0; i < count; i++)
		keys[i] = &search->packet[i].key;
	rte_hash_lookup_bulk_data(hash_flows, keys, count, &hits, data);
	for (unsigned i = 0; i < count; i++)
		search->line[i] = hits >> i & 1 ? data[i] : &cache->flows[FLOW_NONE];
}

static void fetch_buckets(
	const struct flow_cache *cache, struct flow_search *search, unsigned count)
{
	const struct keyed_hash_key key = cache->key;
	const struct flow_table table = cache->table;
	for (unsigned i = 0; i < count; i++) {
		const uint64_t hash = keyed_hash(&key, (const uint64_t *)&search->packet[i].key, 4);
		fetch_start(search->line[i] = &table.buckets[flow_table_bucket(&table, hash)]);
	}
	fetch_wait(search->line, count);
}

void __wrap_flow_cache_fetch(const struct flow_cache *cache, struct flow_search *search)
{
	const unsigned count = (unsigned)search->count;
	if (look_up == LOOK_UP_OURS) {
		__real_flow_cache_fetch(cache, search);
		return;
	}
	search->pairs = 0;
	if (look_up == LOOK_UP_BARE)
		fetch_buckets(cache, search, count);
	if (look_up == LOOK_UP_HASH)
		find_by_hash(cache, search, count);
	else
		memcpy(search->line, known, sizeof(known));
	if (look_up != LOOK_UP_NONE) {
		fetch_start_all(search->line, count);
		fetch_wait(search->line, count);
	}
}

// Returns the number of the mapping whose peer has that address and port, both in network order.
static uint32_t mapping_of(uint64_t address, uint32_t port)
{
	return (uint32_t)(__builtin_bswap16((uint16_t)port) - 30000) << 16 |
	       __builtin_bswap16((uint16_t)(address >> 16));
}

void look_ups_open(struct mapping_world *world)
{
	const struct flow_cache *cache = &world->workers[0]->mappings->flows;
	const struct rte_hash_parameters parameters = {
		.name = "flows",
		.entries = cache->size + cache->size / 8,
		.key_len = offsetof(struct flow_key, peer), // all that a channel's key has
		.hash_func = rte_hash_crc,
		.extra_flag = RTE_HASH_EXTRA_FLAGS_RW_CONCURRENCY_LF,
	};
	hash_flows = rte_hash_create(&parameters);
	world->flow = calloc(world->mappings, sizeof(*world->flow));
	if (hash_flows == NULL || world->flow == NULL)
		fail("no memory for rte_hash", NULL);
	for (uint32_t i = FLOW_NONE + 1; i < cache->end; i++) {
		struct flow_entry *flow = &cache->flows[i];
		if (rte_hash_add_key_data(hash_flows, flow->source, flow))
			fail("rte_hash is full", NULL);
		if (flow->owner >> FLOW_FRAMING_SHIFT == FLOW_BARE)
			world->flow[mapping_of(flow->out.ipv4.addresses >> 32, flow->ports >> 16)]
				   [WORLD_CLIENT_TO_PEER] = i;
		else
			world->flow[mapping_of(flow->source[0], (uint32_t)flow->rest)]
				   [WORLD_PEER_TO_CLIENT] = i;
	}
}

void look_ups_close(void)
{
	rte_hash_free(hash_flows);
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
	memcpy(burst->line, known, sizeof(known));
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

// For `none` it also reads the entries into the cache. The fence in front of the clock waits
// for these loads. Prefetches would not do: nothing waits for them, and the burst then misses the
// cache line by line, which takes longer than a look-up.
void look_ups_know(const struct mapping_world *world, const uint32_t which[static BURST_MAX],
	const enum world_way ways[static BURST_MAX])
{
	const struct flow_entry *flows = world->workers[0]->mappings->flows.flows;
	for (unsigned i = 0; i < BURST_MAX && look_up >= LOOK_UP_NONE; i++) {
		if (ways[i] == WORLD_ADDRESS) {
			known[i] = &world->native->leases->entries[world->native->lease[which[i]]];
			continue;
		}
		known[i] = &flows[world->flow[which[i]][ways[i]]];
		if (look_up == LOOK_UP_NONE)
			(void)*(const volatile uint8_t *)known[i];
	}
}
