// SPDX-License-Identifier: BSD-3-Clause
// Optional settings of a route: policy routing, MTU and multipath weights. Since API version 3,
// they are stored in the `reserved` members of struct api_route (messages.h), the message that
// installs a route. If these members are zero, the route applies to all packets, and has the link's
// MTU.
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
	// The routing tables after table 0 come in blocks of this size, with one table for each
	// listen address. The dataplane searches the first block (tables 1 to 16) before the main
	// table.
	API_TABLES_EACH = 16,
	// The number of fallback tables for each listen address. They are searched in order after
	// the main table. For listen address n (from 0), fallback k (from 1) has the table number
	//   1 + n + k * API_TABLES_EACH
	API_TABLES_BEHIND = 4,
	// Table 1 + n + API_TABLES_SOURCE holds the source-specific routes of listen address n. It
	// is searched together with the main table: the longer prefix wins, and the source-specific
	// route wins a tie. An older dataplane refuses these tables.
	API_TABLES_SOURCE = API_TABLES_EACH * (1 + API_TABLES_BEHIND),
	API_TABLES = 1 + API_TABLES_SOURCE + API_TABLES_EACH,
	// The next two constants are indexes into the array api_route.reserved.
	API_ROUTE_MTU = 0,        // this element holds the route's MTU, or 0 for the link's MTU
	API_ROUTE_MTU_LOCKED = 1, // if this element is 1, a smaller path MTU is ignored
};

// Returns the next hop's multipath weight minus 1, which is stored in gateway.reserved. An older
// dataplane ignores the weight.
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
