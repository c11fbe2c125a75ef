// SPDX-License-Identifier: BSD-3-Clause
// Optional settings of a route: policy routing, MTU and multipath weights. Since API version 3,
// they are stored in the `reserved` members of struct api_route (messages.h), the message that
// installs a route. If these members are zero, the route applies to all packets, and has the link's
// MTU.
#pragma once

#include "dataplane/api/messages.h"

enum {
	// route.prefix.reserved[API_PREFIX_TABLE] holds the number of the route's table, for policy
	// routing. Table 0 applies to all packets. The other tables each apply to one source
	// address. For a packet from the relay's listen address with index n, let t = 1 + n. The
	// dataplane searches in this order:
	//
	//   1. Table t.
	//   2. Table 0, together with table t + API_TABLES_SOURCE, which holds source-specific
	//      routes. The longer prefix wins, and the source-specific route wins a tie.
	//   3. Tables t + k * API_TABLES_EACH, for k from 1 to API_TABLES_BEHIND.
	//
	// An older dataplane refuses the source-specific tables.
	API_PREFIX_TABLE = 0,
	// Index of a flag in route.prefix.reserved. 1: a match continues the lookup in the next
	// table, as a "throw" route of Linux does.
	API_PREFIX_BACK = 1,
	// Index of a flag in route.prefix.reserved. 1: if the route has no next hops, its packets
	// go to the kernel instead of being dropped.
	API_PREFIX_KERNEL = 2,
	API_TABLES_EACH = 16,
	API_TABLES_BEHIND = 4,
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
