// SPDX-License-Identifier: BSD-3-Clause
// The table of routes_prefixes.h. Each route of the kernel is a candidate of its prefix and a user
// of its way (routes_ways.h). What was sent is remembered as the hash of the way's result.
//
// A prefix that may differ from what was sent is in the ring `dirty`. It gets there by an event of
// its own, from `changed` (the users of ways that were judged anew), or by a pass over all
// prefixes, which also finds the routes that a dump has not seen.
#include "controlplane/routing/routes_prefixes.h"

#include "controlplane/routing/routes_ways.h"
#include "dataplane/api/route_fields.h"

#include <stdlib.h>
#include <string.h>

struct candidate {
	struct ring user;       // of its way
	struct candidate *next; // in the kernel's order: by rank, then as they were put there
	struct entry *entry;
	struct way *way;
	uint32_t metric;
	uint32_t identity;
	uint32_t generation; // of the dump that saw it last
	uint8_t preference;
	uint8_t source_length;
};

struct entry {
	struct keyed_node node;
	struct net_prefix prefix;
	uint32_t epoch; // of the dataplane that `sent` is about
	struct ring dirty;
	uint64_t sent; // hash of the result; 0: not sent
	struct candidate *candidates;
	bool refused; // is in the ring of those
	bool unsure;  // was refused, so an older route of it may be there
};
static_assert(offsetof(struct entry, prefix) == sizeof(struct keyed_node), "key");

struct routes_prefixes {
	struct keyed_set entries;
	struct routes_ways *ways;
	struct ring dirty, refused; // of entries
	struct ring changed;        // of candidates
	size_t cursor;              // of the pass; SIZE_MAX: none is under way
	uint32_t epoch;             // counts dataplanes
	size_t sent_count, refused_count;
	struct {
		uint32_t generation; // counts dumps
		uint32_t whole;      // the last one that ended: what it has not seen is gone
	} dumps[2];                  // of IPv4, IPv6
	// The last one of the dump that runs: the next of its prefix and metric comes behind it.
	struct candidate *dumped_last;
};

struct routes_prefixes *routes_prefixes_create(void)
{
	struct routes_prefixes *prefixes = calloc(1, sizeof(*prefixes));
	if (!prefixes)
		return NULL;
	ring_init(&prefixes->dirty);
	ring_init(&prefixes->refused);
	ring_init(&prefixes->changed);
	prefixes->cursor = SIZE_MAX;
	prefixes->ways = routes_ways_create();
	if (!prefixes->ways || !keyed_set_init(&prefixes->entries, sizeof(struct net_prefix))) {
		routes_prefixes_free(prefixes);
		return NULL;
	}
	return prefixes;
}

static void entry_destroy(struct keyed_node *node)
{
	struct entry *entry = (struct entry *)node;
	while (entry->candidates) {
		struct candidate *candidate = entry->candidates;
		entry->candidates = candidate->next;
		free(candidate);
	}
	free(entry);
}

void routes_prefixes_free(struct routes_prefixes *prefixes)
{
	if (!prefixes)
		return;
	keyed_set_free(&prefixes->entries, entry_destroy);
	routes_ways_free(prefixes->ways);
	free(prefixes);
}

static unsigned side_of(const struct net_prefix *prefix)
{
	return prefix->address.family == NET_IPV6;
}

static void mark(struct routes_prefixes *prefixes, struct entry *entry)
{
	if (entry->refused && entry->epoch == prefixes->epoch) {
		entry->refused = false;
		prefixes->refused_count--;
		ring_leave(&entry->dirty);
	}
	if (ring_is_empty(&entry->dirty))
		ring_append(&prefixes->dirty, &entry->dirty);
}

// ---- candidates ----

static void candidate_drop(struct routes_prefixes *prefixes, struct candidate **place)
{
	struct candidate *candidate = *place;
	if (prefixes->dumped_last == candidate)
		prefixes->dumped_last = NULL;
	*place = candidate->next;
	routes_way_leave(prefixes->ways, candidate->way, &candidate->user);
	free(candidate);
}

