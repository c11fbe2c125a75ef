// SPDX-License-Identifier: BSD-3-Clause
// A port without a device: server/host/socket_port.h gives the workers UDP sockets.

#include "dataplane/port/kinds/table.h"

#include <string.h>

static int make(struct port *port, char[static PORT_ERROR_SIZE])
{
	strcpy(port->driver, "socket");
	return 0;
}

const struct port_kind port_socket = {
	.name = "socket",
	.has_kernel = true,
	.by_sockets = true,
	.make = make,
};
