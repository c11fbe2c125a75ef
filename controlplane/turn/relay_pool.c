// SPDX-License-Identifier: BSD-3-Clause
// Pairs of ports in a permutation grouped by home and class; see relay_pool.h.
#include "controlplane/turn/relay_pool.h"

#include <assert.h>
#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

// Order matters: EVEN and BOTH are neighbours, so all pairs with a free even port are one interval.
enum { CLASS_NONE = 0, CLASS_EVEN = 1, CLASS_BOTH = 2, CLASS_ODD = 3 };

// REST_AGAIN: a snapshot has taken the resting port, and it was given back once more.
enum rest { REST_NONE, REST_QUEUED, REST_AGAIN };

// With fewer ports to draw from, a home takes back those that have rested for one step.
enum { CHOICES_ENOUGH = 64 };

static uint32_t index_of(const struct relay_pool *pool, uint16_t port)
{
	return (uint32_t)port - (pool->first & ~1u);
}

static bool can_be_drawn(const struct relay_pool *pool, uint32_t index)
{
	return pool->state[index] == RELAY_PORT_FREE && pool->rest.state[index] == REST_NONE;
}

static unsigned class_of(const struct relay_pool *pool, uint32_t pair)
{
	bool even = can_be_drawn(pool, pair * 2);
	bool odd = can_be_drawn(pool, pair * 2 + 1);
	if (even)
		return odd ? CLASS_BOTH : CLASS_EVEN;
	return odd ? CLASS_ODD : CLASS_NONE;
}

static void swap_places(struct relay_pool *pool, uint32_t a, uint32_t b)
{
	uint16_t pair_a = pool->order[a], pair_b = pool->order[b];
	pool->order[a] = pair_b;
	pool->order[b] = pair_a;
	pool->place[pair_b] = (uint16_t)a;
	pool->place[pair_a] = (uint16_t)b;
}

// The borders of one home's classes.
static uint32_t *starts(struct relay_pool *pool, uint32_t home)
{
	return &pool->start[home * RELAY_PAIR_CLASSES];
}

static void move_class(struct relay_pool *pool, uint32_t pair, unsigned from, unsigned to)
{
	uint32_t *start = starts(pool, pool->home[pair]);
	for (; from < to; from++) {
		swap_places(pool, pool->place[pair], start[from + 1] - 1);
		start[from + 1]--;
	}
	for (; from > to; from--) {
		swap_places(pool, pool->place[pair], start[from]);
		start[from]++;
	}
}

static void set_state(struct relay_pool *pool, uint32_t index, enum relay_port_state state)
{
	unsigned before = class_of(pool, index / 2);
	pool->count[pool->state[index]]--;
	pool->state[index] = (uint8_t)state;
	pool->count[state]++;
	move_class(pool, index / 2, before, class_of(pool, index / 2));
}

static void set_rest(struct relay_pool *pool, uint32_t index, enum rest rest)
{
	const unsigned before = class_of(pool, index / 2);
	pool->rest.state[index] = (uint8_t)rest;
	move_class(pool, index / 2, before, class_of(pool, index / 2));
	if (rest == REST_QUEUED)
		pool->rest.queue[pool->rest.added++ % (pool->pairs * 2)] = (uint16_t)index;
}

// Ends the rest of the ports that were queued before pool->rest.added had this value.
static void wake_until(struct relay_pool *pool, uint64_t added)
{
	while (pool->rest.removed < added) {
		const uint32_t index = pool->rest.queue[pool->rest.removed++ % (pool->pairs * 2)];
		set_rest(pool, index,
			pool->rest.state[index] == REST_AGAIN ? REST_QUEUED : REST_NONE);
	}
}

void relay_pool_give_back(struct relay_pool *pool, uint16_t port)
{
	if (!relay_pool_change(pool, port, RELAY_PORT_ALLOCATED, RELAY_PORT_FREE))
		return;
	const uint32_t index = index_of(pool, port);
	set_rest(pool, index, pool->rest.state[index] == REST_NONE ? REST_QUEUED : REST_AGAIN);
}

void relay_pool_inherit_rest(struct relay_pool *pool, const struct relay_pool *earlier)
{
	for (uint64_t i = earlier->rest.removed; i < earlier->rest.added; i++) {
		const uint16_t port = (uint16_t)((earlier->first & ~1u) +
						 earlier->rest.queue[i % (earlier->pairs * 2)]);
		if (relay_pool_state(pool, port) == RELAY_PORT_FREE)
			set_rest(pool, index_of(pool, port), REST_QUEUED);
	}
}

void relay_pool_step(struct relay_pool *pool)
{
	uint64_t *before = pool->rest.added_before;
	memmove(before + 1, before, RELAY_REST_STEPS * sizeof(*before));
	before[0] = pool->rest.added;
	wake_until(pool, before[RELAY_REST_STEPS]);
}

