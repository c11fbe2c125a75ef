// SPDX-License-Identifier: BSD-3-Clause
// A DPDK mempool that zeroes ("scrubs") its buffers, so that old packets do not stay in memory. A
// buffer is "dirty" from its first use until it is scrubbed. Scrubbing after each packet would take
// 40 % of a worker, so the pool does it less often:
//
//    a dirty buffer that is            is scrubbed
//    used again and again              when it is first taken in a new period
//    taken by a slow receive queue     at once, because it would rest in the NIC's ring
//    freed by another thread           at once; only workers have periods
//    free                              by scrub_finish
//    resting in a NIC's ring           by scrub_sweep
//    lost by a closed port's driver    by scrub_reclaim
//
// worker/launder.h sets the periods, and calls scrub_finish and scrub_sweep. A worker may get a
// dirty buffer, so it must write each byte that it sends.
//
// The scrubbing pool has no per-core cache, because it must see each buffer come and go. It keeps
// its free buffers in the "store": a second, ordinary mempool, whose caches only workers use.
//
// DPDK's main lcore sets up the pool. Any thread may allocate and free buffers.
#pragma once

#include "dataplane/port/ring_wipe.h"

#include <stdint.h>

struct rte_mbuf;
struct rte_mempool;

enum { SCRUB_MOVE_MAX = 64 };

// Makes `pool` scrub its buffers. Returns 0 or a negative errno.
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

// Makes the calling thread a worker, and tells it the current period. All workers of a pool must
// count periods alike.
void scrub_set_period(uint64_t period);

// Call these around each rte_eth_rx_burst. The buffers that the driver takes in between go into the
// receive ring of `port`. They may be dirty only if `busy` is true.
void scrub_poll_begin(unsigned worker, unsigned port, bool busy);
void scrub_poll_end(void);

// Records that the mbufs hold new packets, and where each packet starts and ends. Call it right
// after packets were received or copied into a scrubbing pool's buffers.
void scrub_note(struct rte_mbuf **mbufs, unsigned count);
// Records that `worker` transmits the mbufs on a PCI NIC, whose driver may keep them for long.
void scrub_note_sent(struct rte_mbuf **mbufs, unsigned count, unsigned worker, unsigned port);

// Call these around other calls in which the driver of `port` may keep buffers: the `mbufs`, and
// those that it takes in between. No sweep touches them.
void scrub_lend_begin(unsigned port, struct rte_mbuf **mbufs, unsigned count);
void scrub_lend_end(void);
// Scrubs and frees the buffers that the driver of `port` has not returned. Its device must be
// closed. Any thread but a worker; the workers may run.
void scrub_reclaim(struct rte_mempool *pool, unsigned port);

// Replaces each mbuf of another scrubbing pool by a copy in `pool`, and frees the original. The
// buffers of `pool` must not be smaller. Returns how many mbufs are left at the start of the array,
// in their order. The others were freed, because `pool` was empty. `count` is SCRUB_MOVE_MAX at
// most.
unsigned scrub_move(struct rte_mempool *pool, struct rte_mbuf **mbufs, unsigned count);

// Scrubs a free buffer that the caller has taken from the store. Returns false if it was clean.
bool scrub_finish(struct rte_mbuf *mbuf);

struct scrub_sweep {
	unsigned worker;
	// A bit for each port whose rings may be written to. The worker must own those queues, and
	// it must just have emptied the receive queues.
	unsigned transmit_ports, receive_ports;
	// The kernel reads the packets of these ports before the worker could restore them.
	unsigned zero_copy_ports;
	unsigned wiped_ports;  // a bit for each port with a buffer in `wipe`
	uint32_t left;         // buffers that remain; the pool's size at first
	struct ring_wipe wipe; // of the other ports' receive rings
};

// Continues a search for dirty buffers in the worker's rings. It scrubs those that an earlier
// search has met in the same place, so a NIC must have sent a packet between two searches. Looks at
// `looks` buffers and scrubs `most` at most. Returns how many it has scrubbed.
//
// The caller must pass received packets to ring_wipe_restore, until it calls ring_wipe_forget. If a
// zero-copy port fills a receive buffer at the moment of its scrubbing, that packet is lost.
unsigned scrub_sweep(
	struct rte_mempool *pool, struct scrub_sweep *sweep, unsigned looks, unsigned most);
