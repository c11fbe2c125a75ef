// SPDX-License-Identifier: BSD-3-Clause
// The pools of packet buffers. Each worker uses one pool, and its queues on all ports receive into
// it. So a packet leaves by any port without a copy. Workers share a pool, except in two cases:
//
// - With many AF_XDP queues, each worker has its own (lib/config/footprint.h).
// - With af_xdp or pci ports, each NUMA node has its own.
//
// A worker copies the packets that it gets from a worker with another pool (scrub_move). So no
// buffer waits in a foreign transmit ring or cache while its own pool runs empty.
//
// Main lcore, while no worker runs.
#pragma once

#include "dataplane/port/port.h"
#include "dataplane/table/limits.h"

#include <stdbool.h>
#include <stdint.h>

struct dataplane;

struct buffers {
	struct rte_mempool *pools[WORKERS_MAX];
	unsigned count;
	void *room; // memory beside the pools, into which they can grow; NULL: none
	uint8_t pool_of[WORKERS_MAX]; // each worker's index into `pools`
};

// Makes the pools for the ports that were made, and gives each queue its owner and its pool.
// Returns 0, or a negative errno and a message.
int buffers_make(struct dataplane *dataplane, char error[static PORT_ERROR_SIZE]);
// Tells if the pools have enough free buffers to open a closed port again. Any thread.
bool buffers_suffice(const struct port *port);
// Frees the pools. Call it after the last buffer was freed.
void buffers_free(struct buffers *buffers);
