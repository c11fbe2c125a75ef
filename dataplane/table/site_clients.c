// SPDX-License-Identifier: BSD-3-Clause
// See site_clients.h.
#include "dataplane/table/site_clients.h"

#include "dataplane/table/mappings.h"
#include "dataplane/table/memory.h"
#include "dataplane/table/ticks.h"

#include <sodium.h>
#include <stdatomic.h>
#include <stdlib.h>

// A bucket has two clients on average, so about one in 4,000 overflows.
constexpr unsigned SLOTS = 8;
constexpr uint64_t CLIENTS_OF_BUCKET = 2;
constexpr uint64_t BUCKETS_MAX = 1u << 19;

constexpr unsigned ANSWER_MS = 100;   // all packets are copied while the first claim may be near
constexpr unsigned RETRY_MS = 1000;   // later, one packet in this time
constexpr unsigned CONFIRM_MS = 5000; // then packets ask for a new claim
constexpr unsigned LIFE_MS = 10000;
constexpr unsigned SWEEP_MS = 3000; // a round through the table

enum state : uint8_t { SEARCHED, UNANSWERED, ASSIGNED, CLAIMED };

// A word is   upper half of the tag, never 0 (32) | tick (24) | state (2) | machine (6);   0: free.
constexpr uint32_t TICK_MASK = (1u << 24) - 1;

struct site_clients {
	struct siphash_key key; // not keyed_hash, whose results must stay secret
	uint64_t mask;          // buckets - 1
	uint32_t answer, retry, confirm, life, sweep; // in ticks
	_Atomic uint64_t *words;                      // workers: rw, main: wipes
	atomic_bool is_used; // a word was written, or was seen alive, in this round of the sweep
	// Main only:
	uint64_t swept; // words of this round
	uint32_t swept_tick;
};

static uint32_t ticks_in(unsigned ms, uint64_t hz)
{
	return ticks_deadline(0, ms, hz);
}

struct site_clients *site_clients_create(uint64_t clients, uint64_t hz)
{
	uint64_t buckets = 1;
	while (buckets * CLIENTS_OF_BUCKET < clients && buckets < BUCKETS_MAX)
		buckets *= 2;
	struct site_clients *table = malloc(sizeof(*table));
	if (table == nullptr)
		return nullptr;
	_Atomic uint64_t *words = table_pages_take(buckets, SLOTS * sizeof(*words));
	if (words == nullptr) {
		free(table);
		return nullptr;
	}
	*table = (struct site_clients){.mask = buckets - 1,
		.answer = ticks_in(ANSWER_MS, hz),
		.retry = ticks_in(RETRY_MS, hz),
		.confirm = ticks_in(CONFIRM_MS, hz),
		.life = ticks_in(LIFE_MS, hz),
		.sweep = ticks_in(SWEEP_MS, hz),
		.words = words};
	randombytes_buf(&table->key, sizeof(table->key));
	return table;
}

void site_clients_free(struct site_clients *table)
{
	if (table == nullptr)
		return;
	table_pages_give((void *)table->words, table->mask + 1, SLOTS * sizeof(*table->words));
	sodium_memzero(table, sizeof(*table));
	free(table);
}

uint64_t site_clients_tag(const struct site_clients *table, const struct client_key *client)
{
	return siphash_rounds(&table->key, client->words, 3, 2, 4);
}

// ---- words ----

static uint64_t word_of(uint64_t tag, uint32_t tick, enum state state, unsigned machine)
{
	return (tag >> 32 | 1) << 32 | (tick & TICK_MASK) << 8 | (unsigned)state << 6 | machine;
}

static enum state state_of(uint64_t word)
{
	return (enum state)(word >> 6 & 3);
}

static uint8_t machine_of(uint64_t word)
{
	return word & 63;
}

// Another thread may have written the word a moment after the caller has read its clock.
static uint32_t age_of(const struct site_clients *table, uint64_t word, uint32_t tick)
{
	const uint32_t age = (tick - (uint32_t)(word >> 8)) & TICK_MASK;
	return age > TICK_MASK - table->life ? 0 : age;
}

static bool lives(const struct site_clients *table, uint64_t word, uint32_t tick)
{
	return word != 0 && age_of(table, word, tick) < table->life;
}

struct entry {
	_Atomic uint64_t *at; // nullptr: there is none
	uint64_t word;        // as it was read
};

