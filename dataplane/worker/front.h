// SPDX-License-Identifier: BSD-3-Clause
// A worker's end of relay-front's rings (api/front.h). The
// worker puts a datagram's headers before each message from a TCP client, and runs the stages. It
// strips the headers from packets to such a client. Main makes the struct and gives it to the
// worker by a command, and takes it away in the same way. Worker's lcore.
#pragma once

#include "dataplane/api/front.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct rte_mbuf;
struct rte_mempool;
struct worker;

enum {
	// A datagram of this size fits every link. Larger ones get buffers of their own, and may be
	// fragmented (stage/fragment.h).
	FRONT_USUAL = 1280 - 48,
	// Bytes kept free for answers, because a TCP client does not retransmit a request.
	FRONT_RESERVE = FRONT_RING / 8,
	// Once the ring is half full, a client gets at most a sixteenth of the new bytes. So a
	// flooded client does not harm the others. Hash buckets tell the clients apart.
	FRONT_CONTENDED = FRONT_RING / 2,
	FRONT_SHARE = FRONT_RING / 16,
	FRONT_BUCKETS = 1024,
};

struct front_lane { // to one thread of the front
	struct front_rings rings;
	int wake_front;                 // pipe: wakes the thread
	bool broken;                    // the ring is corrupt, and is no longer read
	bool told;                      // a message was added since the last wake-up
	uint32_t shares_from;           // position in the ring since which `shares` count
	uint32_t shares[FRONT_BUCKETS]; // bytes
};

struct worker_front {
	uint8_t ways;              // base of its clients' ways (struct front_welcome)
	int wake, wake_end;        // pipe: readable when the front has rung
	struct rte_mempool *large; // buffers for large datagrams; NULL: none
	_Atomic bool large_used;   // worker sets, main clears: `large` needs wiping
	uint64_t key;             // of front_thread; main writes it before the second lane is there
	_Atomic uint32_t threads; // lanes in use; main: w, worker: ro
	struct front_lane lanes[FRONT_THREADS_MAX];
};

// Takes in up to BURST_MAX messages of each thread. Returns how many.
unsigned front_receive(struct worker *worker, struct worker_front *front, uint64_t now);
// Returns true if a message of the front waits.
bool front_has_messages(const struct worker_front *front);
// Tell the front that the worker sleeps, or is awake again. rung: `wake` was readable.
void front_mark_worker_asleep(struct worker_front *front);
void front_mark_worker_awake(struct worker_front *front, bool rung);

// Passes finished frames of a front's port (PORT_FRONT) to that front. front is NULL if none is
// connected.
void front_transmit(struct worker *worker, struct worker_front *front, struct rte_mbuf **mbufs,
	unsigned count, uint16_t port);
// Wakes the front if it has new messages. Call it at the end of a turn.
void front_flush(struct worker_front *front);
