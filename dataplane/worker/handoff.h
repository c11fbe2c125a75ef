// SPDX-License-Identifier: BSD-3-Clause
// Passes packets from one worker to another, through a ring with one producer and one consumer. The
// producer collects the packets, and enqueues them a burst at a time.
//
// A few heavy flows must not fill the ring. So once the ring is half full, each flow may hold at
// most 1/16 of it.
//
// The producing worker calls these functions. Only handoff_create and handoff_free run on the main
// lcore, while no worker runs.
#pragma once

#include "dataplane/stage/burst.h"

#include <stdint.h>

struct doorbell;
struct rte_mbuf;
struct rte_ring;

enum {
	HANDOFF_RING = 1024,
	// Entries in the producer's log of which flow each enqueued packet belongs to
	// (`bucket_of`). The log must cover a full ring plus one burst.
	HANDOFF_NOTED = 2 * HANDOFF_RING,
	// Once the ring holds more packets than this, a flow may hold only HANDOFF_SHARE of them.
	HANDOFF_CONTENDED = HANDOFF_RING / 2,
	HANDOFF_SHARE = HANDOFF_RING / 16,
	HANDOFF_BUCKET_BITS = 10,
	// Flows are hashed to this many buckets. The flows of one bucket share one limit.
	HANDOFF_BUCKETS = 1 << HANDOFF_BUCKET_BITS,
};

struct handoff {
	struct rte_ring *ring; // the ring to the other worker
	struct doorbell *bell; // wakes the other worker
	uint32_t multiplier;   // a random odd number that hashes a flow to its bucket
	uint32_t enqueued, released;
	uint16_t count; // packets in `waiting`, for the next handoff_flush
	struct rte_mbuf *waiting[BURST_MAX];
	uint32_t flows[BURST_MAX];
	uint16_t held[HANDOFF_BUCKETS]; // for each bucket of flows, its packets in the ring
	// A circular log of the hash bucket of each enqueued packet. When a packet has left the
	// ring, the producer looks its bucket up here, and decrements that counter in `held`.
	uint16_t bucket_of[HANDOFF_NOTED];
};

// The result of handoff_flush, which sorts handoff->waiting into three groups. The first `sent`
// packets are in the ring. The next `full` packets found no space, and the last `unfair` packets
// exceeded their flow's share. The caller drops the last two groups.
struct handoff_result {
	unsigned sent, full, unfair;
};

// Creates the ring to one other worker, or returns NULL without memory. The caller then sets
// `bell`, which wakes that worker.
struct handoff *handoff_create(void);
// Frees the hand-off and every mbuf still in the ring.
void handoff_free(struct handoff *handoff);

// Collects a packet for the other worker. `flow` identifies the packet's flow. Returns true once a
// whole burst is collected: the caller must then call handoff_flush.
static inline bool handoff_add(struct handoff *handoff, struct rte_mbuf *mbuf, uint32_t flow)
{
	handoff->waiting[handoff->count] = mbuf;
	handoff->flows[handoff->count] = flow;
	return ++handoff->count == BURST_MAX;
}

// Enqueues the collected packets, and empties the batch. Until the next handoff_add,
// handoff->waiting still lists them: first those that were enqueued, then those that the caller
// must drop. *result has the counts.
void handoff_flush(struct handoff *handoff, struct handoff_result *result);
