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
// are relayed. The CPU prefetches the following lines.
//
// No public header tells where a queue keeps its eventfd and its ring. memif_ring.c has the layouts
// of DPDK 22.11 and 24.11.8. memif_ring_known refuses any other layout. The worker then polls
// between short sleeps, and prefetches nothing.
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

// Prefetch packet memory in the ring: fetch_next for up to `most` packets to be received, and
// fetch_free for `count` packets to be sent. The queue's worker calls them.
void memif_ring_fetch_next(uint16_t port, uint16_t queue, unsigned most);
void memif_ring_fetch_free(uint16_t port, uint16_t queue, unsigned count);
