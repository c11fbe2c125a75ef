// SPDX-License-Identifier: BSD-3-Clause
// Sets up a port on a PCI NIC that DPDK drives. This code probes the NIC, finds settings that it
// accepts, and tracks whether its driver reports a reset. README.md in this folder compares the NIC
// drivers. The threads of port.h call these functions. Functions that take `error` return 0, or a
// negative errno and a message.
#pragma once

#include "dataplane/port/port.h"

struct rte_eth_dev_info;

enum port_health {
	PORT_HEALTHY,
	PORT_RECOVERING, // the driver is recovering from an error: do not stop the device
	// The driver has reported a reset or the end of a recovery: close and reopen the port.
	PORT_RESET,
	PORT_AWAY, // port->away is set
};

// Makes DPDK probe (attach) the PCI device, unless DPDK has already done so.
int port_pci_probe(struct port *port, char error[static PORT_ERROR_SIZE]);
// Returns true if the machine has no PCI device at the port's address.
bool port_pci_is_missing(const struct port *port);
// Sets port->mtu_max. Lowers port->queues to the device's maximum, unless the configuration sets
// the number of queues.
void port_pci_take_limits(struct port *port, const struct rte_eth_dev_info *info);
// Configures the device, and then starts it through the callback `start`. If that fails, retries
// with fewer features: no interrupts, no custom RSS key, fewer queues, and at last no jumbo frames.
// port->warning then names the missing features, and port->mtu is the MTU that the NIC took.
// -EHOSTDOWN: the host of a virtual function does not answer, and port->mac is not the NIC's.
int port_pci_start(struct port *port, int (*start)(struct port *, char[static PORT_ERROR_SIZE]),
	char error[static PORT_ERROR_SIZE]);
// Returns the NIC's state, according to its driver's latest reset or recovery event. Returns
// PORT_HEALTHY if there was no such event since the port started, or if the port is not a PCI NIC.
enum port_health port_pci_health(const struct port *port);
// Returns the arguments for the device's DPDK driver, or "".
const char *port_pci_arguments(const struct config_port *config);