// Drops what went without an event of its own: with its nexthop object, or unseen by a dump.
static void drop_gone(struct routes_prefixes *prefixes, struct entry *entry)
{
	uint32_t whole = prefixes->dumps[side_of(&entry->prefix)].whole;
	struct candidate **place = &entry->candidates;
	while (*place) {
		bool unseen = (int32_t)((*place)->generation - whole) < 0;
		if (!unseen && !(*place)->way->abandoned) {
			place = &(*place)->next;
			continue;
		}
		candidate_drop(prefixes, place);
		mark(prefixes, entry);
	}
}

// Orders the routes of one prefix: the longest source prefix first, then the lowest metric.
static uint64_t rank_of(uint8_t source_length, uint32_t metric)
{
	return (uint64_t)(128 - source_length) << 32 | metric;
}

static uint64_t route_rank(const struct routes_route *route)
{
	return rank_of(route->source.length, route->metric);
}

static uint64_t candidate_rank(const struct candidate *candidate)
{
	return rank_of(candidate->source_length, candidate->metric);
}

static struct candidate **first_of(struct entry *entry, uint64_t rank)
{
	struct candidate **place = &entry->candidates;
	while (*place && candidate_rank(*place) < rank)
		place = &(*place)->next;
	return place;
}

static bool is_of(const struct candidate *candidate, uint64_t rank)
{
	return candidate && candidate_rank(candidate) == rank;
}

static struct candidate **behind_all(struct candidate **place, uint64_t rank)
{
	while (is_of(*place, rank))
		place = &(*place)->next;
	return place;
}

// The very route, else NULL.
static struct candidate **find_same(struct candidate **place, const struct routes_route *route)
{
	for (; is_of(*place, route_rank(route)); place = &(*place)->next)
		if ((*place)->identity == route->identity && routes_way_is((*place)->way, route))
			return place;
	return NULL;
}

static bool candidate_insert(struct routes_prefixes *prefixes, struct entry *entry,
	struct candidate **place, const struct routes_route *route)
{
	struct candidate *candidate = malloc(sizeof(*candidate));
	if (!candidate)
		return false;
	*candidate = (struct candidate){
		.next = *place,
		.entry = entry,
		.metric = route->metric,
		.identity = route->identity,
		.generation = prefixes->dumps[side_of(&entry->prefix)].generation,
		.preference = route->preference,
		.source_length = route->source.length,
	};
	candidate->way = routes_way_join(prefixes->ways, route, &candidate->user);
	if (!candidate->way) {
		free(candidate);
		return false;
	}
	*place = candidate;
	mark(prefixes, entry);
	return true;
}

// ---- IPv6 has one route of several hops where IPv4 has several routes ----

// Ignores weights, because the kernel reports a single hop without its weight.
static bool has_hop(const struct api_next_hop *hops, unsigned count, const struct api_next_hop *hop)
{
	for (unsigned i = 0; i < count; i++)
		if (hops[i].ifindex == hop->ifindex &&
			net_address_equal(&hops[i].gateway, &hop->gateway))
			return true;
	return false;
}

static bool has_gateway(const struct api_next_hop *hops, unsigned count)
{
	return count && hops[0].gateway.family;
}

static bool has_hops(const struct api_next_hop *hops, unsigned count,
	const struct api_next_hop *wanted, unsigned wanted_count)
{
	for (unsigned i = 0; i < wanted_count; i++)
		if (!has_hop(hops, count, &wanted[i]))
			return false;
	return wanted_count != 0;
}

// The route that got more hops: it is reported with all of them.
static struct candidate **find_extended(struct candidate **place, const struct routes_route *route)
{
	for (; is_of(*place, route_rank(route)); place = &(*place)->next) {
		const struct way_key *way = &(*place)->way->key;
		if (way->count < route->count &&
			has_hops(route->hops, route->count, way->hops, way->count))
			return place;
	}
	return NULL;
}

// A replacement takes the place of the first route of its kind, with or without a gateway.
static struct candidate **find_replaced(struct candidate **place, const struct routes_route *route)
{
	struct candidate **first = is_of(*place, route_rank(route)) ? place : NULL;
	if (side_of(&route->prefix) == 0)
		return first;
	for (; is_of(*place, route_rank(route)); place = &(*place)->next) {
		const struct way_key *way = &(*place)->way->key;
		if (has_gateway(way->hops, way->count) == has_gateway(route->hops, route->count))
			return place;
	}
	return first;
}

