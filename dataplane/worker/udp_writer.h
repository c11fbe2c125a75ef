// SPDX-License-Identifier: BSD-3-Clause
// Sends IP packets of the stages through the kernel, with one sendmmsg for each socket. A UDP
// socket gets the payloads, and a run of them to one receiver as one message (GSO). A raw socket
// gets whole packets. The packets to one receiver keep their order. Worker's lcore.
#pragma once

#include "dataplane/stage/worker.h"

enum { UDP_WRITER_BURSTS = 8, UDP_WRITER_QUEUE = UDP_WRITER_BURSTS * BURST_MAX };

struct udp_writer {
	bool raw; // the kind of all its sockets
	unsigned count;
	uint64_t order[UDP_WRITER_QUEUE]; // sorted: fd << 32 | receiver's port << 16 | index
	struct rte_mbuf *mbufs[UDP_WRITER_QUEUE];
	uint64_t packets, bytes, failed; // worker: rw, main: ro
};

// Queues a packet without IP options, and owns it. Flushes a full queue.
void udp_writer_add(
	struct worker *worker, struct udp_writer *writer, int fd, struct rte_mbuf *mbuf);
// Sends and frees all queued packets without waiting. Counts those that the kernel refuses.
void udp_writer_flush(struct worker *worker, struct udp_writer *writer);
