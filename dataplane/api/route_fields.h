// SPDX-License-Identifier: BSD-3-Clause
// Optional settings of a route: policy routing, MTU and multipath weights. They are stored in the
// `reserved` members of struct api_route (messages.h), the message that installs a route. If these
// members are zero, the route applies to all packets, and has the link's MTU.
#pragma once

#include "dataplane/api/messages.h"

enum {
	// route.prefix.reserved[API_PREFIX_TABLE] holds the number of the route's routing table.
	// Table 0 is the main table, which applies to all packets. The other tables are for policy
	// routing: each applies only to packets from one of the relay's listen addresses.
	API_PREFIX_TABLE = 0,
	// If route.prefix.reserved[API_PREFIX_BACK] is 1, the route works like a "throw" route of
	// Linux: a match continues the lookup in the next table.
	API_PREFIX_BACK = 1,
	// If route.prefix.reserved[API_PREFIX_KERNEL] is 1, a route without next hops passes its
	// packets to the kernel instead of dropping them.
	API_PREFIX_KERNEL = 2,
	// The maximum number of listen addresses with routing tables of their own. Packets from
	// listen address n (counted from 0) are looked up in this order:
	//   1. table 1 + n
	//   2. the main table, together with the source-specific table (API_TABLES_SOURCE)
	//   3. the fallback tables (API_TABLES_BEHIND)
	API_TABLES_EACH = 16,
	// The number of fallback tables for each listen address. They are searched in order, if the
	// main table has no route. Listen address n (counted from 0) has the fallback tables
	//   1 + n + API_TABLES_EACH, 1 + n + 2 * API_TABLES_EACH, and so on.
	API_TABLES_BEHIND = 4,
	// The offset of the tables for source-specific routes (`ip route add ... from ADDRESS`).
	// Listen address n (counted from 0) uses table API_TABLES_SOURCE + 1 + n.
	//
	// Such a route beats the main table's route if its prefix is at least as long.
	API_TABLES_SOURCE = API_TABLES_EACH * (1 + API_TABLES_BEHIND),
	API_TABLES = 1 + API_TABLES_SOURCE + API_TABLES_EACH,
	// route.reserved[API_ROUTE_MTU] holds the route's MTU, or 0 for the link's MTU.
	API_ROUTE_MTU = 0,
	// If route.reserved[API_ROUTE_MTU_LOCKED] is 1, a smaller path MTU is ignored.
	API_ROUTE_MTU_LOCKED = 1,
};

// Returns the next hop's multipath weight minus 1. This value is stored in gateway.reserved, so
// zeros there mean weight 1.
static inline uint16_t api_hop_extra_weight(const struct api_next_hop *hop)
{
	uint16_t extra;
	memcpy(&extra, hop->gateway.reserved, sizeof(extra));
	return extra;
}

// Returns a copy of the next hop whose multipath weight is 1 + extra.
static inline struct api_next_hop api_hop_weighted(struct api_next_hop hop, uint16_t extra)
{
	memcpy(hop.gateway.reserved, &extra, sizeof(extra));
	return hop;
}
