// SPDX-License-Identifier: BSD-3-Clause
// A port on shared memory, with another program at its far end.

#include "dataplane/port/kinds/device.h"
#include "dataplane/port/kinds/table.h"
#include "dataplane/port/memif_ring.h"
#include "lib/host/listener.h"

#include <stdio.h>
#include <unistd.h>

static int make(struct port *port, char error[static PORT_ERROR_SIZE])
{
	const struct config_port *config = port->config;
	char arguments[DEVICE_ARGUMENTS_SIZE];
	// DPDK does not replace the socket that a crash has left.
	if (config->memif_server && listener_is_stale(config->target))
		unlink(config->target);
	snprintf(arguments, sizeof(arguments),
		"role=%s,id=%u,socket=%s,socket-abstract=no,bsize=2048,rsize=12",
		config->memif_server ? "server" : "client", config->memif_id, config->target);
	port->checksums_whole = true; // memif carries no word about one that is not
	return device_add(port, "net_memif", arguments, error);
}

static int start(struct port *port, char error[static PORT_ERROR_SIZE])
{
	const int result = device_start(port, PORT_DESCRIPTORS, device_receive, error);
	port->memif = result == 0;
	for (uint16_t q = 0; port->memif && q < port->queues; q++)
		port->memif = memif_ring_known(port->id, q, port->pools[q]);
	for (uint16_t q = 0; port->memif && port->sleeps && q < port->queues; q++)
		port->wake[q] = (struct wake){.kind = WAKE_MEMIF, .fd = -1};
	return result;
}

const struct port_kind port_memif = {
	.name = "memif",
	.make = make,
	.start = start,
	.close = device_remove,
};
