// SPDX-License-Identifier: BSD-3-Clause
// The ways of routes_ways.h, the nexthop objects that some of them name, and the gateways that they
// lead over.
#include "controlplane/routing/routes_ways.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

struct object {
	struct keyed_node node;
	uint32_t id;
	uint32_t generation;
	bool known; // else only named by a route so far
	struct routes_nexthop nexthop;
	LIST_HEAD(way_list, way) ways;
};
static_assert(offsetof(struct object, id) == sizeof(struct keyed_node), "key");

struct gateway_key {
	uint32_t ifindex;
	struct net_address address;
};
static_assert(sizeof(struct gateway_key) == 24, "no padding");

struct gateway {
	struct keyed_node node;
	struct gateway_key key;
	bool failed;
	LIST_HEAD(way_hop_list, way_hop) hops;
};
static_assert(offsetof(struct gateway, key) == sizeof(struct keyed_node), "key");

struct routes_ways {
	struct keyed_set ways, objects, gateways;
	struct ring unjudged;
	bool objects_changed; // ways of groups may have other hops
	bool gateway_missing; // there was no memory for one
	uint32_t object_generation;
	uint8_t seed[crypto_shorthash_KEYBYTES];
};

struct routes_ways *routes_ways_create(void)
{
	struct routes_ways *ways = calloc(1, sizeof(*ways));
	if (!ways)
		return NULL;
	ring_init(&ways->unjudged);
	randombytes_buf(ways->seed, sizeof(ways->seed));
	if (!keyed_set_init(&ways->ways, sizeof(struct way_key)) ||
		!keyed_set_init(&ways->objects, sizeof(uint32_t)) ||
		!keyed_set_init(&ways->gateways, sizeof(struct gateway_key))) {
		routes_ways_free(ways);
		return NULL;
	}
	return ways;
}

static void entry_free(struct keyed_node *node)
{
	free(node);
}

void routes_ways_free(struct routes_ways *ways)
{
	if (!ways)
		return;
	keyed_set_free(&ways->ways, entry_free);
	keyed_set_free(&ways->objects, entry_free);
	keyed_set_free(&ways->gateways, entry_free);
	free(ways);
}

static void judge_later(struct routes_ways *ways, struct way *way)
{
	if (ring_is_empty(&way->unjudged))
		ring_append(&ways->unjudged, &way->unjudged);
}

// ---- gateways ----

static struct gateway *gateway_find(
	const struct routes_ways *ways, uint32_t ifindex, const struct net_address *address)
{
	const struct gateway_key key = {ifindex, *address};
	return (struct gateway *)keyed_set_find(&ways->gateways, &key);
}

// Without memory the gateway counts as one that answers, until the next round of questions.
static void hop_link(struct routes_ways *ways, struct way_hop *hop, const struct api_next_hop *to)
{
	const struct net_address address = api_hop_weighted(*to, 0).gateway;
	struct gateway *gateway = gateway_find(ways, to->ifindex, &address);
	if (!gateway) {
		gateway = calloc(1, sizeof(*gateway));
		if (!gateway) {
			ways->gateway_missing = true;
			return;
		}
		gateway->key = (struct gateway_key){to->ifindex, address};
		keyed_set_insert(&ways->gateways, &gateway->node);
	}
	hop->gateway = gateway;
	LIST_INSERT_HEAD(&gateway->hops, hop, entry);
}

// The gateway stays until the next round of questions: whether it failed is still true when a route
// over it comes back at once.
static void hop_unlink(struct way_hop *hop)
{
	if (hop->gateway)
		LIST_REMOVE(hop, entry);
	hop->gateway = NULL;
}

void routes_ways_neighbour(
	struct routes_ways *ways, uint32_t ifindex, const struct net_address *address, bool failed)
{
	struct gateway *gateway = gateway_find(ways, ifindex, address);
	if (!gateway || gateway->failed == failed)
		return;
	gateway->failed = failed;
	const struct way_hop *hop;
	LIST_FOREACH(hop, &gateway->hops, entry)
	judge_later(ways, hop->way);
}

