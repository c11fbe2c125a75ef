// SPDX-License-Identifier: BSD-3-Clause
// Copies of neighbours with a smaller MTU or another port, see narrow.h.
#include "dataplane/table/narrow.h"

#include "dataplane/table/next_hops_write.h"

enum {
	IPV4_FLOOR = 576,
	IPV6_FLOOR = 1280,
	ETHERNET = 1500,
	JUMBO_STEP = 100,
	COARSE_SIZES = 16,
};

// What tunnels and access networks leave of 1500 bytes.
static const uint16_t coarse[COARSE_SIZES] = {576, 768, 1024, 1260, 1280, 1320, 1340, 1360, 1380,
	1400, 1420, 1440, 1460, 1480, 1492, 1500};

// mtu: at least IPV4_FLOOR.
static unsigned code_of(unsigned mtu, unsigned round)
{
	const unsigned size = mtu <= ETHERNET
				      ? mtu - IPV4_FLOOR
				      : ETHERNET - IPV4_FLOOR + (mtu - ETHERNET) / JUMBO_STEP;
	return 1 + (size < NARROW_SIZES ? size : NARROW_SIZES - 1) * 2 + round;
}

static unsigned code_round(unsigned learnt)
{
	return (learnt - 1) & 1;
}

static unsigned code_size(unsigned learnt)
{
	const unsigned mtu = IPV4_FLOOR + (learnt - 1) / 2;
	return mtu <= ETHERNET ? mtu : ETHERNET + (mtu - ETHERNET) * JUMBO_STEP;
}

// ---- any worker ----

static unsigned learnt_of_line(const struct next_hop *hop, uint32_t epoch)
{
	uint32_t before = atomic_load_explicit(&hop->sequence, memory_order_acquire);
	bool usable = hop->live && (int32_t)(epoch - hop->created) >= 0;
	unsigned learnt = hop->learnt;
	atomic_thread_fence(memory_order_acquire);
	uint32_t after = atomic_load_explicit(&hop->sequence, memory_order_relaxed);
	return usable && before == after && !(before & 1) ? learnt : 0;
}

unsigned narrow_learnt(const struct next_hops *n, uint16_t hop, uint32_t epoch)
{
	if (hop < NEXT_HOPS_NEIGHBOURS_MAX || hop == NEXT_HOP_NONE)
		return 0;
	if (hop < NEXT_HOPS_LINES)
		return learnt_of_line(&n->hops[hop], epoch);
	unsigned learnt = (unsigned)(NEXT_HOP_NONE - hop);
	uint32_t began =
		atomic_load_explicit(&n->round_epoch[code_round(learnt)], memory_order_relaxed);
	return (int32_t)(epoch - began) >= 0 ? learnt : 0;
}

unsigned narrow_learn(const struct next_hops *n, unsigned family, unsigned mtu, unsigned before)
{
	const unsigned floor = family == NET_IPV4 ? IPV4_FLOOR : IPV6_FLOOR;
	const unsigned learnt = code_of(
		mtu < floor ? floor : mtu, atomic_load_explicit(&n->round, memory_order_relaxed));
	return before != 0 && code_size(before) <= code_size(learnt) ? before : learnt;
}

// ---- under the lock ----

// The MTU that a route and what was learnt allow, and the code if the latter is the smaller one.
static unsigned limit_of(const struct fib_group *route, unsigned *learnt)
{
	unsigned limit = route->mtu ? route->mtu : UINT16_MAX;
	if (*learnt != 0 && !route->mtu_locked && code_size(*learnt) < limit)
		return code_size(*learnt);
	*learnt = 0;
	return limit;
}

static uint32_t copy_find(
	const struct next_hops *n, struct narrow_path path, unsigned limit, unsigned learnt)
{
	uint32_t at = n->hops[path.hop].narrower;
	while (at != 0 && (n->hops[at].limit != limit || n->hops[at].learnt != learnt ||
				  n->hops[at].member != path.member))
		at = n->hops[at].narrower;
	return at;
}

// As limit_of, but coarse if the neighbour has many copies and none that fits. Returns UINT16_MAX
// if the link's MTU is the limit.
static unsigned limit_for(const struct next_hops *n, const struct fib_group *route,
	struct narrow_path path, unsigned *learnt)
{
	const unsigned limit = limit_of(route, learnt);
	unsigned copies = 0, size = COARSE_SIZES - 1;
	if (limit >= n->hops[path.hop].mtu) {
		*learnt = 0;
		return UINT16_MAX;
	}
	if (*learnt == 0 || copy_find(n, path, limit, *learnt) != 0)
		return limit;
	for (uint32_t at = n->hops[path.hop].narrower; at != 0; at = n->hops[at].narrower)
		copies += n->hops[at].learnt != 0;
	if (copies < NARROW_EXACT)
		return limit;
	while (coarse[size] > limit)
		size--;
	*learnt = code_of(coarse[size], code_round(*learnt));
	return coarse[size];
}

