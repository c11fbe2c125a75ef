// SPDX-License-Identifier: BSD-3-Clause
// Lets multicast into a NIC that DPDK drives. The kernel needs it for IPv6 neighbour discovery
// (RFC 4861 7.2.1) and for routing protocols.
//
// No single method works everywhere. i40e, ice, virtio and vmxnet3 take no list of groups. The host
// of an untrusted virtual function may confirm all-multicast mode and ignore it. So each NIC gets
// both. Main thread.
#pragma once

#include <stdint.h>

enum { MULTICAST_GROUPS_MAX = 64 }; // iavf's limit

struct multicast {
	int all;     // the result of switching to all-multicast mode
	int failure; // of the last update; 0: none
	unsigned count;
	uint8_t groups[MULTICAST_GROUPS_MAX][6]; // as last offered to the NIC
};

// Switches a started device to all-multicast mode.
void multicast_begin(struct multicast *multicast, uint16_t port);
// Gives the device the groups that the kernel has joined on `interface`, if they have changed.
// Returns a negative errno once when an update begins to fail, and otherwise 0.
int multicast_follow(struct multicast *multicast, uint16_t port, const char *interface);