bool routes_ways_has_gateway(
	const struct routes_ways *ways, uint32_t ifindex, const struct net_address *address)
{
	const struct gateway *gateway = gateway_find(ways, ifindex, address);
	return gateway && !LIST_EMPTY(&gateway->hops);
}

struct gateway_walk {
	struct routes_ways *ways;
	void (*callback)(void *context, uint32_t ifindex, const struct net_address *address);
	void *context;
};

static void walk_gateway(void *context, struct keyed_node *node)
{
	const struct gateway_walk *callback = context;
	const struct gateway *gateway = (struct gateway *)node;
	if (!LIST_EMPTY(&gateway->hops)) {
		callback->callback(callback->context, gateway->key.ifindex, &gateway->key.address);
		return;
	}
	keyed_set_remove(&callback->ways->gateways, node);
	free(node);
}

void routes_ways_for_each_gateway(struct routes_ways *ways,
	void (*callback)(void *context, uint32_t ifindex, const struct net_address *address),
	void *context)
{
	struct gateway_walk state = {ways, callback, context};
	keyed_set_for_each(&ways->gateways, walk_gateway, &state);
	if (ways->gateway_missing)
		routes_ways_judge_all(ways);
	ways->gateway_missing = false;
}

// ---- nexthop objects ----

static struct object *object_make(struct routes_ways *ways, uint32_t id)
{
	struct object *object = (struct object *)keyed_set_find(&ways->objects, &id);
	if (object)
		return object;
	object = calloc(1, sizeof(*object));
	if (!object)
		return NULL;
	object->id = id;
	keyed_set_insert(&ways->objects, &object->node);
	return object;
}

static void object_free_unused(struct routes_ways *ways, struct object *object)
{
	if (object->known || !LIST_EMPTY(&object->ways))
		return;
	keyed_set_remove(&ways->objects, &object->node);
	free(object);
}

// The kernel drops an object's routes with it, and does not name them. A route that comes later
// with the same id leads another way than they did.
static void object_gone(struct routes_ways *ways, struct object *object)
{
	struct way *way;
	while ((way = LIST_FIRST(&object->ways))) {
		LIST_REMOVE(way, same_object);
		keyed_set_remove(&ways->ways, &way->node);
		way->abandoned = true;
		judge_later(ways, way);
	}
	object->known = false;
	ways->objects_changed = true;
	object_free_unused(ways, object);
}

bool routes_ways_nexthop(struct routes_ways *ways, const struct routes_nexthop *nexthop, bool gone)
{
	if (gone) {
		struct object *known =
			(struct object *)keyed_set_find(&ways->objects, &nexthop->id);
		if (known && known->known)
			object_gone(ways, known);
		return true;
	}
	struct object *object = object_make(ways, nexthop->id);
	if (!object)
		return false;
	object->generation = ways->object_generation;
	if (object->known && memcmp(&object->nexthop, nexthop, sizeof(*nexthop)) == 0)
		return true;
	object->known = true;
	object->nexthop = *nexthop;
	ways->objects_changed = true;
	return true;
}

void routes_ways_nexthops_dump_begin(struct routes_ways *ways)
{
	ways->object_generation++;
}

static void sweep_object(void *context, struct keyed_node *node)
{
	struct routes_ways *ways = context;
	struct object *object = (struct object *)node;
	if (object->known && object->generation != ways->object_generation)
		object_gone(ways, object);
}

void routes_ways_nexthops_dump_end(struct routes_ways *ways)
{
	keyed_set_for_each(&ways->objects, sweep_object, ways);
}

static void judge_object(void *context, struct keyed_node *node)
{
	struct way *way;
	LIST_FOREACH(way, &((struct object *)node)->ways, same_object)
	judge_later(context, way);
}

// ---- users ----

