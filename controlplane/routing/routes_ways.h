// SPDX-License-Identifier: BSD-3-Clause
// The ways that routes lead: hops, a blackhole, or a nexthop object, with an MTU. Routes that lead
// the same way share one struct way: a table of the whole Internet has a handful. So what changes
// for all of them (a link, a nexthop object, a gateway that fails) is judged once, and only their
// users are looked at again. No I/O; a part of routes_prefixes.
#pragma once

#include "controlplane/table/keyed_set.h"
#include "controlplane/table/linked_ring.h"
#include "controlplane/routing/routes_codec.h"

#include <sys/queue.h>

// What a packet would meet, as far as the dataplane can follow.
struct way_result {
	uint16_t count; // 0: a blackhole
	uint16_t mtu;   // of the route; 0: none
	uint16_t mtu_locked;
	uint8_t throws; // 1: no blackhole, the next table knows
	uint8_t kernel; // 1: no blackhole, but only the kernel has these hops
	struct api_next_hop hops[API_NEXT_HOPS_MAX];
};

struct gateway;
struct way;

struct way_hop {
	LIST_ENTRY(way_hop) entry;
	struct way *way;
	struct gateway *gateway; // NULL: none
};

enum { WAY_BLACKHOLE = 1, WAY_THROWS = 2, WAY_MTU_LOCKED = 4 };

struct way_key {
	uint32_t nexthop_id;
	uint16_t mtu;
	uint8_t count;
	uint8_t flags;
	struct api_next_hop hops[API_NEXT_HOPS_MAX];
};
static_assert(sizeof(struct way_key) == 8 + 24 * API_NEXT_HOPS_MAX, "no padding");

struct way {
	struct keyed_node node;
	struct way_key key;
	struct ring users;
	size_t user_count;
	struct ring unjudged; // its place among those to be judged
	LIST_ENTRY(way) same_object;
	struct way_hop hops[API_NEXT_HOPS_MAX];

	// As judged last.
	struct way_result result;
	uint64_t hash;  // of the result; never 0
	bool exists;    // false: all hops are dead, the kernel passes over such a route
	bool failed;    // no gateway answers the kernel
	bool abandoned; // the nexthop object was deleted, and all of its routes with it
};

struct routes_ways;

struct routes_ways *routes_ways_create(void);
void routes_ways_free(struct routes_ways *ways);

// The way that the route leads, for one more user: routes_way_leave gives it back. NULL without
// memory.
struct way *routes_way_join(
	struct routes_ways *ways, const struct routes_route *route, struct ring *user);
void routes_way_leave(struct routes_ways *ways, struct way *way, struct ring *user);
// Whether the route leads this way.
bool routes_way_is(const struct way *way, const struct routes_route *route);

// False without memory: the objects have to be read again.
bool routes_ways_nexthop(struct routes_ways *ways, const struct routes_nexthop *nexthop, bool gone);
void routes_ways_nexthops_dump_begin(struct routes_ways *ways);
void routes_ways_nexthops_dump_end(struct routes_ways *ways);

// The kernel could not reach the gateway (failed), or can again.
void routes_ways_neighbour(
	struct routes_ways *ways, uint32_t ifindex, const struct net_address *address, bool failed);
// Whether some way in use leads over that neighbour.
bool routes_ways_has_gateway(
	const struct routes_ways *ways, uint32_t ifindex, const struct net_address *address);
// Every gateway in use on links that matter, once.
void routes_ways_for_each_gateway(struct routes_ways *ways,
	void (*callback)(void *context, uint32_t ifindex, const struct net_address *address),
	void *context);
// Whether some route leads over the link, or an object may.
bool routes_ways_use_link(struct routes_ways *ways, uint32_t ifindex);

// Other links matter now: all ways are to be judged again.
void routes_ways_judge_all(struct routes_ways *ways);
// Judges what has to be judged. Users of ways that changed are moved to `changed`.
void routes_ways_judge(struct routes_ways *ways, bool (*matters)(void *context, uint32_t ifindex),
	void *context, struct ring *changed);
