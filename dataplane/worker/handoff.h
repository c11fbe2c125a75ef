// SPDX-License-Identifier: BSD-3-Clause
// Passes packets from one worker to another, through a ring
// with one producer and one consumer. The producer counts each flow's packets, so that a few heavy
// flows cannot fill the ring.
//
// Packets for the other worker are gathered and enqueued a burst at a time. While the ring is less
// than half full any flow may use it. Above that a flow may hold at most 1/16 of it: eight flows
// that send as fast as they can fill their half, and the other half is for the rest. Flows are told
// apart by HANDOFF_BUCKETS buckets under a random multiplier (two flows in one bucket share). How
// many packets of a bucket are in the ring is exact: the producer remembers the bucket of every
// packet it enqueued, in order, and the ring's own consumer index tells how many of them are gone.
// So only the ring is written by both sides.
//
// Thread: the producing worker, but for create and free (main, no worker running).
#pragma once

#include "dataplane/stage/burst.h"

#include <stdbool.h>
#include <stdint.h>

struct doorbell;
struct rte_mbuf;
struct rte_ring;

enum {
	HANDOFF_RING = 1024,
	HANDOFF_NOTED = 2 * HANDOFF_RING,     // a full ring, and a burst that finds no room
	HANDOFF_CONTENDED = HANDOFF_RING / 2, // above this, HANDOFF_SHARE limits a flow
	HANDOFF_SHARE = HANDOFF_RING / 16,
	HANDOFF_BUCKET_BITS = 10,
	HANDOFF_BUCKETS = 1 << HANDOFF_BUCKET_BITS,
};

struct handoff {
	struct rte_ring *ring; // the other worker consumes
	struct doorbell *bell; // wakes the other worker
	uint32_t multiplier;   // random, odd
	uint32_t enqueued, released;
	uint16_t count; // waiting for the next enqueue
	struct rte_mbuf *waiting[BURST_MAX];
	uint32_t flows[BURST_MAX];
	uint16_t held[HANDOFF_BUCKETS];    // packets of a bucket in the ring
	uint16_t bucket_of[HANDOFF_NOTED]; // of the packets enqueued, by their number
};

// Divides `waiting` after a flush. The first `sent` packets are in the ring, the next `full` found
// no space, and the last `unfair` exceeded their flow's share. The caller drops the last two
// groups.
struct handoff_result {
	unsigned sent, full, unfair;
};

// Creates a hand-off, or returns NULL without memory. The caller sets `bell`.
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

// Enqueues the batch, and empties it. Until the next handoff_add, waiting[] holds the packets in
// the order that struct handoff_result describes.
void handoff_flush(struct handoff *handoff, struct handoff_result *result);
