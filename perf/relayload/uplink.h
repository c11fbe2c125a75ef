// SPDX-License-Identifier: BSD-3-Clause
// Asks the kernel how this machine reaches the server: by which NIC, VLAN and next hop. Main
// thread.
#pragma once

#include "lib/net/interface_verdict.h"
#include "perf/relayload/sockets.h"

#include <net/if.h>

// The way of one family's packets.
struct uplink_route {
	unsigned index; // of the interface that the route names; 0: the family is not used
	char name[IF_NAMESIZE];
	struct net_address next_hop;
	uint16_t vlan; // 0: none
	uint8_t own_mac[6];
	uint8_t next_mac[6]; // after uplink_resolve()
};

struct uplink {
	unsigned index; // of the NIC, below a VLAN; 0: not known
	char name[IF_NAMESIZE], driver[INTERFACE_DRIVER_SIZE];
	bool plain_ethernet; // and no bond, bridge or tunnel
	unsigned rx_queues, tx_queues;
	unsigned mbits;                // the link's speed; 0: not known
	struct uplink_route routes[2]; // IPv4 and IPv6
};

// Finds the NIC. Needs no privilege, and sends nothing. Returns 0, -EXDEV if the families use
// different NICs, or another -errno. After an error *out is zero.
int uplink_find(const struct net_endpoint server[static 2],
	const struct sockets_sources sources[static 2], struct uplink *out);

// Fills in the MAC address of the next hop. If the kernel lacks it, lets the kernel ask, and waits
// some seconds. Returns 0 or -errno.
int uplink_resolve(struct uplink_route *route);

// Waits until the NIC has a carrier, but half a minute at most. Returns false if it has none.
bool uplink_wait(const struct uplink *uplink, const atomic_bool *stop);

// Counts the received frames that the NIC or its driver has dropped so far; 0 if that is not known.
uint64_t uplink_drops(const struct uplink *uplink);
