// SPDX-License-Identifier: BSD-3-Clause
// The operations of kind.h that all ports on a PCI NIC share. They probe the NIC, find settings
// that it accepts, and track whether its driver reports a reset. ../README.md compares the drivers.
#pragma once

#include "dataplane/port/kind.h"

// Lowers port->queues to the device's maximum, unless the configuration sets the number of queues.
[[nodiscard]] int pci_make(struct port *port, char error[static PORT_ERROR_SIZE]);
// If the start fails, retries with fewer features: no interrupts, no custom RSS key, fewer queues,
// and at last no jumbo frames. port->warning then names the missing features, and port->mtu is the
// MTU that the NIC took.
// -EHOSTDOWN: the host of a virtual function does not answer, and port->mac is not the NIC's.
[[nodiscard]] int pci_start(struct port *port, char error[static PORT_ERROR_SIZE]);
void pci_close(struct port *port);
struct port_fault pci_fault(struct port *port, unsigned looks);
bool pci_is_healthy(const struct port *port);
[[nodiscard]] int pci_check_mtu(
	const struct port *port, uint16_t mtu, char error[static PORT_ERROR_SIZE]);
const char *pci_arguments(const struct config_port *config);
