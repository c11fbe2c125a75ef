// SPDX-License-Identifier: BSD-3-Clause
// See carrier.h. A network is a /12 or a /32, and has subnets of /24 or /48. Hosts are in the even
// subnets of the even networks. Narrow rules are in the odd subnets, wide ones in the odd networks.
#include "perf/world/carrier.h"

#include "dataplane/api/guard_table.h"
#include "dataplane/table/meters.h"
#include "dataplane/table/next_hops.h"
#include "dataplane/table/own_addresses.h"

#include <rte_cycles.h>

#include <endian.h>
#include <stdio.h>
#include <stdlib.h>

enum { LISTEN_EACH = 8, RULES = 1000, TENANTS = 100, NETWORKS = 64, SUBNETS = 2048, IFINDEX = 5 };

static const unsigned families[] = {NET_IPV4, NET_IPV6};

static unsigned scaled(const struct carrier *carrier, unsigned full)
{
	return (full + carrier->divisor - 1) / carrier->divisor;
}

// Returns the n-th random number of the seed (SplitMix64).
static uint64_t draw(const struct carrier *carrier, uint64_t n)
{
	uint64_t x = carrier->seed + (n + 1) * 0x9E3779B97F4A7C15u;
	x = (x ^ x >> 30) * 0xBF58476D1CE4E5B9u;
	x = (x ^ x >> 27) * 0x94D049BB133111EBu;
	return x ^ x >> 31;
}

static struct net_address address_of(unsigned family, uint32_t ipv4, uint64_t high, uint64_t low)
{
	const uint64_t words[] = {htobe64(high), htobe64(low)};
	const uint32_t word = htobe32(ipv4);
	return family == NET_IPV4 ? net_address_v4((const uint8_t *)&word)
				  : net_address_v6((const uint8_t *)words);
}

static struct net_address on_link(unsigned family, unsigned host)
{
	return address_of(family, 0xC0000200u + host, 0x20010DB8ull << 32, host);
}

static struct net_address remote(unsigned family, unsigned network, unsigned subnet, uint64_t host)
{
	return address_of(family, (0x200 + 7 * network) << 20 | subnet << 8 | (uint8_t)host,
		(0x3FFF0000ull + 7 * network) << 32 | subnet << 16 | host >> 48, host);
}

struct net_address carrier_host(const struct carrier *carrier, uint32_t number)
{
	const uint32_t n = (uint32_t)(number * (draw(carrier, 0) | 1) % CARRIER_HOSTS);
	return remote(carrier->family, 2 * (n % NETWORKS), 2 * (n / NETWORKS % SUBNETS),
		draw(carrier, n) << 8 | (1 + n / NETWORKS / SUBNETS));
}

unsigned carrier_listen_count(const struct carrier *carrier)
{
	return scaled(carrier, LISTEN_EACH);
}

struct net_address carrier_listen(const struct carrier *carrier, uint32_t number)
{
	return on_link(carrier->family, 1 + number % carrier_listen_count(carrier));
}

// Draws a tenth of the rules wide, and the others for a subnet or a host.
static struct net_prefix draw_prefix(const struct carrier *carrier, unsigned n)
{
	const unsigned family = families[n % 2], i = n / 2;
	const bool is_ipv4 = family == NET_IPV4;
	const uint64_t random = draw(carrier, n);
	const unsigned network = 2 * (unsigned)(random % NETWORKS);
	const unsigned subnet = 2 * (i * 1237 % SUBNETS) + 1;
	if (i % 10 == 0)
		return (struct net_prefix){
			.address = remote(family, i / 5 + 1, 0, 0), .length = is_ipv4 ? 16 : 32};
	if (i % 2 == 0)
		return (struct net_prefix){
			.address = remote(family, network, subnet, 0), .length = is_ipv4 ? 24 : 48};
	return (struct net_prefix){
		.address = remote(family, network, subnet, random), .length = is_ipv4 ? 32 : 128};
}

