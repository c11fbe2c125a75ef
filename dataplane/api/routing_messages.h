// SPDX-License-Identifier: BSD-3-Clause
// The messages of messages.h about links, routes and neighbours.
#pragma once

#include "lib/net/address.h"

#include <assert.h>
#include <stdint.h>

enum { API_NEXT_HOPS_MAX = 8 };

// A kernel interface through which a port is reached: the port's own, or a VLAN interface on it.
struct api_link_set {
	uint32_t ifindex;        // kernel's index, the key
	char port_interface[16]; // kernel name of the port's own interface (for a VLAN interface:
				 // its lower one)
	uint16_t vlan;           // 0: untagged
	uint16_t mtu;
	uint8_t mac[6];
	uint8_t up;
	uint8_t reserved;
};
static_assert(sizeof(struct api_link_set) == 32, "wire");

struct api_link_delete {
	uint32_t ifindex;
	uint32_t reserved;
};
static_assert(sizeof(struct api_link_delete) == 8, "wire");

struct api_next_hop {
	uint32_t ifindex;
	struct net_address gateway; // family NET_UNSPECIFIED: on link. May be IPv6 for an IPv4
				    // route (RFC 8950).
};
static_assert(sizeof(struct api_next_hop) == 24, "wire");

// Replaces the route of that prefix. A count of 0 is a blackhole. ROUTE_DELETE carries the same
// with count 0.
struct api_route {
	struct net_prefix prefix;
	uint16_t count;
	uint16_t reserved[3];
	struct api_next_hop hops[API_NEXT_HOPS_MAX];
};
static_assert(sizeof(struct api_route) == 224, "wire");

// mac is ignored by NEIGHBOUR_DELETE.
struct api_neighbour {
	uint32_t ifindex;
	struct net_address address;
	uint8_t mac[6];
	uint16_t reserved;
};
static_assert(sizeof(struct api_neighbour) == 32, "wire");

// A next hop without a known MAC: the control plane makes the kernel resolve it.
struct api_neighbour_wanted {
	uint32_t ifindex;
	struct net_address address;
};
static_assert(sizeof(struct api_neighbour_wanted) == 24, "wire");
