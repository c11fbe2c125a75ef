// SPDX-License-Identifier: BSD-3-Clause
// Routes of both families: longest prefix match to a group of up to eight next hops.
//
// One flow table keyed by (prefix, length), asked once for each length in use from the longest to
// the shortest, instead of rte_lpm and rte_lpm6: those cost 64 MiB of locked memory each for an
// answer in a few nanoseconds, and here a route is looked up once per mapping and route change, not
// per packet (next_hops.h caches it). A server has 3-8 lengths in use, a full table 25: 0.1 to 1
// microsecond. It also has no tbl8 groups to run out of.
//
// Tables. Routes of table 0 are for all packets. Table 1 + n is asked first for packets that leave
// from listen address n (`ip rule from ADDRESS`): a few routes usually, in the same flow table. A
// prefix tells its table in a reserved byte, here as in struct api_route (route_fields.h).
//
// No locking of its own: next_hops.c holds its lock around every call.
#pragma once

#include "dataplane/api/route_fields.h"
#include "dataplane/table/flow_table.h"
#include "dataplane/table/keyed_hash.h"

enum {
	FIB_ROUTES = 1 << 17, // unless told otherwise
	FIB_GROUPS_MAX = 4096,
};

// Routes with the same next hops and MTU share a group: a full table has a handful.
struct fib_group {
	uint32_t users; // routes; 0: free
	uint16_t count; // 0: blackhole
	bool back;      // what matches is looked up in the next table
	bool kernel;    // no blackhole: it leads out of an interface that is no port
	uint16_t mtu;   // 0: the link's
	bool mtu_locked;
	uint32_t weight; // the sum over all hops
	struct api_next_hop hops[API_NEXT_HOPS_MAX];
};

// Returns the index of the hop for a flow's hash. Each hop gets a share by its weight.
static inline unsigned fib_group_pick(const struct fib_group *group, uint32_t flow)
{
	unsigned point = (unsigned)((uint64_t)flow * group->weight >> 32), i = 0;
	if (group->weight == group->count)
		return point;
	while (point > api_hop_extra_weight(&group->hops[i]))
		point -= 1u + api_hop_extra_weight(&group->hops[i++]);
	return i;
}

struct fib_route {
	struct net_prefix prefix; // family NET_UNSPECIFIED: free
	uint16_t group;
	bool marked;
};

struct fib {
	struct fib_route *routes;
	uint32_t *free_routes;
	uint32_t free_count;
	uint32_t capacity;
	struct fib_group *groups;
	unsigned groups_end; // no used group at or behind it
	struct flow_table table;
	uint32_t lengths[API_TABLES][2][129]; // routes of each length, IPv4 and IPv6
	uint32_t source_routes;               // in the tables above API_TABLES_SOURCE
	struct keyed_hash_key key;
};

// With room for so many routes. 0 or -ENOMEM.
int fib_open(struct fib *fib, uint32_t capacity);
void fib_close(struct fib *fib);
// Adds or replaces. 1: something changed; 0: it was so already; -EINVAL; -ENOSPC.
int fib_set(struct fib *fib, const struct api_route *route);
// 1 or -ENOENT.
int fib_delete(struct fib *fib, const struct net_prefix *prefix);
// The group of the longest prefix that holds the address, in the table (at most API_TABLES_EACH),
// then in table 0 with the source routes, then in those behind it; NULL: no route.
const struct fib_group *fib_find(
	const struct fib *fib, unsigned table, const struct net_address *address);
// Tells if a route has this gateway as one of several next hops.
bool fib_is_equal_cost(const struct fib *fib, uint32_t ifindex, const struct net_address *gateway);
void fib_mark(struct fib *fib);
// Deletes what is still marked; returns how many.
unsigned fib_sweep(struct fib *fib);
