// SPDX-License-Identifier: BSD-3-Clause
// A worker's end of the shared-memory rings to relay-front (the "front"), the daemon that serves
// TCP clients (api/front.h). The worker puts packet headers before each message from such a client.
// The message then passes the stages (the steps of the packet path) as a UDP datagram does. The
// worker strips the headers from packets to such a client. The main lcore makes struct
// worker_front, and attaches and detaches it by a command. The functions run on the worker's lcore.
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
	// Bytes of the ring to the front that are reserved for answers to requests. An answer must
	// not be dropped, because a TCP client does not retransmit its request.
	FRONT_RESERVE = FRONT_RING / 8,
	// Once the ring to the front holds FRONT_CONTENDED bytes, one client gets at most a
	// sixteenth of the bytes that are added. So a flood towards one client does not harm the
	// others. A hash assigns each client to one of FRONT_BUCKETS byte counters.
	FRONT_CONTENDED = FRONT_RING / 2,
	FRONT_SHARE = FRONT_RING / 16,
	FRONT_BUCKETS = 1024,
};

struct front_lane { // the rings to one thread of relay-front
	struct front_rings rings;
	int wake_front;       // the pipe that wakes that thread
	bool broken;          // the ring is corrupt, and is no longer read
	bool told;            // the worker has added a message since it last woke the thread
	uint32_t shares_from; // position in the ring at which `shares` began to count
	uint32_t shares[FRONT_BUCKETS]; // bytes queued for the clients of each hash bucket
};

struct worker_front {
	// The first of this front's transport numbers (api/ways.h). The following numbers identify
	// the front's TCP ports.
	uint8_t ways;
	int wake, wake_end; // read and write end of the pipe by which the front wakes the worker
	struct rte_mempool *large; // buffers for large datagrams; NULL: none
	// The buffers of `large` may hold old packet data, and must be wiped. The worker sets this
	// flag, and the main lcore clears it.
	_Atomic bool large_used;
	// The key of the hash that assigns clients to the front's threads (front_thread). The main
	// lcore writes it before it adds a second thread.
	uint64_t key;
	// The number of the front's threads, each with one element of `lanes`. The main lcore
	// writes it, and the worker reads it.
	_Atomic uint32_t threads;
	struct front_lane lanes[FRONT_THREADS_MAX];
};

// Reads up to BURST_MAX messages from each thread of relay-front, and runs the stages on them.
// Returns how many it has read.
unsigned front_receive(struct worker *worker, struct worker_front *front, uint64_t now);
// Returns true if a message of the front waits.
bool front_has_messages(const struct worker_front *front);
// These two functions tell relay-front that the worker sleeps, or is awake again. `rung` is true if
// the front has woken the worker through the pipe front->wake.
void front_mark_worker_asleep(struct worker_front *front);
void front_mark_worker_awake(struct worker_front *front, bool rung);

// Passes frames for TCP clients to relay-front. `port` is not a DPDK port: it is PORT_FRONT plus
// the number of the clients' transport (api/ways.h). `front` is NULL if no front is connected.
void front_transmit(struct worker *worker, struct worker_front *front, struct rte_mbuf **mbufs,
	unsigned count, uint16_t port);
// Wakes relay-front if the worker has queued new messages for it. Call it at the end of each turn
// of the loop.
void front_flush(struct worker_front *front);
