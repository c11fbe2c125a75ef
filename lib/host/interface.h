// SPDX-License-Identifier: BSD-3-Clause
// Reads the properties of a Linux network interface, and sets its MAC address, MTU and up state.
// Any thread may call these functions. They fail with a negative errno: -ENODEV if the
// interface does not exist.
#pragma once

#include "lib/net/interface_verdict.h"

#include <stdint.h>

// Fills *out with the interface's properties. A property that the driver does not report stays 0.
int interface_facts(const char *name, struct interface_facts *out);
// Works like interface_facts, but leaves out what only the driver knows, and so is quicker.
int interface_link_facts(const char *name, struct interface_facts *out);
// Returns the interface's index. The index changes if the interface is deleted and created again.
int interface_index(const char *name);
// Returns the MTU, or 0 if the interface does not exist.
uint32_t interface_mtu(const char *name);
// Returns true if the link has a carrier.
bool interface_has_carrier(const char *name);
int interface_set_mac(const char *name, const uint8_t mac[static 6]);
int interface_set_mtu(const char *name, uint16_t mtu);
int interface_set_up(const char *name);
// Makes the NIC leave VLAN tags in received frames, as "ethtool -K NAME rxvlan off" does.
int interface_keep_vlan_tags(const char *name);
