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
// Sets whether datagrams above the path MTU are fragmented (RFC 791, RFC 8200 4.5) or dropped.
// Fragments are needed in tunnels whose MTU is too small for our largest message, of 1,232 bytes.
void socket_address_allow_fragments(int fd, unsigned family, bool allowed);
// Returns the source address, without a port, that the kernel chooses for a destination. Prefers
// temporary IPv6 addresses. The result has family 0 if there is no route.
struct endpoint_transport socket_address_source(const struct endpoint_transport *destination);
