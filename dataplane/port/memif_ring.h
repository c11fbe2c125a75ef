// SPDX-License-Identifier: BSD-3-Clause
// Adds receive interrupts and prefetching to DPDK's memif driver, which has no API for them. A
// memif queue is a ring in shared memory. The "peer" is the process at the ring's other end.
//
// This code reads the driver's private structs, and knows their layout in DPDK 22.11 and 24.11.8.
// With any other layout, the worker (packet thread) polls between short sleeps and does not
// prefetch.
#pragma once

#include <stdint.h>

struct rte_mempool;

// Returns true if the driver's private struct for this receive queue has a layout that memif_ring.c
// knows. The main lcore calls it after the port has started with `pool`.
bool memif_ring_known(uint16_t port, uint16_t queue, const struct rte_mempool *pool);

// Enables or disables interrupts for this receive queue, by changing the ring's "mask interrupts"
// flag. DPDK's driver itself never clears that flag. Returns the eventfd on which the peer signals
// packets, or -1 if no peer is connected. The queue's worker calls it.
//
// After enabling interrupts, poll the queue a few more times before sleeping. The peer uses no
// memory fence, so it may still add a packet without an interrupt. A few polls are enough to see
// that packet.
int memif_ring_interrupts(uint16_t port, uint16_t queue, bool wanted);

// Prefetches the first bytes of up to `most` packets that wait in this receive queue. Another core
// has just written them, so the driver would have a cache miss for each. The queue's worker calls
// it.
void memif_ring_fetch_next(uint16_t port, uint16_t queue, unsigned most);
// Prefetches the shared-memory buffers that this transmit queue will use for its next `count`
// packets. The queue's worker calls it.
void memif_ring_fetch_free(uint16_t port, uint16_t queue, unsigned count);