static struct entry find(const struct site_clients *table, uint64_t tag, uint32_t tick)
{
	_Atomic uint64_t *bucket = &table->words[(tag & table->mask) * SLOTS];
	for (unsigned i = 0; i < SLOTS; i++) {
		const uint64_t word = atomic_load_explicit(&bucket[i], memory_order_relaxed);
		if (word >> 32 == (tag >> 32 | 1) && lives(table, word, tick))
			return (struct entry){&bucket[i], word};
	}
	return (struct entry){};
}

// Returns a free slot, or else the oldest one without a claim.
static struct entry find_room(const struct site_clients *table, uint64_t tag, uint32_t tick)
{
	_Atomic uint64_t *bucket = &table->words[(tag & table->mask) * SLOTS];
	struct entry oldest = {};
	for (unsigned i = 0; i < SLOTS; i++) {
		const uint64_t word = atomic_load_explicit(&bucket[i], memory_order_relaxed);
		if (!lives(table, word, tick))
			return (struct entry){&bucket[i], word};
		if (state_of(word) != CLAIMED &&
			(oldest.at == nullptr ||
				age_of(table, word, tick) > age_of(table, oldest.word, tick)))
			oldest = (struct entry){&bucket[i], word};
	}
	return oldest;
}

// If another thread has changed the slot meanwhile, its word stays.
static void replace(struct site_clients *table, struct entry entry, uint64_t word)
{
	if (entry.at != nullptr && atomic_compare_exchange_strong(entry.at, &entry.word, word) &&
		!atomic_load(&table->is_used))
		atomic_store(&table->is_used, true);
}

// ---- workers ----

struct site_route site_clients_route(const struct site_clients *table, uint64_t tag, uint32_t tick)
{
	const struct entry entry = find(table, tag, tick);
	if (entry.at == nullptr)
		return (struct site_route){.action = SITE_ROUTE_SEARCH};
	const uint32_t age = age_of(table, entry.word, tick);
	if (state_of(entry.word) == CLAIMED)
		return (struct site_route){
			.action = age < table->confirm ? SITE_ROUTE_OWNER : SITE_ROUTE_CONFIRM,
			.machine = machine_of(entry.word)};
	const bool waits = state_of(entry.word) == UNANSWERED && age < table->retry;
	return (struct site_route){.action = waits ? SITE_ROUTE_NOBODY : SITE_ROUTE_SEARCH};
}

void site_clients_search(struct site_clients *table, uint64_t tag, uint32_t tick)
{
	const struct entry entry = find(table, tag, tick);
	const enum state state = state_of(entry.word);
	if (entry.at == nullptr)
		replace(table, find_room(table, tag, tick), word_of(tag, tick, SEARCHED, 0));
	else if (state == ASSIGNED)
		replace(table, entry, word_of(tag, tick, SEARCHED, 0));
	else if (state != CLAIMED && age_of(table, entry.word, tick) >= table->answer)
		replace(table, entry, word_of(tag, tick, UNANSWERED, 0));
}

void site_clients_claim(struct site_clients *table, uint64_t tag, unsigned machine, uint32_t tick)
{
	replace(table, find(table, tag, tick), word_of(tag, tick, CLAIMED, machine));
}

void site_clients_assign(struct site_clients *table, uint64_t tag, unsigned machine, uint32_t tick)
{
	const struct entry entry = find(table, tag, tick);
	replace(table, entry.at != nullptr ? entry : find_room(table, tag, tick),
		word_of(tag, tick, ASSIGNED, machine));
}

int site_clients_machine(const struct site_clients *table, uint64_t tag, uint32_t tick)
{
	const struct entry entry = find(table, tag, tick);
	return entry.at != nullptr && state_of(entry.word) >= ASSIGNED ? machine_of(entry.word)
								       : -1;
}

// ---- main ----

void site_clients_sweep(struct site_clients *table, uint32_t tick)
{
	const uint64_t words = (table->mask + 1) * SLOTS;
	const uint32_t elapsed = tick - table->swept_tick;
	uint64_t due = elapsed < table->sweep ? (words * elapsed + table->sweep - 1) / table->sweep
					      : words;
	table->swept_tick = tick;
	for (; due > 0; due--, table->swept = (table->swept + 1) & (words - 1)) {
		if (table->swept == 0 && !atomic_exchange(&table->is_used, false))
			return;
		_Atomic uint64_t *at = &table->words[table->swept];
		uint64_t word = atomic_load_explicit(at, memory_order_relaxed);
		if (word != 0 &&
			(lives(table, word, tick) ||
				!atomic_compare_exchange_strong(at, &word, 0)) &&
			!atomic_load(&table->is_used))
			atomic_store(&table->is_used, true);
	}
}
