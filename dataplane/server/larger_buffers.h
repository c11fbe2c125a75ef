// SPDX-License-Identifier: BSD-3-Clause
// Gives the workers larger packet buffers for one port's MTU, while the other ports stay open.
//
// A driver keeps its pool until its port is closed. So the other ports go on receiving into the
// former pools, and the workers copy those packets (buffers.h). A port takes the new pools when it
// is next opened. A former pool ends when no port uses it.
#pragma once

#include "lib/config/footprint.h"

struct buffers;
struct dataplane;
struct rte_mempool;

// Makes `buffers->larger` if the ports need larger buffers, and if those fit beside the present
// ones. `shapes` has an element for each port. The thread of recovery.h, while the workers run.
void larger_buffers_make(
	struct buffers *buffers, const struct config *config, const struct footprint_port *shapes);

// Returns the memory in MiB with which the ports get the buffers of `need`, and no other port
// pauses. Main lcore.
unsigned larger_buffers_advice(const struct dataplane *dataplane, const struct footprint *need);

// Main lcore calls the rest, while that thread does not run.

// Replaces the pools by the larger ones. No worker may run.
void larger_buffers_switch(struct buffers *buffers);
// Wipes the old packets in the free buffers of the former pools. The workers may run again.
void larger_buffers_wipe_former(const struct buffers *buffers);

// Takes out the former pools that nothing uses. No worker may run. Returns one pool that stands for
// all, or NULL. Free it after the workers run again, because DPDK zeroes all that memory.
struct rte_mempool *larger_buffers_take_unused(struct dataplane *dataplane);
