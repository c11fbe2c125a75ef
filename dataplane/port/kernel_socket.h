// SPDX-License-Identifier: BSD-3-Clause
// Opens ordinary UDP sockets. The dataplane uses them if its packet I/O has the type `socket`, and
// for the slow path through the kernel (server/host.h). Any thread may call these functions.
#pragma once

#include "lib/net/address.h"

#include <netinet/in.h>

union udp_name {
	struct sockaddr any;
	struct sockaddr_in v4;
	struct sockaddr_in6 v6;
};

enum kernel_socket_flags {
	KERNEL_SOCKET_SHARED = 1, // each worker binds this address: SO_REUSEPORT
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

// Binds a socket, even if a socket that has survived the dataplane's restart (lasting.h) still has
// the address. Returns false and sets errno if it fails.
bool kernel_socket_bind(int fd, const struct net_endpoint *at);

// Opens a non-blocking UDP socket that is bound to `at`. The socket sends without DF, and delivers
// the control messages that worker/udp_reader.h needs. `own` lists up to 16 addresses of the relay.
// Against spoofing, an IPv6 socket accepts datagrams from these addresses only on the loopback
// interface. For IPv4 the kernel checks that itself. Returns the descriptor or a negative errno.
int kernel_socket_open(const struct net_endpoint *at, unsigned flags, const struct net_address *own,
	unsigned own_count);

// Enlarges a socket's receive and send buffers, within the process's limits. With
// KERNEL_SOCKET_BUSY in `flags`, it asks for a larger size.
void kernel_socket_enlarge(int fd, unsigned flags);