// The route that lost some of its hops: those are reported as a route that went.
static struct candidate **find_reduced(struct candidate **place, const struct routes_route *route)
{
	for (; is_of(*place, route_rank(route)); place = &(*place)->next) {
		const struct way_key *way = &(*place)->way->key;
		if (way->count > route->count &&
			has_hops(way->hops, way->count, route->hops, route->count))
			return place;
	}
	return NULL;
}

static bool reduce(struct routes_prefixes *prefixes, struct entry *entry, struct candidate **place,
	const struct routes_route *route)
{
	const struct way_key *way = &(*place)->way->key;
	struct routes_route rest = *route;
	rest.mtu = way->mtu;
	rest.mtu_locked = way->flags & WAY_MTU_LOCKED;
	rest.count = 0;
	for (unsigned i = 0; i < way->count; i++)
		if (!has_hop(route->hops, route->count, &way->hops[i]))
			rest.hops[rest.count++] = way->hops[i];
	memset(&rest.hops[rest.count], 0, sizeof(rest.hops[0]) * (API_NEXT_HOPS_MAX - rest.count));
	candidate_drop(prefixes, place);
	return candidate_insert(prefixes, entry, place, &rest);
}

// ---- the kernel's routes ----

static struct entry *entry_make(struct routes_prefixes *prefixes, const struct net_prefix *prefix)
{
	struct entry *entry = (struct entry *)keyed_set_find(&prefixes->entries, prefix);
	if (entry)
		return entry;
	entry = calloc(1, sizeof(*entry));
	if (!entry)
		return NULL;
	entry->prefix = *prefix;
	entry->epoch = prefixes->epoch;
	ring_init(&entry->dirty);
	keyed_set_insert(&prefixes->entries, &entry->node);
	return entry;
}

// A dump tells routes in the kernel's order.
static bool add_dumped(
	struct routes_prefixes *prefixes, struct entry *entry, const struct routes_route *route)
{
	struct candidate *last = prefixes->dumped_last;
	struct candidate **place = first_of(entry, route_rank(route));
	if (last && last->entry == entry && is_of(last, route_rank(route)))
		place = &last->next;
	if (!is_of(*place, route_rank(route)) || (*place)->identity != route->identity ||
		!routes_way_is((*place)->way, route)) {
		struct candidate **same = find_same(place, route);
		if (!candidate_insert(prefixes, entry, place, route))
			return false;
		if (same)
			candidate_drop(prefixes, same);
	}
	(*place)->generation = prefixes->dumps[side_of(&entry->prefix)].generation;
	prefixes->dumped_last = *place;
	return true;
}

static bool add_reported(
	struct routes_prefixes *prefixes, struct entry *entry, const struct routes_route *route)
{
	struct candidate **first = first_of(entry, route_rank(route));
	struct candidate **same = find_same(first, route);
	if (same) {
		(*same)->generation = prefixes->dumps[side_of(&entry->prefix)].generation;
		return true;
	}
	struct candidate **old = NULL;
	if (route->replaces)
		old = find_replaced(first, route);
	else if (side_of(&route->prefix))
		old = find_extended(first, route);
	if (old) {
		candidate_drop(prefixes, old);
		return candidate_insert(prefixes, entry, old, route);
	}
	return candidate_insert(prefixes, entry,
		route->goes_first ? first : behind_all(first, route_rank(route)), route);
}

static bool remove_reported(
	struct routes_prefixes *prefixes, struct entry *entry, const struct routes_route *route)
{
	struct candidate **first = first_of(entry, route_rank(route));
	struct candidate **place = find_same(first, route);
	if (!place && side_of(&route->prefix) && (place = find_reduced(first, route)))
		return reduce(prefixes, entry, place, route);
	// A hop may have died without a word, so that the route is not as it was known. If there is
	// only one, it is the one.
	if (!place && is_of(*first, route_rank(route)) && !is_of((*first)->next, route_rank(route)))
		place = first;
	if (!place)
		return !is_of(*first, route_rank(route));
	candidate_drop(prefixes, place);
	mark(prefixes, entry);
	return true;
}

bool routes_prefixes_apply(
	struct routes_prefixes *prefixes, const struct routes_route *route, bool gone, bool dumped)
{
	struct entry *entry =
		gone ? (struct entry *)keyed_set_find(&prefixes->entries, &route->prefix)
		     : entry_make(prefixes, &route->prefix);
	if (!entry)
		return !gone;
	drop_gone(prefixes, entry);
	bool done = gone     ? remove_reported(prefixes, entry, route)
		    : dumped ? add_dumped(prefixes, entry, route)
			     : add_reported(prefixes, entry, route);
	if (!done)
		mark(prefixes, entry); // an entry made above is freed by the flush
	return !done;
}

