// SPDX-License-Identifier: BSD-3-Clause
// See flow_cache.h.
#include "dataplane/table/flow_cache.h"

#include "dataplane/table/memory.h"

#include <sodium.h>

#include <errno.h>

enum { HUGEPAGE = 2 << 20, FIRST_ENTRIES = HUGEPAGE / sizeof(struct flow_entry) };

// ---- memory ----

int flow_cache_open(struct flow_cache *cache, uint32_t capacity)
{
	const uint32_t buckets = flow_table_buckets(capacity);
	*cache = (struct flow_cache){
		.table = {.buckets = table_huge_pages_take(buckets, sizeof(struct flow_bucket)),
			.mask = buckets - 1,
			.capacity = capacity},
		.flows = table_huge_pages_take(capacity + 1, sizeof(struct flow_entry)),
		.pairs = table_huge_pages_take(capacity + 1, sizeof(struct flow_pair)),
		.links = table_pages_take(capacity + 1, sizeof(struct flow_link)),
		.size = capacity + 1,
		.end = FLOW_NONE + 1,
	};
	randombytes_buf(&cache->key, sizeof(cache->key));
	return cache->table.buckets && cache->flows && cache->pairs && cache->links ? 0 : -ENOMEM;
}

// Writes to each hugepage, and changes no byte: a worker also starts again with live entries.
static void prefault(void *memory, size_t size)
{
	for (size_t at = 0; at < size; at += HUGEPAGE / 2)
		__atomic_fetch_or((volatile uint8_t *)memory + at, 0, __ATOMIC_RELAXED);
}

void flow_cache_prefault(struct flow_cache *cache)
{
	const size_t entries = cache->size < FIRST_ENTRIES ? cache->size : FIRST_ENTRIES;
	prefault(
		cache->table.buckets, ((size_t)cache->table.mask + 1) * sizeof(struct flow_bucket));
	prefault(cache->flows, entries * sizeof(struct flow_entry));
	prefault(cache->pairs, entries * sizeof(struct flow_pair));
}

static void wipe(struct flow_cache *cache, uint32_t index)
{
	const unsigned is_pair = flow_is_pair(&cache->flows[index]);
	flow_table_remove(
		&cache->table, cache->links[index].hash, index | is_pair << FLOW_INDEX_PAIR_SHIFT);
	if (is_pair)
		table_memory_wipe(&cache->pairs[index], sizeof(struct flow_pair));
	table_memory_wipe(&cache->flows[index], sizeof(struct flow_entry));
	cache->links[index] = (struct flow_link){.next = cache->first_free};
	cache->first_free = index;
	cache->pair_count -= is_pair;
}

void flow_cache_close(struct flow_cache *cache)
{
	for (uint32_t index = FLOW_NONE + 1; index < cache->end; index++)
		if (cache->flows[index].rest != 0)
			wipe(cache, index);
	table_pages_drop(
		cache->table.buckets, (size_t)cache->table.mask + 1, sizeof(struct flow_bucket));
	table_pages_drop(cache->flows, cache->size, sizeof(struct flow_entry));
	table_pages_drop(cache->pairs, cache->size, sizeof(struct flow_pair));
	table_pages_drop(cache->links, cache->size, sizeof(struct flow_link));
	table_memory_wipe(cache, sizeof(*cache));
}

// ---- changes ----

bool flow_cache_add(struct flow_cache *cache, struct flow_chain *chain,
	const struct flow_entry *flow, const struct flow_pair *pair, const struct flow_link *link)
{
	const uint32_t index = cache->first_free != FLOW_NONE ? cache->first_free : cache->end;
	// The table has a slot for each entry, so it also refuses an index behind the arrays.
	if (flow_table_insert(&cache->table, link->hash,
		    index | flow_is_pair(flow) << FLOW_INDEX_PAIR_SHIFT) < 0)
		return false;
	if (index == cache->end)
		cache->end++;
	else
		cache->first_free = cache->links[index].next;
	cache->flows[index] = *flow;
	if (pair != NULL)
		cache->pairs[index] = *pair;
	cache->pair_count += flow_is_pair(flow);
	cache->links[index] = (struct flow_link){link->hash, chain->first, link->session};
	*chain = (struct flow_chain){index, chain->count + 1};
	return true;
}

void flow_cache_remove(struct flow_cache *cache, struct flow_chain *chain, uint32_t index)
{
	uint32_t *link = &chain->first;
	while (*link != index)
		link = &cache->links[*link].next;
	*link = cache->links[index].next;
	chain->count--;
	wipe(cache, index);
}

void flow_cache_forget(struct flow_cache *cache, struct flow_chain *chain)
{
	while (chain->first != FLOW_NONE)
		flow_cache_remove(cache, chain, chain->first);
}

uint32_t flow_cache_sweep(struct flow_cache *cache, uint64_t now, uint64_t hz, unsigned *budget)
{
	const uint64_t step = hz / cache->end;
	if (cache->pair_count == 0)
		cache->swept_at = now;
	else if (now - cache->swept_at > hz)
		cache->swept_at = now - hz;
	for (; *budget > 0 && now - cache->swept_at > step; --*budget) {
		cache->swept_at += step;
		const uint32_t index = cache->swept = (cache->swept + 1) % cache->end;
		if (flow_is_pair(&cache->flows[index]) &&
			!flow_pair_is_current(&cache->pairs[index]))
			return index;
	}
	return FLOW_NONE;
}
