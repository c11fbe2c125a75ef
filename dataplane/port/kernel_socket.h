// SPDX-License-Identifier: BSD-3-Clause
// Opens ordinary UDP sockets. The dataplane uses them for datagrams that DPDK does not deliver,
// such as fragmented ones (server/host/host.h). If the configured port type is `socket`, it uses
// them for all traffic. Any thread may call these functions.
#pragma once

#include "lib/net/address.h"

#include <netinet/in.h>

union udp_name {
	struct sockaddr any;
	struct sockaddr_in v4;
	struct sockaddr_in6 v6;
};

enum kernel_socket_flags {
	// SO_REUSEPORT: several sockets share one IP address and port, one for each packet thread.
	KERNEL_SOCKET_SHARED = 1,
	KERNEL_SOCKET_MERGES = 2, // one read may return many datagrams: UDP_GRO
	KERNEL_SOCKET_BUSY = 4,   // the socket serves many flows, and gets larger buffers
	KERNEL_SOCKET_ERRORS = 8, // IP_RECVERR: the caller must read queued ICMP errors
};

// Fills *name with an IP address (4 or 16 bytes) and a port. Returns the length of the socket
// address.
socklen_t udp_name_set(
	union udp_name *name, unsigned family, const uint8_t *address, uint16_t port);
// Converts a socket address to a struct net_endpoint. An IPv4-mapped IPv6 address becomes an IPv4
// address.
struct net_endpoint udp_name_endpoint(const union udp_name *name);

// Binds a UDP socket to `at`. Returns false and sets errno if it fails.
//
// Just after a restart, a socket of the previous dataplane process may still be bound to `at`
// (lasting.h). The function then binds with SO_REUSEPORT, and so avoids EADDRINUSE.
bool kernel_socket_bind(int fd, const struct net_endpoint *at);

// Opens a non-blocking UDP socket that is bound to `at`. Returns the descriptor or a negative
// errno. The socket sends without the DF bit. It reports each datagram's destination address, TTL
// and TOS as ancillary data.
//
// `own` lists up to 16 of the relay's own IP addresses. An IPv6 socket drops datagrams with such a
// source address as spoofed, unless they arrive on loopback. For IPv4 the kernel does that itself.
[[nodiscard]] int kernel_socket_open(const struct net_endpoint *at, unsigned flags,
	const struct net_address *own, unsigned own_count);

// Enlarges a socket's receive and send buffers, within the process's limits. With
// KERNEL_SOCKET_BUSY in `flags`, it asks for a larger size.
void kernel_socket_enlarge(int fd, unsigned flags);
