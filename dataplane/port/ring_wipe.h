// SPDX-License-Identifier: BSD-3-Clause
// Wipes buffers that lie in a NIC's receive ring, without damage to a packet that arrives
// meanwhile.
//
// The NIC may fill such a buffer at any moment. So the wipe atomically exchanges each word for a
// random mark, and saves the old word. If the driver then returns the buffer, a marked word of its
// packet was written by the NIC before the wipe, and is restored. The mark is secret, because a
// packet full of marks would be given the bytes of an older one.
//
// Only the worker that polls the ring may call these functions.
#pragma once

#include <stdint.h>

struct rte_mbuf;

enum { RING_WIPE_BUFFERS = 32, RING_WIPE_WORDS = 8192 }; // the words hold the largest buffer

// All zero at first.
struct ring_wipe {
	unsigned count; // of buffers
	unsigned used;  // of `saved`
	uint64_t mark;
	struct {
		const struct rte_mbuf *mbuf; // only compared; NULL: the driver has returned it
		unsigned first;              // of its words in `saved`
	} buffers[RING_WIPE_BUFFERS];
	uint64_t saved[RING_WIPE_WORDS];
};

// Returns true if `wipe` can save one more buffer of this size.
bool ring_wipe_has_room(const struct ring_wipe *wipe, const struct rte_mbuf *mbuf);
// Wipes the buffer's data room and private area. `wipe` must have room.
void ring_wipe_buffer(struct ring_wipe *wipe, struct rte_mbuf *mbuf);
// Restores the packets among those just received that a wipe has overwritten.
void ring_wipe_restore(struct ring_wipe *wipe, struct rte_mbuf **mbufs, unsigned count);
// Zeroes the saved words. Call it when all packets that arrived before the wipes were received.
void ring_wipe_forget(struct ring_wipe *wipe);
