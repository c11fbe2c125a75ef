// SPDX-License-Identifier: BSD-3-Clause
// A DPDK mempool that zeroes ("scrubs") each buffer when it is freed, so that old packets do not
// stay in memory. The af_xdp and pci ports need it. Their drivers pass free buffers to the kernel
// or the NIC, and after that it is too late to zero them safely.
//
// The scrubbing pool has no per-core cache, because cached buffers would skip the scrubbing. It
// keeps its scrubbed, free buffers in the "store": a second, ordinary mempool with caches.
//
// DPDK's main lcore sets up the pool. Any thread may allocate and free buffers.
#pragma once

#include <stdbool.h>

struct rte_mbuf;
struct rte_mempool;

enum { SCRUB_MOVE_MAX = 64 };

// Makes `pool` scrub each freed buffer. Returns 0 or a negative errno.
// - `pool` must be empty and have no cache.
// - `store` will hold the free buffers, and `pool` takes ownership of it. It must be empty, have
//   the same size as `pool`, and have its mempool ops set.
// - If `paged` is true, each buffer gets its own 4 KiB page. Otherwise buffers lie back to back.
int scrub_attach(struct rte_mempool *pool, struct rte_mempool *store, bool paged);

bool scrub_is_attached(const struct rte_mempool *pool);
// Returns true if no buffer of the pool crosses a page boundary. A zero-copy driver needs that.
bool scrub_is_paged(const struct rte_mempool *pool);
// Returns the pool that holds the free buffers of `pool`. That is the `store` that was passed to
// scrub_attach, or `pool` itself if it does not scrub.
struct rte_mempool *scrub_store(struct rte_mempool *pool);

// Records in each mbuf where its packet starts and ends, so that freeing it zeroes only those
// bytes. Call it right after packets were received or copied into a scrubbing pool's buffers.
//
// Without this call the whole buffer is zeroed. For a small (voice) packet, that takes ten times as
// long.
void scrub_note(struct rte_mbuf **mbufs, unsigned count);

// Replaces each mbuf of another scrubbing pool by a copy in `pool`, and frees the original. The
// pools' buffers must have one size. Returns how many mbufs are left at the start of the array,
// in their order. The others were freed, because `pool` was empty. `count` is SCRUB_MOVE_MAX at
// most.
unsigned scrub_move(struct rte_mempool *pool, struct rte_mbuf **mbufs, unsigned count);

// Zeroes the whole of a free buffer that the caller has taken from the store. Returns false and
// does nothing if the buffer has stayed free since the last call.
bool scrub_finish(struct rte_mbuf *mbuf);

// Records in each mbuf that packet thread number `worker` is transmitting it on a PCI NIC.
// scrub_sent uses that record to find and zero the mbuf later. Scrubbing on free is not enough
// here: an idle driver may not free sent mbufs for a long time.
void scrub_note_sent(struct rte_mbuf **mbufs, unsigned count, unsigned worker, unsigned port);
// Zeroes mbufs that `worker` has transmitted, but that the driver has not freed yet (see
// scrub_note_sent). Call it only when the NIC has certainly finished sending them. `ports` has a
// bit for each port that the worker serves now.
//
// Each call scans a part of the pool. Pass NULL as `from` at first, and then the previous call's
// result. Returns NULL when the whole pool is scanned.
const void *scrub_sent(struct rte_mempool *pool, const void *from, unsigned worker, unsigned ports);
