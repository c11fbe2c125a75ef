// SPDX-License-Identifier: BSD-3-Clause
// Starts the port type `socket`: gives each worker a UDP socket on each listen port
// (worker/sockets.h). It has no DPDK device, and the kernel routes its packets. Main lcore.
#pragma once

#include "dataplane/server/dataplane.h"

// Opens the sockets, after listen_ports_take and host_open. Returns 0, or a negative errno and a
// message.
[[nodiscard]] int socket_port_open(
	struct dataplane *dataplane, char error[static DATAPLANE_ERROR_SIZE]);
// Returns how many allocations the limit on open files allows, or UINT64_MAX for other port types.
// It is exact when no descriptor is left, and may be a few too high before.
uint64_t socket_port_capacity(const struct dataplane *dataplane);
// Adds the counters of all workers to the port's.
void socket_port_count(const struct dataplane *dataplane, struct api_port *out);
