// SPDX-License-Identifier: BSD-3-Clause
// All ports of the dataplane together. Main lcore. A function that takes `error` returns 0, or a
// negative errno and a message.
#pragma once

#include "dataplane/server/dataplane.h"

// The start calls these three in their order, while no worker runs.

// Gives each configured port its kind and its defaults.
void ports_init(struct dataplane *dataplane);
// Makes the ports' devices, and buffers for all of them.
[[nodiscard]] int ports_make(struct dataplane *dataplane, char error[static DATAPLANE_ERROR_SIZE]);
// Starts them, deals out their queues to the workers, and steers peers' packets to the queues.
[[nodiscard]] int ports_start(struct dataplane *dataplane, char error[static DATAPLANE_ERROR_SIZE]);

// Tells the workers about the ports and the pools. No worker may run.
void ports_equip(const struct dataplane *dataplane);
// Applies what the operator has changed on a port's interface. `looks`: bits of enum port_look.
void ports_follow(struct dataplane *dataplane, struct port *port, unsigned looks);
// Keeps the RSS table, the interrupts and the MTU of each af_xdp NIC as its port needs them.
void ports_keep_nics(struct dataplane *dataplane);
// Returns the ports as steering/ sees them.
struct steering_relay ports_steering(struct dataplane *dataplane);
// Works like fallback_judge (port/kinds/fallback.h).
[[nodiscard]] bool ports_must_fall_back(const struct dataplane *dataplane, const struct port *port,
	bool has_failed, struct fallback_reasons *reasons, char text[static PORT_ERROR_SIZE]);