bool relay_pool_wake(struct relay_pool *pool)
{
	const uint64_t resting = pool->rest.added - pool->rest.removed;
	wake_until(pool, pool->rest.added - resting / 2);
	return resting > 0;
}

// Lays the permutation out anew: a counting sort by home and class.
static void group(struct relay_pool *pool, uint32_t homes)
{
	uint32_t next[RELAY_POOL_GROUPS_MAX * RELAY_PAIR_CLASSES] = {0};
	pool->homes = homes;
	for (uint32_t pair = 0; pair < pool->pairs; pair++)
		next[pool->home[pair] * RELAY_PAIR_CLASSES + class_of(pool, pair)]++;
	uint32_t place = 0;
	for (uint32_t i = 0; i < 2 * homes * RELAY_PAIR_CLASSES; i++) {
		pool->start[i] = place;
		place += next[i];
		next[i] = pool->start[i];
	}
	pool->start[2 * homes * RELAY_PAIR_CLASSES] = place;
	for (uint32_t pair = 0; pair < pool->pairs; pair++) {
		unsigned of = pool->home[pair] * RELAY_PAIR_CLASSES + class_of(pool, pair);
		pool->place[pair] = (uint16_t)next[of];
		pool->order[next[of]++] = (uint16_t)pair;
	}
}

int relay_pool_init(
	struct relay_pool *pool, const struct net_address *address, uint16_t first, uint16_t last)
{
	assert(first <= last);
	*pool = (struct relay_pool){.address = *address, .first = first, .last = last};
	pool->pairs = (uint32_t)last / 2 - first / 2 + 1;
	pool->order = calloc(pool->pairs, sizeof(*pool->order));
	pool->place = calloc(pool->pairs, sizeof(*pool->place));
	pool->state = calloc((size_t)pool->pairs * 2, sizeof(*pool->state));
	pool->home = calloc(pool->pairs, sizeof(*pool->home));
	pool->rest.state = calloc((size_t)pool->pairs * 2, sizeof(*pool->rest.state));
	pool->rest.queue = calloc((size_t)pool->pairs * 2, sizeof(*pool->rest.queue));
	if (pool->order == NULL || pool->place == NULL || pool->state == NULL ||
		pool->home == NULL || pool->rest.state == NULL || pool->rest.queue == NULL) {
		relay_pool_free(pool);
		return -ENOMEM;
	}
	pool->count[RELAY_PORT_OUTSIDE] = pool->pairs * 2;
	group(pool, 1);
	for (uint32_t port = first; port <= last; port++)
		set_state(pool, index_of(pool, (uint16_t)port), RELAY_PORT_FREE);
	return 0;
}

void relay_pool_free(struct relay_pool *pool)
{
	free(pool->order);
	free(pool->place);
	free(pool->state);
	free(pool->home);
	free(pool->rest.state);
	free(pool->rest.queue);
	*pool = (struct relay_pool){0};
}

static uint16_t port_of(const struct relay_pool *pool, uint32_t place, uint32_t half)
{
	return (uint16_t)((pool->first & ~1u) + pool->order[place] * 2u + half);
}

void relay_pool_steer(
	struct relay_pool *pool, unsigned workers, const uint8_t homes[static RELAY_POOL_PAIRS])
{
	bool steered = workers > 0 && workers < RELAY_POOL_HOMES_MAX;
	for (uint32_t pair = 0; pair < pool->pairs; pair++) {
		uint8_t home = steered ? homes[pool->first / 2 + pair] : 0;
		pool->home[pair] = steered && home >= workers ? (uint8_t)workers : home;
	}
	group(pool, steered ? workers + 1 : 1);
	pool->avoided_version = 0;
}

void relay_pool_avoid(struct relay_pool *pool, const struct port_set *ports, uint64_t version)
{
	if (version == pool->avoided_version)
		return;
	pool->avoided_version = version;
	for (uint32_t pair = 0; pair < pool->pairs; pair++) {
		const unsigned even = (pool->first & ~1u) + 2 * pair;
		const bool avoided = (even >= pool->first && port_set_has(ports, even)) ||
				     (even < pool->last && port_set_has(ports, even + 1));
		pool->home[pair] =
			(uint8_t)(pool->home[pair] % pool->homes + (avoided ? pool->homes : 0));
	}
	group(pool, pool->homes);
}

uint32_t relay_pool_available(const struct relay_pool *pool, const struct port_set *busy)
{
	uint32_t count = pool->count[RELAY_PORT_FREE];
	for (int word = pool->first / 64; word <= pool->last / 64; word++)
		for (uint64_t bits = busy->words[word]; bits != 0; bits &= bits - 1) {
			const uint16_t port = (uint16_t)(64 * word + __builtin_ctzll(bits));
			count -= relay_pool_state(pool, port) == RELAY_PORT_FREE;
		}
	return count;
}

// What can be drawn from one home.
struct choices {
	uint32_t even_only, both, odd_only; // pairs
	uint32_t total;                     // ports, or pairs when a pair is asked for
};

