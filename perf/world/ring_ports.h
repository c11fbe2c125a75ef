// SPDX-License-Identifier: BSD-3-Clause
// Lets the workers of a world run their whole loop. They share two ports of DPDK's ring driver,
// with a queue each, and have hand-off rings to each other. The caller plays the NICs. A program
// opens them once.
#pragma once

#include "perf/world/mapping_world.h"

// Ends the program with a message if it fails.
void ring_ports_open(struct mapping_world *world, struct rte_mempool *pool);
void ring_ports_close(struct mapping_world *world);

// The worker's lcore calls these.

// Puts frames into the worker's queue of the first port.
void ring_ports_offer(const struct worker *worker, struct rte_mbuf **mbufs, unsigned count);
// Takes up to `most` frames that the worker has sent, and returns their number.
unsigned ring_ports_collect(const struct worker *worker, struct rte_mbuf **mbufs, unsigned most);
// Frees the frames that the worker has sent, and returns their number. Ends the program if the
// worker has dropped a packet.
unsigned ring_ports_drain(const struct worker *worker);
