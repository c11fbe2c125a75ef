// SPDX-License-Identifier: BSD-3-Clause
// Reads the properties of one network interface from rtnetlink.
#pragma once

#include "lib/net/interface_verdict.h"

#include <stddef.h>

enum { INTERFACE_MACS_MAX = 64, INTERFACE_VLANS = 4096 };

// What the kernel wants to receive on an interface, apart from multicast.
struct interface_filters {
	uint8_t macs[INTERFACE_MACS_MAX][6]; // its own address, and those of macvlans on it
	uint32_t mac_count;                  // may exceed what `macs` holds
	bool promiscuous;
	bool vlans[INTERFACE_VLANS]; // true for the id of each VLAN interface on it
};

// Parses the kernel's answer to RTM_GETLINK. Fills the members name, index, up, carrier, mtu,
// tx_dropped, rx_missed, mac, hardware, kind, master_kind, bond and member of *out. Sets *master to
// the index of the interface's master, such as a bridge, or to 0. Returns 0, the kernel's negative
// errno, or -EBADMSG for any other message.
int interface_link_read(
	const void *message, size_t length, struct interface_facts *out, uint32_t *master);
// Queries the kernel for an interface by name, or by index if name is "". The outputs and the
// result are the same as for interface_link_read.
int interface_link_ask(
	const char *name, uint32_t index, struct interface_facts *out, uint32_t *master);

// Parses one datagram of an answer to RTM_GETLINK or RTM_GETNEIGH, and adds to *out what concerns
// the interface `index`. Returns 1 if more datagrams follow, 0 if none does, or a negative errno.
int interface_filters_read(
	const void *datagram, size_t length, uint32_t index, struct interface_filters *out);
// Queries the kernel for the filters of an interface. Returns 0 or a negative errno.
int interface_filters_ask(uint32_t index, bool with_vlans, struct interface_filters *out);