enum wish { WISH_ANY, WISH_EVEN, WISH_PAIR };

static struct choices choices_of(struct relay_pool *pool, uint32_t home, enum wish wish)
{
	const uint32_t *start = starts(pool, home);
	struct choices out = {
		.even_only = start[CLASS_BOTH] - start[CLASS_EVEN],
		.both = start[CLASS_ODD] - start[CLASS_BOTH],
		.odd_only = start[CLASS_ODD + 1] - start[CLASS_ODD],
	};
	if (wish == WISH_PAIR)
		out.total = out.both;
	else if (wish == WISH_EVEN)
		out.total = out.even_only + out.both;
	else
		out.total = out.even_only + 2 * out.both + out.odd_only;
	return out;
}

// The drawn-th of a home's choices.
static uint16_t choice(struct relay_pool *pool, uint32_t home, enum wish wish, uint32_t drawn)
{
	const uint32_t *start = starts(pool, home);
	struct choices of = choices_of(pool, home, wish);
	if (wish == WISH_PAIR)
		return port_of(pool, start[CLASS_BOTH] + drawn, 0);
	if (wish == WISH_EVEN || drawn < of.even_only)
		return port_of(pool, start[CLASS_EVEN] + drawn, 0);
	if (drawn < of.even_only + 2 * of.both)
		return port_of(pool, start[CLASS_BOTH] + (drawn - of.even_only) / 2,
			(drawn - of.even_only) % 2);
	return port_of(pool, start[CLASS_ODD] + drawn - of.even_only - 2 * of.both, 1);
}

// Finds the group from which the worker draws. Returns the number of its choices.
static uint32_t own_choices(
	struct relay_pool *pool, enum wish wish, unsigned worker, uint32_t *home)
{
	*home = pool->homes == 1 ? 0 : worker;
	if (*home >= pool->homes)
		return 0;
	if (choices_of(pool, *home, wish).total < CHOICES_ENOUGH)
		wake_until(pool, pool->rest.added_before[1]);
	if (choices_of(pool, *home, wish).total == 0)
		*home += pool->homes;
	return choices_of(pool, *home, wish).total;
}

bool relay_pool_has_home(struct relay_pool *pool, bool even, bool pair, unsigned worker)
{
	const enum wish single = even ? WISH_EVEN : WISH_ANY;
	uint32_t home;
	return own_choices(pool, pair ? WISH_PAIR : single, worker, &home) > 0;
}

static int draw(struct relay_pool *pool, enum wish wish, unsigned worker, uint16_t *port)
{
	uint32_t home, all = 0;
	const uint32_t own = own_choices(pool, wish, worker, &home);
	if (own > 0) {
		*port = choice(pool, home, wish, randombytes_uniform(own));
		return 0;
	}
	for (uint32_t first = 0; first <= pool->homes && all == 0; first += pool->homes)
		for (home = first; home < first + pool->homes; home++)
			all += choices_of(pool, home, wish).total;
	if (all == 0)
		return -ENOSPC;
	uint32_t drawn = randombytes_uniform(all);
	for (home = 0;; home++) {
		uint32_t here = choices_of(pool, home, wish).total;
		if (drawn < here)
			break;
		drawn -= here;
	}
	*port = choice(pool, home, wish, drawn);
	return 1;
}

int relay_pool_take(struct relay_pool *pool, bool even, unsigned worker, uint16_t *port)
{
	int result = draw(pool, even ? WISH_EVEN : WISH_ANY, worker, port);
	if (result >= 0)
		set_state(pool, index_of(pool, *port), RELAY_PORT_ALLOCATED);
	return result;
}

int relay_pool_take_pair(struct relay_pool *pool, unsigned worker, uint16_t *even_port)
{
	int result = draw(pool, WISH_PAIR, worker, even_port);
	if (result < 0)
		return result;
	set_state(pool, index_of(pool, *even_port), RELAY_PORT_ALLOCATED);
	set_state(pool, index_of(pool, *even_port) + 1, RELAY_PORT_RESERVED);
	return result;
}

bool relay_pool_is_home(const struct relay_pool *pool, uint16_t port, unsigned worker)
{
	return pool->homes == 1 || port < pool->first || port > pool->last ||
	       pool->home[index_of(pool, port) / 2] % pool->homes == worker;
}

bool relay_pool_change(struct relay_pool *pool, uint16_t port, enum relay_port_state from,
	enum relay_port_state to)
{
	if (from == RELAY_PORT_OUTSIDE || relay_pool_state(pool, port) != from)
		return false;
	set_state(pool, index_of(pool, port), to);
	return true;
}

enum relay_port_state relay_pool_state(const struct relay_pool *pool, uint16_t port)
{
	if (port < pool->first || port > pool->last)
		return RELAY_PORT_OUTSIDE;
	return pool->state[index_of(pool, port)];
}
