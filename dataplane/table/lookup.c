// SPDX-License-Identifier: BSD-3-Clause
// See lookup.h. Owner worker.
#include "dataplane/table/lookup.h"

#include "dataplane/table/fetch.h"

static_assert(sizeof(struct client_key) == sizeof(struct peer_key), "of one shape");

// One direction of a burst on its way through the steps.
struct search {
	struct flow_table table;
	const void *pool; // of the entries
	size_t size;      // of one
	struct mappings_wanted *wanted;
	uint64_t second; // a bit for each key without a candidate in its first bucket
};
static_assert(BURST_MAX <= 64, "a bit for each key");

static inline __attribute__((always_inline)) void hash_all(
	const struct mappings *m, const struct search *s)
{
	const struct keyed_hash_key key = m->key;
	struct mappings_wanted *w = s->wanted;
	const unsigned count = w->count;
	for (unsigned i = 0; i < count; i++) {
		w->hash[i] = keyed_hash(&key, w->key[i].words, 3);
		w->line[i] = &s->table.buckets[flow_table_bucket(&s->table, w->hash[i])];
		fetch_start(w->line[i]);
	}
}

static inline const struct flow_bucket *second_bucket(const struct flow_table *table, uint64_t hash)
{
	return &table->buckets[flow_table_other(
		table, flow_table_bucket(table, hash), flow_table_signature(hash))];
}

static inline __attribute__((always_inline)) void try_first(struct search *s)
{
	struct mappings_wanted *w = s->wanted;
	const unsigned count = w->count;
	fetch_wait(w->line, count);
	for (unsigned i = 0; i < count; i++) {
		if (__builtin_expect(
			    flow_table_candidate(w->line[i], w->hash[i], &w->session[i]), 1)) {
			w->line[i] = (const uint8_t *)s->pool + w->session[i] * s->size;
		} else {
			w->line[i] = second_bucket(&s->table, w->hash[i]);
			s->second |= 1ull << i;
		}
		fetch_start(w->line[i]);
	}
}

static inline __attribute__((always_inline)) void try_second(const struct search *s)
{
	struct mappings_wanted *w = s->wanted;
	for (uint64_t left = s->second; left != 0; left &= left - 1) {
		const unsigned i = (unsigned)__builtin_ctzll(left);
		if (flow_table_candidate(w->line[i], w->hash[i], &w->session[i])) {
			w->line[i] = (const uint8_t *)s->pool + w->session[i] * s->size;
			fetch_start(w->line[i]);
		} else {
			w->session[i] = MAPPINGS_NONE;
		}
	}
}

// Compares all of both buckets, after a candidate that shares only the signature. cold: gcc would
// otherwise make each matching key take several jumps.
static __attribute__((noinline, cold)) void search_again(const void *pool,
	const struct flow_table *table, flow_table_match *match, struct mappings_wanted *w,
	size_t i)
{
	w->session[i] = flow_table_find(table, w->hash[i], match, pool, &w->key[i]);
}

static inline __attribute__((always_inline)) void compare(const void *pool,
	const struct flow_table *table, flow_table_match *match, struct mappings_wanted *w)
{
	const unsigned count = w->count;
	fetch_wait(w->line, count);
	for (size_t i = 0; i < count; i++) {
		uint32_t found = w->session[i];
		if (__builtin_expect(found != FLOW_TABLE_NONE, 1) &&
			!match(pool, found, &w->key[i]))
			search_again(pool, table, match, w, i);
	}
}

void mappings_fetch(const struct mappings *m, struct mappings_wanted wanted[MAPPINGS_SIDES])
{
	struct search channels = {.table = m->by_channel,
		.pool = m->sessions,
		.size = sizeof(*m->sessions),
		.wanted = &wanted[MAPPINGS_CHANNELS]};
	struct search peers = {.table = m->by_peer,
		.pool = m->sessions,
		.size = sizeof(*m->sessions),
		.wanted = &wanted[MAPPINGS_PEERS]};
	hash_all(m, &channels);
	hash_all(m, &peers);
	try_first(&channels);
	try_first(&peers);
	try_second(&channels);
	try_second(&peers);
}

void mappings_compare(
	const struct mappings *m, struct mappings_wanted *wanted, enum mappings_side side)
{
	if (side == MAPPINGS_CHANNELS)
		compare(m->sessions, &m->by_channel, session_matches_channel, wanted);
	else
		compare(m->sessions, &m->by_peer, session_matches_peer, wanted);
}

void mappings_find_clients(const struct mappings *m, struct mappings_wanted *wanted)
{
	struct search search = {.table = m->by_client,
		.pool = m->allocations,
		.size = sizeof(*m->allocations),
		.wanted = wanted};
	hash_all(m, &search);
	try_first(&search);
	try_second(&search);
	compare(m->allocations, &m->by_client, allocation_matches_client, wanted);
}

void mappings_find_permissions(const struct mappings *m, struct mappings_wanted *wanted)
{
	struct search search = {.table = m->by_permission,
		.pool = m->permissions,
		.size = sizeof(*m->permissions),
		.wanted = wanted};
	hash_all(m, &search);
	try_first(&search);
	try_second(&search);
	compare(m->permissions, &m->by_permission, permission_matches, wanted);
}
