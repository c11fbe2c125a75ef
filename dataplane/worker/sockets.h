// SPDX-License-Identifier: BSD-3-Clause
// The kernel's sockets that a worker reads and writes itself, in one of two layouts:
//
// - With the port type `socket`, all traffic uses kernel sockets. The worker has a UDP socket for
//   each listen port, and for each relayed port that it owns. An epoll set names those with
//   datagrams, so idle ones cost nothing.
// - With other port types, sockets are only a slow path for datagrams that no DPDK port delivers
//   (ebpf/door.h). The worker receives on one UDP socket, and sends through raw sockets.
//
// Polling is a system call, so the loop calls sockets_turn only when the next poll is due
// (machine->sockets_due). A sleeping worker is woken at once. The main lcore does the set-up, and
// the worker calls the rest.
#pragma once

#include "dataplane/worker/udp_reader.h"
#include "dataplane/worker/udp_writer.h"

#include <sys/epoll.h>

#include <stdatomic.h>

struct worker_sockets {
	// What the worker waits on: the epoll set, or the slow path's one socket.
	struct udp_source wake;
	// Buffers for datagrams that are too large for the ordinary mbufs.
	struct rte_mempool *large;
	// The buffers of `large` may hold old packet data, and must be wiped. The worker sets this
	// flag, and the main lcore clears it.
	_Atomic bool large_used;

	// Members for the port type `socket`. `bound` has the worker's UDP sockets, indexed by
	// (listen address index << 16 | UDP port). An element with fd 0 has no socket.
	struct udp_source *bound;
	unsigned addresses;
	int fd_limit; // higher descriptor numbers are reserved for the main thread
	struct epoll_event ready[BURST_MAX];
	int ready_count, ready_next;

	// Members for the slow path through the kernel. server/host.c owns them.
	int raw[2];                      // raw sockets for sending: [0] IPv4, [1] IPv6
	struct steer_door_workers *door; // tells which worker gets a datagram (ebpf/door_map.h)

	struct udp_reader *reader;
	struct udp_writer writer;
	// `read_due` is the TSC of the next poll. `read_last` is the TSC of the last poll that
	// found a datagram.
	uint64_t read_due, read_last;
	bool was_full;           // the last poll found a whole burst
	unsigned from_clients;   // datagrams that came to the listen port in this turn
	uint64_t packets, bytes; // received so far; the worker writes, and main reads
};

// Creates the worker's state for kernel sockets, and takes ownership of `wake`: the epoll set or
// the socket that the worker waits on. For the port type `socket`, `addresses` is the number of
// listen addresses. For the slow path through the kernel it is 0. Returns NULL if out of memory.
struct worker_sockets *sockets_create(
	struct worker *worker, int wake, unsigned addresses, struct rte_mempool *large);
// Closes the worker's sockets, if it has any. The worker must not be running.
void sockets_free(struct worker_machine *machine);

// Opens a UDP socket on `port`, for the port type `socket`. `own` is the index of the listen
// address, and `flags` are enum kernel_socket_flags. Returns 0 or a negative errno.
int sockets_bind(struct worker *worker, unsigned own, uint16_t port, unsigned flags);

// Queues an IP packet for sending through a kernel socket, and takes ownership of the mbuf. The
// packet normally leaves in the same turn of the loop. With the port type `socket`, the worker
// holds packets back while clients send whole bursts. A packet then waits UDP_WRITER_BURSTS turns
// on average.
void sockets_send(struct worker *worker, struct rte_mbuf *mbuf);
// Reads waiting datagrams from the sockets, runs the packet path on them, and sends the queued
// packets. Returns the number of datagrams read, plus the packets that are still queued.
unsigned sockets_turn(struct worker *worker, uint64_t now);
