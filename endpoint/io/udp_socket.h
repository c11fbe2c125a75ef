// SPDX-License-Identifier: BSD-3-Clause
// Plain UDP sockets for the client's protocol code, without an event loop. Any thread may call the
// functions. Errors are negative errnos.
#pragma once

#include "endpoint/endpoint.h"

struct udp_socket_options {
	uint8_t family; // 4 or 6
	// The local address to bind; family 0: any address and a free port.
	struct endpoint_transport from;
	bool shared; // other programs may listen on the same port
	// Datagrams above the path MTU are dropped, not fragmented. The socket queues ICMP errors
	// for udp_socket_error.
	bool probing;
};

// An ICMP error for a datagram that did not arrive.
struct udp_error {
	struct endpoint_transport destination;
	struct endpoint_transport from; // the router or host that sent the error; port 0
	bool expired;                   // the datagram's TTL ran out
	// The network or host is unreachable, rather than the port. Ignore it if `expired` is set.
	bool no_route;
};

// Opens a non-blocking UDP socket, and returns its descriptor. IPv6 sockets prefer temporary source
// addresses (RFC 8981).
[[nodiscard]] int udp_socket_open(const struct udp_socket_options *options);
// Returns the local port, or 0 on failure.
uint16_t udp_socket_port(int fd);
// Sends a datagram with the TTL `hops`, or with the default TTL if `hops` is 0. Tries up to three
// times, because sendmsg can fail with a pending ICMP error of an earlier datagram.
int udp_socket_send(int fd, const struct endpoint_transport *destination, const void *data,
	size_t size, unsigned hops);
// Reads the next ICMP error of a socket with the option `probing`. Returns false if there is none.
bool udp_socket_error(int fd, struct udp_error *out);
