// SPDX-License-Identifier: BSD-3-Clause
// Takes a bifurcated NIC that comes after the start. The kind of a missing NIC is unknown, so its
// port begins as one for vfio, with a TAP. When the kernel's driver has the NIC and its interface
// is up, the port loses that TAP and becomes bifurcated. By then, udev has named the interface.
//
// The port is still away afterwards, and recovery.h opens it or has it fall back. Main lcore.
#pragma once

struct config_port;
struct dataplane;
struct port;

// Returns true for a pci port that is away, and not bifurcated so far.
bool late_nics_awaits(const struct port *port);
// Returns true if the NIC of such a port is bifurcated. DPDK must not probe it before
// late_nics_take.
bool late_nics_has_come(const struct port *port);
// Returns true, and the port's new form, if its NIC can be taken. Logs why one that has come
// cannot.
bool late_nics_is_ready(struct dataplane *dataplane, struct port *port, struct config_port *late);
// Puts that form into dataplane->config. The caller closes the port's TAP.
void late_nics_take(
	struct dataplane *dataplane, const struct port *port, const struct config_port *late);
