// SPDX-License-Identifier: BSD-3-Clause
// Sets up a pci port whose NIC stays with the kernel's driver, such as a ConnectX. The kernel keeps
// the interface, so the port has no TAP. fallback.h finds such ports. README.md has the driver's
// facts. The threads of port.h call these functions. Those that take `error` return 0, or a
// negative errno and a message.
#pragma once

#include "dataplane/port/port.h"

// Checks the NIC's interface, and takes its name, MTU and MAC addresses. -ENODEV and -ENETDOWN may
// be temporary.
int port_bifurcated_check(struct port *port, char error[static PORT_ERROR_SIZE]);
// Leaves all traffic to the kernel that no flow rule takes. Call it after each probe, before the
// device is configured.
int port_bifurcated_isolate(struct port *port, char error[static PORT_ERROR_SIZE]);
// Reads the interface's MAC addresses again. Returns true if the rules need an update for them.
bool port_bifurcated_follow_macs(struct port *port);
// Loads the steering program for a later fallback to `type`, and keeps it in the port. Needs the
// privileges of the start. Returns 0 or a negative errno.
int port_bifurcated_prepare(
	struct port *port, enum config_port_type type, const struct steer_config *config);
