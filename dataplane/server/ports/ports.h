// SPDX-License-Identifier: BSD-3-Clause
// All ports of the dataplane together. The functions are
// called in the order in which they stand here, and again when ports are opened a second time
// (reopen.h). Main lcore, while no worker runs. 0, or -errno and a message.
#pragma once

#include "dataplane/server/dataplane.h"
#include "lib/config/footprint.h"

// Makes the ports of the configuration, and buffers for all of them.
int ports_make(struct dataplane *dataplane, char error[static DATAPLANE_ERROR_SIZE]);
// Starts them and has packets given to them. The workers are there.
int ports_start(struct dataplane *dataplane, char error[static DATAPLANE_ERROR_SIZE]);
// Deals out queues to workers, and peers' packets to queues.
int ports_share(struct dataplane *dataplane, char error[static DATAPLANE_ERROR_SIZE]);

// Tells the workers about the ports and the pools.
void ports_equip(const struct dataplane *dataplane);
// Corrects each af_xdp NIC whose RSS table leads to a queue without a socket. Workers may run.
void ports_keep_tables(struct dataplane *dataplane);

// Computes what the configuration needs of memory, with the ports as they were made.
struct footprint ports_footprint(const struct dataplane *dataplane);
// The same, if the port with this index had another shape.
struct footprint ports_footprint_with(
	const struct dataplane *dataplane, unsigned index, const struct footprint_port *shape);
// Returns what decides a port's need of buffers.
struct footprint_port ports_shape(const struct port *port);
// They as steering/ sees them.
struct steering_relay ports_steering(struct dataplane *dataplane);

// Takes all ports down.
void ports_close(struct dataplane *dataplane);
// Returns true if a port of this type is open.
bool ports_include(const struct dataplane *dataplane, enum config_port_type type);
// Returns a port that is ready for port_make.
struct port ports_blank(const struct dataplane *dataplane);
