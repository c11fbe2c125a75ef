// SPDX-License-Identifier: BSD-3-Clause
// Sends and receives a worker's datagrams through kernel sockets. There are two modes:
//
// - Socket mode: all traffic uses kernel sockets. The worker has a UDP socket for each UDP port
//   that it listens or relays on, and polls them with epoll. The port type `socket` in the
//   configuration selects this mode.
// - Slow-path mode: DPDK carries most traffic. Sockets carry only the rest, such as fragmented
//   datagrams (ebpf/door.h). The worker receives on one UDP socket, and sends on raw sockets.
//
// Each poll costs a system call, so the worker polls only at intervals. A datagram wakes a sleeping
// worker at once. The main lcore does the set-up, and the worker calls the other functions.
#pragma once

#include "dataplane/worker/udp_reader.h"
#include "dataplane/worker/udp_writer.h"

#include <sys/epoll.h>

#include <stdatomic.h>

struct worker_sockets {
	// The descriptor that wakes the worker: the epoll set in socket mode, or the UDP socket in
	// slow-path mode.
	struct udp_source wake;
	// Buffers for datagrams that are too large for the ordinary mbufs.
	struct rte_mempool *large;
	// The buffers of `large` may hold old packet data, and must be wiped. The worker sets this
	// flag, and the main lcore clears it.
	_Atomic bool large_used;

	// The worker's UDP sockets in socket mode. The array index is (index of the listen address
	// << 16 | UDP port). An unused element has fd 0.
	struct udp_source *bound;
	unsigned addresses;
	int fd_limit; // descriptors from this number up are reserved for the main thread
	struct epoll_event ready[BURST_MAX];
	int ready_count, ready_next;

	// `raw` and `door` are used only in slow-path mode. server/host/host.c opens and closes
	// them.
	int raw[2];                      // raw sockets for sending: [0] IPv4, [1] IPv6
	struct steer_door_workers *door; // tells which worker gets a datagram (ebpf/door_map.h)

	struct udp_reader *reader;
	struct udp_writer writer;
	// `read_due` is the TSC of the next poll. `read_last` is the TSC of the last poll that
	// found a datagram.
	uint64_t read_due, read_last;
	bool was_full; // the last poll found a whole burst
	// How many datagrams the current call of sockets_turn has read from the UDP listen port.
	unsigned from_clients;
	uint64_t packets, bytes; // received so far; the worker writes, and main reads
};

// Creates the worker's socket state, or returns NULL if out of memory. Takes ownership of the
// descriptor `wake`. In socket mode, `wake` is an epoll set, and `addresses` is the number of
// listen addresses. In slow-path mode, `wake` is the UDP socket, and `addresses` is 0.
struct worker_sockets *sockets_create(
	struct worker *worker, int wake, unsigned addresses, struct rte_mempool *large);
// Closes the worker's sockets, if it has any. The worker must not be running.
void sockets_free(struct worker_machine *machine);

// Opens a UDP socket, and binds it to `port` of the listen address with the index `own`. Only for
// socket mode. `flags` are enum kernel_socket_flags. Returns 0 or a negative errno.
int sockets_bind(struct worker *worker, unsigned own, uint16_t port, unsigned flags);

// Queues an IP packet for sending through a kernel socket, and takes ownership of the mbuf. The
// packet normally leaves in the same iteration of the worker's loop. Under heavy load in socket
// mode, it waits about UDP_WRITER_BURSTS iterations, so that packets can be sent in larger batches.
void sockets_send(struct worker *worker, struct rte_mbuf *mbuf);
// Reads and processes the datagrams that wait in the sockets, and then sends queued packets.
// Returns the sum of the datagrams read and the packets that remain in the send queue.
unsigned sockets_turn(struct worker *worker, uint64_t now);