static struct api_route default_route(unsigned family)
{
	struct api_route route = {
		.prefix.address.family = (uint8_t)family, .count = CARRIER_UPLINKS};
	for (unsigned port = 0; port < CARRIER_UPLINKS; port++) {
		route.hops[port].ifindex = IFINDEX + port;
		route.hops[port].gateway = on_link(family, 254 - port);
	}
	return route;
}

static bool open_uplink(struct next_hops *hops, uint16_t port)
{
	struct api_link_set link = {.ifindex = IFINDEX + port,
		.vlan = CARRIER_VLAN,
		.mtu = 1500,
		.up = true,
		.mac = {2, 0, 0, 0, (uint8_t)port, 1}};
	snprintf(link.port_interface, sizeof(link.port_interface), "wire%u", port);
	if (next_hops_port(hops, port, link.port_interface) || next_hops_link_set(hops, &link))
		return false;
	for (unsigned f = 0; f < RTE_DIM(families); f++) {
		const struct api_neighbour gateway = {.ifindex = link.ifindex,
			.address = default_route(families[f]).hops[port].gateway,
			.mac = {2, 0, 0, 0, (uint8_t)port, 0xFE}};
		if (next_hops_neighbour_set(hops, &gateway))
			return false;
	}
	return true;
}

static struct meter_limits *create_limits(unsigned tenants)
{
	struct meter_limits *limits = calloc(1, sizeof(*limits));
	const uint64_t hz = rte_get_tsc_hz(), mbit = 1000000;
	if (limits == NULL)
		return NULL;
	limits->on = true;
	meter_limit_set(&limits->allocation, 20 * mbit, hz);
	meter_limit_set(&limits->relay, 100000 * mbit, hz);
	for (unsigned i = 0; i < tenants; i++)
		meter_limit_set(&limits->tenants[API_TENANT_FIRST + i], 1000 * mbit, hz);
	return limits;
}

bool carrier_open(struct carrier *carrier, struct node_addresses *addresses, struct next_hops *hops)
{
	struct api_guard_rule rules[RULES];
	addresses->listen_count = 2 * carrier_listen_count(carrier);
	for (unsigned i = 0; i < addresses->listen_count; i++)
		addresses->listen[i] = on_link(families[i % 2], 1 + i / 2);
	for (unsigned port = 0; port < CARRIER_UPLINKS; port++)
		if (!open_uplink(hops, (uint16_t)port))
			return false;
	for (unsigned f = 0; f < RTE_DIM(families); f++) {
		const struct api_route route = default_route(families[f]);
		if (next_hops_route_set(hops, &route))
			return false;
	}
	for (unsigned i = 0; i < RULES; i++)
		rules[i] = (struct api_guard_rule){
			.prefix = draw_prefix(carrier, i), .action = API_GUARD_BLOCK};
	carrier->blocked = guard_table_create(rules, scaled(carrier, RULES));
	carrier->limits = create_limits(scaled(carrier, TENANTS));
	carrier->route_changes = 0;
	return carrier->blocked != NULL && carrier->limits != NULL;
}

void carrier_close(struct carrier *carrier)
{
	guard_table_free(carrier->blocked);
	free(carrier->limits);
}

void carrier_equip(const struct carrier *carrier, struct worker *worker)
{
	worker->blocked = carrier->blocked;
	worker->limits = carrier->limits;
	for (unsigned i = 0; i < worker->mappings->allocation_pool.size; i++)
		worker->mappings->meters->allocations[i].tenant =
			API_TENANT_FIRST + i % scaled(carrier, TENANTS);
}

bool carrier_change_route(struct carrier *carrier, struct next_hops *hops)
{
	struct api_route route = default_route(carrier->family);
	route.prefix.address = remote(carrier->family, 1, 0, 0);
	route.prefix.length = carrier->family == NET_IPV4 ? 24 : 48;
	route.count = 1;
	return (carrier->route_changes++ % 2 ? next_hops_route_delete(hops, &route.prefix)
					     : next_hops_route_set(hops, &route)) == 0;
}