bool narrow_find(const struct next_hops *n, const struct fib_group *route, struct narrow_path path,
	unsigned learnt, uint32_t *line)
{
	unsigned limit = limit_for(n, route, path, &learnt);
	*line = path.hop;
	if (limit == UINT16_MAX && path.member == API_NO_PORT)
		return true;
	uint32_t copy = copy_find(n, path, limit, learnt);
	if (copy == 0)
		return false;
	*line = copy;
	return true;
}

static uint32_t copy_take(struct next_hops *n)
{
	uint32_t at = n->free_copy;
	if (at != 0)
		n->free_copy = n->hops[at].narrower;
	else if (n->copies_end < NEXT_HOPS_LINES)
		at = n->copies_end++;
	return at;
}

// All that a packet reads.
static void copy_fill(struct next_hop *copy, const struct next_hop *hop)
{
	copy->port = copy->member != API_NO_PORT ? copy->member : hop->port;
	copy->mtu = hop->mtu < copy->limit ? hop->mtu : copy->limit;
	copy->header_length = hop->header_length;
	copy->up = hop->up;
	memcpy(copy->header, hop->header, sizeof(copy->header));
}

void narrow_make(struct next_hops *n, const struct fib_group *route, struct narrow_path path,
	unsigned learnt, uint32_t *line)
{
	const uint32_t hop = path.hop;
	if (narrow_find(n, route, path, learnt, line))
		return;
	unsigned limit = limit_for(n, route, path, &learnt);
	uint32_t at = copy_take(n);
	if (at == 0)
		return;
	struct next_hop *copy = &n->hops[at];
	uint32_t epoch = next_hops_epoch_next(n);
	hop_write_begin(copy);
	copy->created = epoch;
	copy->limit = (uint16_t)limit;
	copy->learnt = (uint16_t)learnt;
	copy->member = path.member;
	copy->narrower = n->hops[hop].narrower;
	copy_fill(copy, &n->hops[hop]);
	copy->live = 1;
	hop_write_end(copy);
	n->hops[hop].narrower = (uint16_t)at;
	*line = at;
}

void narrow_follow(struct next_hops *n, uint32_t hop)
{
	for (uint32_t at = n->hops[hop].narrower; at != 0; at = n->hops[at].narrower) {
		hop_write_begin(&n->hops[at]);
		copy_fill(&n->hops[at], &n->hops[hop]);
		hop_write_end(&n->hops[at]);
	}
}

static void copy_give(struct next_hops *n, uint32_t at)
{
	struct next_hop *copy = &n->hops[at];
	hop_write_begin(copy);
	copy->live = copy->up = 0;
	copy->learnt = 0;
	copy->created = 0;
	copy->port = copy->mtu = copy->limit = 0;
	copy->header_length = 0;
	memset(copy->header, 0, sizeof(copy->header));
	hop_write_end(copy);
	copy->narrower = (uint16_t)n->free_copy;
	n->free_copy = at;
}

void narrow_end(struct next_hops *n, uint32_t hop)
{
	while (n->hops[hop].narrower != 0) {
		uint32_t at = n->hops[hop].narrower;
		n->hops[hop].narrower = n->hops[at].narrower;
		copy_give(n, at);
	}
}

// ---- main ----

static void forget_round(struct next_hops *n, uint32_t hop, unsigned round)
{
	struct next_hop *before = &n->hops[hop];
	while (before->narrower != 0) {
		uint32_t at = before->narrower;
		struct next_hop *copy = &n->hops[at];
		if (copy->learnt == 0 || code_round(copy->learnt) != round) {
			before = copy;
			continue;
		}
		before->narrower = copy->narrower;
		copy_give(n, at);
	}
}

void narrow_tick(struct next_hops *n, uint64_t now_ms)
{
	if (n->round_ms == 0)
		n->round_ms = now_ms;
	if (now_ms - n->round_ms < NARROW_ROUND_MS)
		return;
	n->round_ms = now_ms;
	rte_rwlock_write_lock(&n->lock);
	unsigned round = !atomic_load_explicit(&n->round, memory_order_relaxed);
	atomic_store_explicit(
		&n->round_epoch[round], next_hops_epoch_next(n), memory_order_relaxed);
	if (n->copies_end > NEXT_HOPS_NEIGHBOURS_MAX)
		for (uint32_t i = 0; i < NEXT_HOPS_NEIGHBOURS_MAX; i++)
			forget_round(n, i, round);
	atomic_store_explicit(&n->round, round, memory_order_relaxed);
	rte_rwlock_write_unlock(&n->lock);
}
