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
	bool no_route; // the destination is unreachable, and has not just refused the datagram
};

// Opens a non-blocking UDP socket, and returns its descriptor. IPv6 sockets prefer temporary source
// addresses (RFC 8981).
int udp_socket_open(const struct udp_socket_options *options);
// Returns the local port, or 0 on failure.
uint16_t udp_socket_port(int fd);
// Sends a datagram. hops: the TTL, or 0 for the default. A returned error is always about this
// datagram. That also holds with the option `probing`, where the kernel would first report ICMP
// errors of earlier datagrams.
int udp_socket_send(int fd, const struct endpoint_transport *destination, const void *data,
	size_t size, unsigned hops);
// Reads the next ICMP error of a socket with the option `probing`. Returns false if there is none.
bool udp_socket_error(int fd, struct udp_error *out);
