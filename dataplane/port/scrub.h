// SPDX-License-Identifier: BSD-3-Clause
// A buffer pool that zeroes ("scrubs") each buffer when it is freed. It serves ports that receive
// straight into its buffers (af_xdp, pci). Their drivers keep thousands of free buffers, which the
// kernel or the NIC may fill at any moment. The dataplane must not write to those buffers, so they
// have to be clean before a driver gets them.
//
// DPDK's per-core cache of a pool would hand a freed buffer out again before this code could zero
// it. So this pool has no cache. It keeps its free buffers in a second pool, the store, which has
// the caches and the ring.
//
// Scrubbing a whole buffer takes ten times as long as scrubbing a voice packet. So a worker (packet
// thread) records where each received packet lies, and only those cache lines are scrubbed. A
// buffer without such a record is scrubbed completely.
//
// DPDK's main lcore sets up the pool. Any thread may free and take buffers.
#pragma once

#include <stdbool.h>

struct rte_mbuf;
struct rte_mempool;

// Makes `pool` scrub each freed buffer. `pool` must be empty and have no cache. `pool` takes
// ownership of `store`, which will hold its free buffers. `store` must be an empty pool of the same
// size, with its mempool ops set. Set `paged` if each buffer lies within one page of 4 KiB.
// Otherwise the buffers are contiguous. Returns 0 or a negative errno.
int scrub_attach(struct rte_mempool *pool, struct rte_mempool *store, bool paged);

bool scrub_is_attached(const struct rte_mempool *pool);
// Returns true if no buffer of the pool crosses a page boundary. A zero-copy driver needs that.
bool scrub_is_paged(const struct rte_mempool *pool);
// Returns the pool that holds the free buffers of `pool`. That is the `store` that was passed to
// scrub_attach, or `pool` itself if it does not scrub.
struct rte_mempool *scrub_store(struct rte_mempool *pool);

// Records which bytes of each buffer will need scrubbing. Call it right after packets were received
// or copied into buffers of a scrubbing pool.
void scrub_note(struct rte_mbuf **mbufs, unsigned count);

// Marks buffers that a worker transmits on a PCI port, so that scrub_sent can zero them later. The
// driver keeps a sent buffer until it reuses the ring's slot, and not every driver can free it
// sooner.
void scrub_note_sent(struct rte_mbuf **mbufs, unsigned count, unsigned worker);
// Scans the next few buffers of the pool, and zeroes those that scrub_note_sent has marked for this
// worker. The worker calls it only long after those buffers were sent, when the NIC no longer reads
// them. Returns the position to pass as `from` in the next call, or NULL at the end of the pool.
// The first call passes NULL.
const void *scrub_sent(struct rte_mempool *pool, const void *from, unsigned worker);
