// SPDX-License-Identifier: BSD-3-Clause
// A pool of packet buffers. One thread at a time.
#pragma once

#include <stdint.h>

struct rte_mempool;

enum { POOL_CACHE = 256 }; // buffers that an lcore may keep for itself

// The common ring. With DPDK's usual one, an lcore waits for another that has begun to write and
// has lost its core; and if it has a real-time policy on that core, it waits in vain.
#define POOL_RING "ring_mt_rts"

enum pool_flags {
	POOL_PHYSICAL = 1,  // a buffer is contiguous for a card, and knows its address there: pci
	POOL_ONE_PIECE = 2, // all of them can be registered with the kernel at once: af_xdp
	POOL_SCRUBBED = 4,  // port/scrub.h
	// With POOL_SCRUBBED: none crosses a page. The kernel drops such a buffer of a driver
	// without copies, unless the card sees the two pages side by side.
	POOL_PAGED = 8,
};

// Makes `count` buffers of `room` bytes, headroom included, which are used first in, first out.
// They lie on the caller's NUMA node if it has memory.
// 0 and *out, or -errno.
int pool_create(unsigned count, uint16_t room, unsigned flags, struct rte_mempool **out);