bool routes_prefixes_nexthop(
	struct routes_prefixes *prefixes, const struct routes_nexthop *nexthop, bool gone)
{
	return routes_ways_nexthop(prefixes->ways, nexthop, gone);
}

void routes_prefixes_neighbour(struct routes_prefixes *prefixes, uint32_t ifindex,
	const struct net_address *address, bool failed)
{
	routes_ways_neighbour(prefixes->ways, ifindex, address, failed);
}

void routes_prefixes_dump_begin(struct routes_prefixes *prefixes, uint8_t family)
{
	prefixes->dumps[family == NET_IPV6].generation++;
	prefixes->dumped_last = NULL;
}

void routes_prefixes_dump_end(struct routes_prefixes *prefixes, uint8_t family)
{
	prefixes->dumps[family == NET_IPV6].whole = prefixes->dumps[family == NET_IPV6].generation;
	prefixes->dumped_last = NULL;
	prefixes->cursor = 0;
}

void routes_prefixes_nexthops_dump_begin(struct routes_prefixes *prefixes)
{
	routes_ways_nexthops_dump_begin(prefixes->ways);
}

void routes_prefixes_nexthops_dump_end(struct routes_prefixes *prefixes)
{
	routes_ways_nexthops_dump_end(prefixes->ways);
}

// ---- what the dataplane is to know ----

// NULL: nothing.
static const struct way *choose(const struct entry *entry)
{
	const struct candidate *first = NULL, *best = NULL;
	for (const struct candidate *c = entry->candidates; c; c = c->next) {
		if (!c->way->exists)
			continue;
		if (!first)
			first = c;
		bool other_rank = candidate_rank(c) != candidate_rank(best ? best : first);
		if (other_rank && (best || side_of(&entry->prefix) == 0))
			break;
		if (!c->way->failed && (!best || c->preference > best->preference))
			best = c;
	}
	if (!best)
		best = first;
	return best ? best->way : NULL;
}

static void entry_refresh(const struct routes_prefixes *prefixes, struct entry *entry)
{
	if (entry->epoch == prefixes->epoch)
		return;
	entry->epoch = prefixes->epoch;
	entry->sent = 0;
	entry->unsure = entry->refused = false;
}

static bool flush_entry(
	struct routes_prefixes *prefixes, struct entry *entry, const struct routes_output *output)
{
	drop_gone(prefixes, entry);
	entry_refresh(prefixes, entry);
	const struct way *way = choose(entry);
	uint64_t hash = way ? way->hash : 0;
	if (hash == entry->sent && (way || !entry->unsure))
		return true;
	struct api_route route = {.prefix = entry->prefix};
	if (way) {
		route.count = way->result.count;
		route.prefix.reserved[API_PREFIX_BACK] = way->result.throws;
		route.prefix.reserved[API_PREFIX_KERNEL] = way->result.kernel;
		route.reserved[API_ROUTE_MTU] = way->result.mtu;
		route.reserved[API_ROUTE_MTU_LOCKED] = way->result.mtu_locked;
		memcpy(route.hops, way->result.hops, sizeof(route.hops));
	}
	if (!output->emit(
		    output->context, way ? API_ROUTE_SET : API_ROUTE_DELETE, &route, sizeof(route)))
		return false;
	prefixes->sent_count += (size_t)(hash != 0) - (size_t)(entry->sent != 0);
	entry->sent = hash;
	if (!way)
		entry->unsure = false;
	return true;
}

static void mark_if_different(void *context, struct keyed_node *node)
{
	struct entry *entry = (struct entry *)node;
	drop_gone(context, entry);
	entry_refresh(context, entry);
	const struct way *way = choose(entry);
	if (!entry->refused && (way ? way->hash : 0) != entry->sent)
		mark(context, entry);
}

