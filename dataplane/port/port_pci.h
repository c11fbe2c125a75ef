// SPDX-License-Identifier: BSD-3-Clause
// Sets up a port on a NIC that DPDK drives. This code probes the NIC, finds settings that the NIC
// accepts, and records its resets. README.md lists what each driver does. Only the main thread
// calls these functions. Functions that take `error` return 0, or a negative errno and a message.
#pragma once

#include "dataplane/port/port.h"

struct rte_eth_dev_info;

enum port_health {
	PORT_HEALTHY,
	PORT_RECOVERING, // the driver is recovering from an error: do not stop the device
	PORT_RESET,      // the port has to be closed and made again
};

// Makes DPDK probe (attach) the PCI device, unless DPDK has already done so.
int port_pci_probe(struct port *port, char error[static PORT_ERROR_SIZE]);
// Lowers port->queues to the most queues that the device supports. A number that the configuration
// sets explicitly stays unchanged.
void port_pci_limit_queues(struct port *port, const struct rte_eth_dev_info *info);
// Configures the device and calls `start`. After a failure it retries with fewer features: without
// interrupts, without the relay's own RSS key, or with fewer queues. port->warning then names the
// missing features.
int port_pci_start(struct port *port, struct rte_mempool *pool,
	int (*start)(struct port *, struct rte_mempool *, char[static PORT_ERROR_SIZE]),
	char error[static PORT_ERROR_SIZE]);
// Returns whether the driver has reported a reset or a recovery since the port started. Ports other
// than pci are always PORT_HEALTHY.
enum port_health port_pci_health(const struct port *port);
