// SPDX-License-Identifier: BSD-3-Clause
// How much an AF_XDP socket takes in while its worker is away.
#pragma once

struct rte_mempool;

enum {
	PORT_FRAMES_DRIVER = 2048, // what the driver lets the kernel fill
	// What is added here. The driver's ring has 4,096 entries. Some stay free: the kernel tells
	// of a few packets before it says that their entries can be filled again.
	PORT_FRAMES_MORE = 1792,
	PORT_FRAMES = PORT_FRAMES_DRIVER + PORT_FRAMES_MORE, // of a queue
};

// While set, a queue that the driver sets up with that pool gets PORT_FRAMES_MORE, and works
// without copies only if no buffer of the pool crosses a page. NULL: the driver's own. Only the
// thread that sets up ports calls it.
void port_frames_add(struct rte_mempool *pool);
