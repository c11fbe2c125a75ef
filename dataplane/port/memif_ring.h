// SPDX-License-Identifier: BSD-3-Clause
// Adds interrupts and prefetching to DPDK's memif driver, which has no API for them.
//
// Interrupts: each memif ring has an eventfd, and a flag ("mask interrupts") that tells the sender
// not to write to it. DPDK's driver creates the eventfds and honours the flag on both sides. But it
// sets the flag when a peer connects, and never clears it. So this file changes the flag in the
// driver's ring.
//
// Prefetching: the peer's core has just used the packets' memory, so the driver has a cache miss
// for each packet that it copies. This file prefetches the start of each packet while other packets
// are relayed. The CPU's own prefetcher loads the rest of the packet.
//
// No public header tells where a queue keeps its eventfd and its ring. memif_ring.c has the layouts
// of DPDK 22.11 and 24.11.8. For any other layout, memif_ring_known returns false. The worker
// (packet thread) then polls between short sleeps, and prefetches nothing.
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct rte_mempool;

// Returns true if the driver's private struct for this receive queue has a layout that memif_ring.c
// knows. The main lcore calls it after the port has started with `pool`.
bool memif_ring_known(uint16_t port, uint16_t queue, const struct rte_mempool *pool);

// Enables or disables the peer's interrupts for this receive queue. Returns the eventfd, or -1 if
// no peer is connected. The queue's worker calls it.
//
// Poll the queue a few more times before sleeping. The peer has no fence between moving the ring's
// head and reading the flag, so it may add a packet without an interrupt. That packet becomes
// visible when the peer's store buffer drains, well within a few polls.
int memif_ring_interrupts(uint16_t port, uint16_t queue, bool wanted);

// These two functions prefetch packet memory in the ring. memif_ring_fetch_next covers up to `most`
// packets that will be received next. memif_ring_fetch_free covers the buffers for `count` packets
// that will be sent next. The queue's worker calls both.
void memif_ring_fetch_next(uint16_t port, uint16_t queue, unsigned most);
void memif_ring_fetch_free(uint16_t port, uint16_t queue, unsigned count);
