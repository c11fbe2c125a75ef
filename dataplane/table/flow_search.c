// SPDX-License-Identifier: BSD-3-Clause
// Finds a burst's entries in the flow cache, see flow_cache.h. Owner worker.
#include "dataplane/table/fetch.h"
#include "dataplane/table/flow_cache.h"

static_assert(BURST_MAX <= 64, "a bit for each key");

// Takes the candidate in the bucket that line[n] points to. Returns false if there is none.
static inline __attribute__((always_inline)) bool take_candidate(
	const struct flow_entry *flows, struct flow_search *search, size_t n, uint64_t *pairs)
{
	uint32_t index;
	if (__builtin_expect(!flow_table_candidate(search->line[n], search->hash[n], &index), 0))
		return false;
	search->line[n] = &flows[index & FLOW_INDEX_MASK];
	fetch_start(search->line[n]);
	*pairs |= (uint64_t)(index >> FLOW_INDEX_PAIR_SHIFT) << n;
	return true;
}

void flow_cache_fetch(const struct flow_cache *cache, struct flow_search *search)
{
	const struct keyed_hash_key key = cache->key;
	const struct flow_table table = cache->table;
	const struct flow_entry *flows = cache->flows;
	const size_t count = search->count;
	uint64_t second = 0, pairs = 0;
	for (size_t n = 0; n < count; n++) {
		const uint64_t hash = keyed_hash(&key, (const uint64_t *)&search->packet[n].key, 4);
		search->hash[n] = hash;
		fetch_start(search->line[n] = &table.buckets[flow_table_bucket(&table, hash)]);
	}
	fetch_wait(search->line, (unsigned)count);
	for (size_t n = 0; n < count; n++) {
		if (take_candidate(flows, search, n, &pairs))
			continue;
		const uint64_t hash = search->hash[n];
		search->line[n] = &table.buckets[flow_table_other(
			&table, flow_table_bucket(&table, hash), flow_table_signature(hash))];
		fetch_start(search->line[n]);
		second |= 1ull << n;
	}
	for (; second != 0; second &= second - 1)
		if (!take_candidate(flows, search, (size_t)__builtin_ctzll(second), &pairs))
			search->line[__builtin_ctzll(second)] = &flows[FLOW_NONE];
	search->pairs = pairs;
	for (; pairs != 0; pairs &= pairs - 1)
		fetch_start(flow_pair_of(cache, search->line[__builtin_ctzll(pairs)]));
	fetch_wait(search->line, (unsigned)count);
}
