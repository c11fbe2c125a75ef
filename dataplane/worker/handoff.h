// SPDX-License-Identifier: BSD-3-Clause
// Passes packets from one worker to another, through a ring with one producer and one consumer. The
// producer counts each flow's packets, so that a few heavy flows cannot fill the ring.
//
// The producer collects the packets for the other worker, and enqueues them a burst at a time.
// While the ring is less than half full, any flow may use it. Above that, a flow may hold at most
// 1/16 of the ring. So eight flows at full speed fill one half, and the other half remains for all
// other flows.
//
// A hash with a random multiplier assigns each flow to one of HANDOFF_BUCKETS buckets. Flows in one
// bucket share their limit. The count of a bucket's packets in the ring is exact. The producer
// remembers the bucket of each enqueued packet, and the ring's consumer index tells how many have
// left. So the two workers share no memory but the ring.
//
// The producing worker calls these functions. Only handoff_create and handoff_free run on the main
// lcore, while no worker runs.
#pragma once

#include "dataplane/stage/burst.h"

#include <stdbool.h>
#include <stdint.h>

struct doorbell;
struct rte_mbuf;
struct rte_ring;

enum {
	HANDOFF_RING = 1024,
	// Size of `bucket_of`: enough for a full ring and one more burst.
	HANDOFF_NOTED = 2 * HANDOFF_RING,
	// Once the ring holds more packets than this, a flow may hold only HANDOFF_SHARE of them.
	HANDOFF_CONTENDED = HANDOFF_RING / 2,
	HANDOFF_SHARE = HANDOFF_RING / 16,
	HANDOFF_BUCKET_BITS = 10,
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
	// The bucket of each packet in the ring, in the order of enqueueing. The index wraps.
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

// Adds a packet to the batch. Returns true if the batch is full, and must be flushed now.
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
