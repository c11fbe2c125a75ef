// SPDX-License-Identifier: BSD-3-Clause
// Sends IP packets of the stages through the kernel, with one sendmmsg for each socket. A UDP
// socket gets the payloads, and a run of them to one receiver as one message (GSO). A raw socket
// gets whole packets. The packets of one socket keep their order. Worker's lcore.
#pragma once

#include "dataplane/stage/worker.h"

struct udp_writer {
	bool raw; // the kind of all its sockets
	unsigned count;
	int fds[BURST_MAX];
	struct rte_mbuf *mbufs[BURST_MAX];
	uint64_t packets, bytes, failed; // worker: rw, main: ro
};

// Queues a packet without IP options, and owns it. Flushes a full queue.
void udp_writer_add(
	struct worker *worker, struct udp_writer *writer, int fd, struct rte_mbuf *mbuf);
// Sends and frees all queued packets without waiting. Counts those that the kernel refuses.
void udp_writer_flush(struct worker *worker, struct udp_writer *writer);
