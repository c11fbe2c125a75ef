// SPDX-License-Identifier: BSD-3-Clause
// Wipes a packet buffer. Any thread that owns the buffer may call this.
#pragma once

struct rte_mbuf;

// Zeroes the buffer's data room and private area.
void buffer_wipe(struct rte_mbuf *mbuf);

// These two are for the free buffers of a pool that does not scrub (scrub.h). The next
// rte_pktmbuf_alloc takes the mark away.
void buffer_mark_clean(struct rte_mbuf *mbuf);
// Wipes and marks a buffer. Returns false if it had the mark.
bool buffer_finish(struct rte_mbuf *mbuf);
