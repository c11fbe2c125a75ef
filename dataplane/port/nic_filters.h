// SPDX-License-Identifier: BSD-3-Clause
// Lets into a NIC that DPDK drives what the kernel expects on the port's TAP: frames for further
// MAC addresses, and frames of VLANs. multicast.h does the same for multicast. Main thread.
//
// A NIC gets both the addresses and the TAP's promiscuous mode. vmxnet3 takes no addresses, and the
// host of an untrusted virtual function may confirm promiscuous mode and ignore it.
#pragma once

#include "lib/host/interface_link.h"

// All zero for a NIC that has just started.
struct nic_filters {
	// As last offered to the NIC. What it has refused is not offered again.
	struct interface_filters offered;
	int mac_results[INTERFACE_MACS_MAX]; // for each of offered.macs
	int promiscuous_result;
	bool promiscuous; // as last asked of the NIC
	bool vlans_refused[INTERFACE_VLANS];
	bool lacks_macs, lacks_vlans; // frames that the kernel expects do not arrive
};

// Returns true if the driver's NICs drop tagged frames unless they have a filter for the VLAN. All
// others pass each VLAN as long as their filter stays off.
bool nic_filters_need_vlans(const char *driver);
// Brings the filters of a started NIC in line with `wanted`. `own` is the NIC's MAC address.
void nic_filters_follow(struct nic_filters *filters, uint16_t port, const uint8_t own[static 6],
	const struct interface_filters *wanted);