// As much as one call may. False: no room.
static bool flush_dirty(
	struct routes_prefixes *prefixes, const struct routes_output *output, size_t *left)
{
	for (; *left && !ring_is_empty(&prefixes->dirty); --*left) {
		struct entry *entry = (struct entry *)((char *)prefixes->dirty.next -
						       offsetof(struct entry, dirty));
		if (!flush_entry(prefixes, entry, output))
			return false;
		ring_leave(&entry->dirty);
		if (!entry->candidates) {
			keyed_set_remove(&prefixes->entries, &entry->node);
			free(entry);
		}
	}
	return true;
}

static void mark_changed(struct routes_prefixes *prefixes, size_t *left)
{
	for (; *left && !ring_is_empty(&prefixes->changed); --*left) {
		struct candidate *candidate = (struct candidate *)prefixes->changed.next;
		ring_leave(&candidate->user);
		ring_append(&candidate->way->users, &candidate->user);
		mark_if_different(prefixes, &candidate->entry->node);
	}
}

static void pass_on(struct routes_prefixes *prefixes, size_t *left)
{
	if (!*left || prefixes->cursor == SIZE_MAX)
		return;
	size_t before = prefixes->cursor;
	bool done = keyed_set_for_each_in_part(
		&prefixes->entries, &prefixes->cursor, *left, mark_if_different, prefixes);
	*left -= prefixes->cursor - before;
	if (done)
		prefixes->cursor = SIZE_MAX;
}

static bool is_done(const struct routes_prefixes *prefixes)
{
	return ring_is_empty(&prefixes->dirty) && ring_is_empty(&prefixes->changed) &&
	       prefixes->cursor == SIZE_MAX;
}

bool routes_prefixes_flush(
	struct routes_prefixes *prefixes, const struct routes_output *output, bool *part)
{
	size_t left = ROUTES_FLUSH_PART;
	*part = false;
	routes_ways_judge(
		prefixes->ways, output->matters, output->matters_context, &prefixes->changed);
	while (left && !is_done(prefixes)) {
		if (!flush_dirty(prefixes, output, &left))
			return false;
		mark_changed(prefixes, &left);
		pass_on(prefixes, &left);
	}
	*part = !is_done(prefixes);
	return !*part;
}

void routes_prefixes_judge_all(struct routes_prefixes *prefixes)
{
	routes_ways_judge_all(prefixes->ways);
}

void routes_prefixes_forget_sent(struct routes_prefixes *prefixes)
{
	prefixes->sent_count = 0;
	prefixes->epoch++;
	prefixes->cursor = 0;
	prefixes->refused_count = 0;
	ring_move_all(&prefixes->dirty, &prefixes->refused);
}

// ---- what the dataplane had no room for ----

void routes_prefixes_refused(struct routes_prefixes *prefixes, const struct net_prefix *prefix)
{
	struct entry *entry = (struct entry *)keyed_set_find(&prefixes->entries, prefix);
	if (!entry || !entry->sent || entry->epoch != prefixes->epoch)
		return; // it need not be there any more
	prefixes->sent_count--;
	entry->sent = 0;
	entry->unsure = true;
	if (!ring_is_empty(&entry->dirty))
		return;
	entry->refused = true;
	prefixes->refused_count++;
	ring_append(&prefixes->refused, &entry->dirty);
}

void routes_prefixes_retry(struct routes_prefixes *prefixes, size_t count)
{
	for (; count && !ring_is_empty(&prefixes->refused); count--)
		mark(prefixes, (struct entry *)((char *)prefixes->refused.next -
						offsetof(struct entry, dirty)));
}

// ---- looking ----

size_t routes_prefixes_count(const struct routes_prefixes *prefixes)
{
	return prefixes->sent_count;
}

size_t routes_prefixes_refused_count(const struct routes_prefixes *prefixes)
{
	return prefixes->refused_count;
}

bool routes_prefixes_use_link(struct routes_prefixes *prefixes, uint32_t ifindex)
{
	return routes_ways_use_link(prefixes->ways, ifindex);
}

bool routes_prefixes_has_gateway(
	const struct routes_prefixes *prefixes, uint32_t ifindex, const struct net_address *address)
{
	return routes_ways_has_gateway(prefixes->ways, ifindex, address);
}

void routes_prefixes_for_each_gateway(struct routes_prefixes *prefixes,
	void (*callback)(void *context, uint32_t ifindex, const struct net_address *address),
	void *context)
{
	routes_ways_for_each_gateway(prefixes->ways, callback, context);
}