static struct way_key key_of(const struct routes_route *route)
{
	struct way_key key = {
		.nexthop_id = route->nexthop_id,
		.mtu = route->mtu,
		.flags = (uint8_t)((route->blackhole ? WAY_BLACKHOLE : 0) |
				   (route->throws ? WAY_THROWS : 0) |
				   (route->mtu_locked ? WAY_MTU_LOCKED : 0)),
	};
	// The object tells the hops. The kernel may spell them out in the route, too, as they were.
	if (route->nexthop_id)
		return key;
	key.count = (uint8_t)route->count;
	memcpy(key.hops, route->hops, route->count * sizeof(key.hops[0]));
	return key;
}

bool routes_way_is(const struct way *way, const struct routes_route *route)
{
	const struct way_key key = key_of(route);
	return !way->abandoned && memcmp(&way->key, &key, sizeof(key)) == 0;
}

static struct way *way_make(struct routes_ways *ways, const struct way_key *key)
{
	struct object *object = NULL;
	if (key->nexthop_id) {
		object = object_make(ways, key->nexthop_id);
		if (!object)
			return NULL;
	}
	struct way *way = calloc(1, sizeof(*way));
	if (!way) {
		if (object)
			object_free_unused(ways, object);
		return NULL;
	}
	way->key = *key;
	ring_init(&way->users);
	ring_init(&way->unjudged);
	for (unsigned i = 0; i < API_NEXT_HOPS_MAX; i++)
		way->hops[i].way = way;
	if (object)
		LIST_INSERT_HEAD(&object->ways, way, same_object);
	keyed_set_insert(&ways->ways, &way->node);
	judge_later(ways, way);
	return way;
}

struct way *routes_way_join(
	struct routes_ways *ways, const struct routes_route *route, struct ring *user)
{
	const struct way_key key = key_of(route);
	struct way *way = (struct way *)keyed_set_find(&ways->ways, &key);
	if (!way)
		way = way_make(ways, &key);
	if (!way)
		return NULL;
	ring_append(&way->users, user);
	way->user_count++;
	return way;
}

void routes_way_leave(struct routes_ways *ways, struct way *way, struct ring *user)
{
	ring_leave(user);
	if (--way->user_count)
		return;
	for (unsigned i = 0; i < API_NEXT_HOPS_MAX; i++)
		hop_unlink(&way->hops[i]);
	ring_leave(&way->unjudged);
	if (!way->abandoned)
		keyed_set_remove(&ways->ways, &way->node);
	if (!way->abandoned && way->key.nexthop_id) {
		struct object *object =
			(struct object *)keyed_set_find(&ways->objects, &way->key.nexthop_id);
		LIST_REMOVE(way, same_object);
		object_free_unused(ways, object);
	}
	free(way);
}

struct link_search {
	uint32_t ifindex;
	bool found;
};

static void search_link(void *context, struct keyed_node *node)
{
	struct link_search *search = context;
	const struct way_key *key = &((const struct way *)node)->key;
	if (key->nexthop_id)
		search->found = true;
	for (unsigned i = 0; i < key->count; i++)
		search->found |= key->hops[i].ifindex == search->ifindex;
}

bool routes_ways_use_link(struct routes_ways *ways, uint32_t ifindex)
{
	struct link_search search = {.ifindex = ifindex};
	keyed_set_for_each(&ways->ways, search_link, &search);
	return search.found;
}

// ---- judging ----

struct hops {
	bool blackhole;
	unsigned count;
	struct api_next_hop hops[API_NEXT_HOPS_MAX];
};

static void resolve_object(const struct routes_ways *ways, uint32_t id, bool member,
	uint16_t extra_weight, struct hops *out)
{
	const struct object *object = (const struct object *)keyed_set_find(&ways->objects, &id);
	if (!object || !object->known)
		return;
	const struct routes_nexthop *nexthop = &object->nexthop;
	if (nexthop->blackhole) {
		out->blackhole = !member;
	} else if (nexthop->member_count) {
		// The kernel has no groups within groups.
		for (unsigned i = 0; i < nexthop->member_count && !member; i++)
			resolve_object(
				ways, nexthop->members[i], true, nexthop->extra_weights[i], out);
	} else if (out->count < API_NEXT_HOPS_MAX) {
		out->hops[out->count++] = api_hop_weighted(nexthop->hop, extra_weight);
	}
}

