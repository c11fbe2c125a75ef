// SPDX-License-Identifier: BSD-3-Clause
// Converts transport addresses to and from struct sockaddr. Internal to the library; no state.
#pragma once

#include "endpoint/endpoint.h"

#include <sys/socket.h>

// Converts a transport address to a socket address, and returns the length of *out.
socklen_t socket_address_make(
	const struct endpoint_transport *transport, struct sockaddr_storage *out);
// Converts a socket address. The result has family 0 if the address is neither IPv4 nor IPv6.
struct endpoint_transport socket_address_read(const struct sockaddr *address);

// Makes an IPv6 socket prefer temporary source addresses (RFC 8981).
void socket_address_prefer_temporary(int fd);
// Allows or forbids IP fragmentation on a socket (RFC 791, RFC 8200 4.5). Our largest message has
// 1,232 bytes, and needs fragmentation in tunnels with a small MTU.
void socket_address_allow_fragments(int fd, unsigned family, bool allowed);
// Returns the source address, without a port, that the kernel chooses for a destination. Prefers
// temporary IPv6 addresses. The result has family 0 if there is no route.
struct endpoint_transport socket_address_source(const struct endpoint_transport *destination);
