// SPDX-License-Identifier: BSD-3-Clause
// Exception TAPs: for a port that the kernel does not see (tap, memif, ring, pci), a kernel TAP
// with the port's MAC, on which the operator sets the addresses. Frames that are not the relay's go
// to the kernel through it, and what the kernel sends out of it leaves by the port. Each worker
// moves the frames of its own queue (worker/taps.h). Main lcore.
#pragma once

#include "dataplane/port/port.h"

#include <stdint.h>

struct dataplane;

// Creates the TAP called port->kernel_interface, gives each worker a queue, and brings it up.
// Joins the previous dataplane's TAP if the keeper holds it, so its MTU, addresses and routes stay.
// Returns 0 or a negative errno: -EEXIST another interface has that name.
[[nodiscard]] int exception_open(const struct dataplane *dataplane, struct port *port);

// Gives the port and the next hops the TAP's new name, if the operator has renamed it. Returns true
// then: the control plane has to ask for the ports again.
bool exception_follow_name(const struct dataplane *dataplane, struct port *port);

// Gives the TAP the MAC address of a port that was opened again, if that differs from `before`. A
// host resets a virtual function to change it. An address that the operator has set stays, if the
// NIC takes it. Returns 0, or a negative errno and a message.
int exception_renew_mac(const struct port *port, const uint8_t before[static 6],
	char error[static PORT_ERROR_SIZE]);

// Returns how many of its own frames the kernel has dropped at all TAPs, mostly at a full queue.
uint64_t exception_drops(const struct dataplane *dataplane);

// Gives the TAP a carrier while the port has a link. So the kernel, routing daemons and the
// relay's own next hops notice a pulled cable, or a NIC that is away.
void exception_follow_link(const struct dataplane *dataplane, const struct port *port);
