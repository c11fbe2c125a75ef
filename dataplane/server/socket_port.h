// SPDX-License-Identifier: BSD-3-Clause
// Starts the port type `socket`: gives each worker a UDP socket on each listen port
// (worker/sockets.h). It has no DPDK device, and the kernel routes its packets. Main lcore.
#pragma once

#include "dataplane/server/dataplane.h"
#include "dataplane/server/socket.h"

// Opens the sockets, after host_open. Returns 0, or a negative errno and a message.
int socket_port_open(struct dataplane *dataplane, char error[static SOCKET_ERROR_SIZE]);
// Adds the counters of all workers to the port's.
void socket_port_count(const struct dataplane *dataplane, struct api_port *out);