static struct hops resolve(const struct routes_ways *ways, const struct way_key *key)
{
	struct hops out = {.blackhole = key->flags & WAY_BLACKHOLE, .count = key->count};
	if (key->nexthop_id)
		resolve_object(ways, key->nexthop_id, false, 0, &out);
	else
		memcpy(out.hops, key->hops, sizeof(out.hops));
	return out;
}

static int compare_hops(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(struct api_next_hop));
}

// Hops whose gateway does not answer are left out while another one does. Hops come sorted: the
// kernel's order differs between its messages, and flows should not move for that.
static struct way_result result_of(struct way *way, const struct api_next_hop *hops, unsigned count)
{
	struct way_result out = {.mtu = way->key.mtu,
		.mtu_locked = (way->key.flags & WAY_MTU_LOCKED) != 0,
		.throws = (way->key.flags & WAY_THROWS) != 0};
	unsigned failed = 0;
	for (unsigned i = 0; i < count; i++)
		failed += way->hops[i].gateway && way->hops[i].gateway->failed;
	way->failed = count && failed == count;
	for (unsigned i = 0; i < count; i++)
		if (way->failed || !way->hops[i].gateway || !way->hops[i].gateway->failed)
			out.hops[out.count++] = hops[i];
	qsort(out.hops, out.count, sizeof(out.hops[0]), compare_hops);
	return out;
}

// True when its users have to be looked at again.
static bool judge(struct routes_ways *ways, struct way *way,
	bool (*matters)(void *context, uint32_t ifindex), void *context)
{
	for (unsigned i = 0; i < API_NEXT_HOPS_MAX; i++)
		hop_unlink(&way->hops[i]);
	if (way->abandoned)
		return true;
	const struct hops all = resolve(ways, &way->key);
	struct api_next_hop ours[API_NEXT_HOPS_MAX];
	unsigned count = 0;
	for (unsigned i = 0; i < all.count && !all.blackhole; i++) {
		if (!all.hops[i].ifindex || !matters(context, all.hops[i].ifindex))
			continue;
		ours[count] = all.hops[i];
		if (ours[count].gateway.family)
			hop_link(ways, &way->hops[count], &ours[count]);
		count++;
	}
	bool existed = way->exists, failed = way->failed;
	uint64_t hash = way->hash;
	way->exists = all.count || all.blackhole;
	way->result = result_of(way, ours, count);
	way->result.kernel = count == 0 && all.count > 0 && !all.blackhole;
	crypto_shorthash((unsigned char *)&way->hash, (const unsigned char *)&way->result,
		sizeof(way->result), ways->seed);
	way->hash += !way->hash;
	return way->hash != hash || way->exists != existed || way->failed != failed;
}

static void judge_node(void *context, struct keyed_node *node)
{
	judge_later(context, (struct way *)node);
}

void routes_ways_judge_all(struct routes_ways *ways)
{
	keyed_set_for_each(&ways->ways, judge_node, ways);
}

void routes_ways_judge(struct routes_ways *ways, bool (*matters)(void *context, uint32_t ifindex),
	void *context, struct ring *changed)
{
	if (ways->objects_changed)
		keyed_set_for_each(&ways->objects, judge_object, ways);
	ways->objects_changed = false;
	while (!ring_is_empty(&ways->unjudged)) {
		struct way *way = (struct way *)((char *)ways->unjudged.next -
						 offsetof(struct way, unjudged));
		ring_leave(&way->unjudged);
		if (judge(ways, way, matters, context))
			ring_move_all(changed, &way->users);
	}
}
