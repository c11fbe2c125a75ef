// SPDX-License-Identifier: BSD-3-Clause
// Exchanges the messages of TCP clients between a worker and relay-front (the "front"), the daemon
// that holds the TCP connections. The messages travel through rings in shared memory (api/front.h).
//
// The worker wraps each incoming message in UDP/IP headers, and then processes it like any other
// datagram. It strips these headers from outgoing packets.
//
// The main lcore creates struct worker_front. The worker calls all functions of this file.
#pragma once

#include "dataplane/api/front.h"

#include <stdatomic.h>
#include <stdint.h>

struct rte_mbuf;
struct rte_mempool;
struct worker;

enum {
	// The largest UDP payload that fits the minimum IPv6 MTU. A larger message needs a buffer
	// from worker_front.large, and may be fragmented (stage/fragment.h).
	FRONT_USUAL = 1280 - 48,
	// The worker reserves this many bytes of its outgoing ring for answers to requests. A
	// dropped answer delays the client until relay-front repeats the request.
	FRONT_RESERVE = FRONT_RING / 8,
	// Once the ring to the front holds more bytes than this, the worker limits each client's
	// traffic. A flood towards one client thus cannot fill the ring.
	FRONT_CONTENDED = FRONT_RING / 2,
	// Each client's quota of bytes while the outgoing ring is more than half full. The quotas
	// are renewed each time the worker has written another half ring of data.
	FRONT_SHARE = FRONT_RING / 16,
	// The counters in each row of front_ring_pair.shares.
	FRONT_BUCKETS = 1024,
};

struct front_ring_pair { // the rings to one thread of relay-front
	struct front_rings rings;
	int wake_front; // the pipe that wakes that thread
	bool broken;    // the ring from the front is corrupt, and is no longer read
	bool told;      // the worker has added a message since it last woke the thread
	// The outgoing ring's write position when the clients' quotas (`shares`) were last reset.
	uint32_t shares_from;
	// How many bytes each client has used of its quota in the outgoing ring (FRONT_SHARE), as
	// a count-min sketch. A keyed hash gives a client one counter in each row, and the lower
	// one counts. So a heavy stream harms a given other client with a chance of one in a
	// million.
	uint32_t shares[2][FRONT_BUCKETS];
};

struct worker_front {
	// The TCP listen ports of this front have consecutive ids, starting at `ways` + 1. No two
	// fronts share an id (api/ways.h).
	uint8_t ways;
	int wake, wake_end; // read and write end of the pipe by which the front wakes the worker
	struct rte_mempool *large; // buffers for large datagrams; NULL: none
	// The buffers of `large` may hold old packet data, and must be wiped. The worker sets this
	// flag, and the main lcore clears it.
	_Atomic bool large_used;
	// The key of the hash that assigns clients to the front's threads (front_thread). The main
	// lcore writes it before it adds a second thread.
	uint64_t key;
	// The number of the front's threads, each with one element of `pairs`. The main lcore
	// writes it, and the worker reads it.
	_Atomic uint32_t threads;
	struct front_ring_pair pairs[FRONT_THREADS_MAX];
};

// Reads up to BURST_MAX messages from each thread of relay-front, and processes them as received
// datagrams. Returns how many it has read.
unsigned front_receive(struct worker *worker, struct worker_front *front, uint64_t now);
// Returns true if relay-front has queued a message that the worker has not read yet.
bool front_has_messages(const struct worker_front *front);
// Tells relay-front that the worker goes to sleep, and must be woken for new messages.
void front_mark_worker_asleep(struct worker_front *front);
// Tells relay-front that the worker is awake. `rung` is true if the pipe front->wake woke it.
void front_mark_worker_awake(struct worker_front *front, bool rung);

// Passes packets for TCP clients to relay-front, and frees the mbufs. Drops the packets if `front`
// is NULL.
//
// The clients must all be connected to the same TCP listen port. Pass that port's id (api/ways.h)
// as `port` = PORT_FRONT + id.
void front_transmit(struct worker *worker, struct worker_front *front, struct rte_mbuf **mbufs,
	unsigned count, uint16_t port);
// Wakes relay-front if the worker has queued new messages for it. Call it at the end of each turn
// of the loop.
void front_flush(struct worker_front *front);
