// SPDX-License-Identifier: BSD-3-Clause
// What a carrier's server has beyond the lab of mapping_world.h, drawn from a seed:
// - two uplinks with a VLAN tag and equal-cost default routes;
// - 16 listen addresses, half of each family;
// - 1,000 block rules, most of them inside the 64 networks of its clients and peers;
// - 100 tenants, and limits for each allocation, each tenant and the relay.
// No rule matches a client or peer, and no limit is reached. One lcore.
#pragma once

#include "dataplane/stage/worker.h"

enum { CARRIER_VLAN = 100, CARRIER_UPLINKS = 2, CARRIER_HOSTS = 1 << 22 };

enum { CARRIER_WORKERS = 16 };

struct carrier {
	uint64_t seed;
	unsigned family;  // of all clients and peers
	unsigned divisor; // of the numbers of addresses, rules and tenants; 1: the full size
	// set by carrier_open
	struct guard_table *blocked;
	struct meter_limits *limits;
	unsigned route_changes;
};

// Makes rules and limits, and fills in listen addresses and routes. Returns false if that fails.
bool carrier_open(
	struct carrier *carrier, struct node_addresses *addresses, struct next_hops *hops);
void carrier_close(struct carrier *carrier);
// Gives a worker the rules and limits, and spreads its allocations over the tenants.
void carrier_equip(const struct carrier *carrier, struct worker *worker);
// Returns the address of a client or peer. Numbers below CARRIER_HOSTS give different addresses.
struct net_address carrier_host(const struct carrier *carrier, uint32_t number);
// Returns the number of listen addresses of each family.
unsigned carrier_listen_count(const struct carrier *carrier);
// Returns one of the listen addresses of the clients' family.
struct net_address carrier_listen(const struct carrier *carrier, uint32_t number);
// Adds or deletes a route that no mapping uses. Returns false if that fails.
bool carrier_change_route(struct carrier *carrier, struct next_hops *hops);
