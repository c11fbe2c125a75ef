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
// The pools cannot grow while a port uses them. So the dataplane restarts for a port that needs
// larger buffers, or more of them (self_restart.h).
//
// Main lcore, while no worker runs, unless a function says otherwise.
#pragma once

#include "dataplane/port/port.h"
#include "dataplane/table/limits.h"
#include "lib/config/footprint.h"

#include <stdint.h>

struct dataplane;

struct buffers {
	struct rte_mempool *pools[WORKERS_MAX];
	unsigned count;
	unsigned room;                // bytes of each buffer's data area
	uint8_t pool_of[WORKERS_MAX]; // each worker's index into `pools`
};

// Returns what decides a port's need of buffers. Any thread.
struct footprint_port buffers_shape(const struct port *port);
// Computes what the configuration needs of memory, with the ports as they were made.
struct footprint buffers_footprint(const struct dataplane *dataplane);
// Tells if the ports of `config` can have buffers for these shapes. `ample`: also the tables must
// get their recommended size. Returns 0, or -ENOMEM or -EMSGSIZE and a reason.
[[nodiscard]] int buffers_judge(const struct config *config, const struct footprint_port *shapes,
	bool ample, char reason[static PORT_ERROR_SIZE]);

// Makes the pools for the ports that were made, and gives each queue its owner and its pool.
// Returns 0, or a negative errno and a message.
[[nodiscard]] int buffers_make(struct dataplane *dataplane, char error[static PORT_ERROR_SIZE]);
// Sets the warning of a port whose pools make it slower. Workers may run.
void buffers_warn(const struct dataplane *dataplane, struct port *port);
// Frees the pools. Call it after the last buffer was freed.
void buffers_free(struct buffers *buffers);

// The thread of recovery.h calls these two while the workers run.

// Gives each queue of a port that was made again its pool. Returns false if the port needs buffers
// of another size, or more than the pools have for it.
[[nodiscard]] bool buffers_provide(const struct buffers *buffers, struct port *port);
// Scrubs and frees all buffers that a closed port still has.
void buffers_release(const struct buffers *buffers, const struct port *port);
