// SPDX-License-Identifier: BSD-3-Clause
// Makes a port follow what the operator sets on its TAP (exception.h): the MTU, VLANs, further MAC
// addresses and multicast groups. The port is opened again for a higher MTU.
// If a port cannot have that MTU, its TAP gets the port's MTU back. Main lcore.
#pragma once

#include <stdint.h>

struct dataplane;
struct port;

enum { TAP_REASON_SIZE = 160 };

// Returns 0 if the port can have this MTU. Otherwise returns the bit of enum api_tap, and a reason.
uint8_t tap_settings_find_obstacle(struct dataplane *dataplane, struct port *port, uint16_t mtu,
	char reason[static TAP_REASON_SIZE]);

// Gives each pci port the MTU of its TAP, if the TAP exists and the port can have that MTU. Call it
// after the ports are made, and before their buffers.
void tap_settings_choose_mtus(struct dataplane *dataplane);
// Undoes that, because the buffers did not fit. Returns false if no port had a higher MTU.
bool tap_settings_give_up_mtus(struct dataplane *dataplane);
// Sets back each TAP's MTU that its port cannot have. Returns a port that has to be opened again
// for its TAP's MTU, or NULL. Without `can_open`, such a port waits for a later call.
struct port *tap_settings_watch_mtus(struct dataplane *dataplane, bool can_open);

// Updates the filters of each healthy NIC, and logs what a NIC begins to refuse.
void tap_settings_follow_filters(struct dataplane *dataplane);

// Returns the bits of enum api_tap for the settings that the port could not follow.
uint8_t tap_settings_faults(const struct port *port);
