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
// The pools cannot grow while a port uses them. So if an af_xdp port returns with more queues than
// they have buffers for, each further queue gets a pool of its own. Its worker copies the packets
// out of that pool, and the driver copies them into it. So that pool can end with its port. A port
// that needs larger buffers replaces all pools (larger_buffers.h).
//
// Main lcore, while no worker runs, unless a function says otherwise.
#pragma once

#include "dataplane/port/port.h"
#include "dataplane/table/limits.h"

#include <stdint.h>

struct dataplane;

// What a successor of a pool needs. Larger buffers have no deep rings.
struct buffers_plan {
	unsigned count;
	int node;
};

struct buffers {
	struct rte_mempool *pools[WORKERS_MAX];
	unsigned count;
	unsigned room;        // bytes of each buffer's data area
	void *reserve;        // memory beside the pools, into which they can grow; NULL: none
	unsigned planned_mib; // the footprint for which the pools and the reserve have room, or 0
	struct rte_mempool *own[PORTS_MAX][PORT_QUEUES_MAX]; // the pools of single queues, or NULL
	uint8_t pool_of[WORKERS_MAX];                        // each worker's index into `pools`

	// For larger_buffers.h.
	struct buffers_plan plans[WORKERS_MAX];
	unsigned flags;           // of the pools (pool.h)
	unsigned mib, former_mib; // what the pools and their former pools take
	// The successors, from when the thread of recovery.h has made them until the workers
	// switch.
	struct rte_mempool *larger[WORKERS_MAX];
	unsigned larger_room, larger_mib; // 0: there are none
};

// Makes the pools for the ports that were made, and gives each queue its owner and its pool.
// Returns 0, or a negative errno and a message.
int buffers_make(struct dataplane *dataplane, char error[static PORT_ERROR_SIZE]);

// Tells if AF_XDP can use buffers with a data area of `room` bytes. Each must fit into a page. Any
// thread.
bool buffers_suit_xdp(unsigned room);

// The thread of recovery.h calls these two while the workers run.

// Gives each queue of a port that was made again its pool. Returns -ENOBUFS if the port needs
// buffers of another size, or pools of its own that do not fit or that `may_add` forbids.
int buffers_provide(struct buffers *buffers, struct port *port, bool may_add);
// Scrubs and frees all buffers that a closed port still has, and its queues' own pools.
void buffers_release(struct buffers *buffers, const struct port *port);

// Call it after buffers_provide has refused `port`. Tells if new pools for all ports would fit, and
// writes the message for the case that they are not made. Workers may run.
bool buffers_would_fit(const struct dataplane *dataplane, const struct port *port, bool may_add,
	char error[static PORT_ERROR_SIZE]);
// Tells if a queue of an open port receives into another pool than its worker's.
bool buffers_are_foreign(const struct buffers *buffers, const struct port *port, uint16_t queue);
// Sets the warning of a port whose pools make it slower. Workers may run.
void buffers_warn(const struct dataplane *dataplane, struct port *port);
// Frees the pools. Call it after the last buffer was freed.
void buffers_free(struct buffers *buffers);
