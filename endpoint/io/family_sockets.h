// SPDX-License-Identifier: BSD-3-Clause
// Keeps one UDP socket for IPv4 and one for IPv6, and picks the socket by a datagram's destination.
// Also detects when this host's source address changes. Call the functions on the event loop's
// thread.
#pragma once

#include "endpoint/io/core_io.h"

struct family_sockets {
	struct core_io *io;
	struct endpoint_transport towards[2]; // the last destination, for IPv4 and for IPv6
	struct endpoint_transport own[2];     // our last known source address for `towards`
	// True if there was no route to `towards` at the last call of family_sockets_moved.
	bool lost[2];
};

// Opens the IPv4 socket if `v4` is set, and the IPv6 socket if `v6` is set. Returns 0 if at least
// one opens, because a host may lack IPv4 or IPv6. Otherwise returns a negative errno.
[[nodiscard]] int family_sockets_open(
	struct family_sockets *sockets, struct core_io *io, bool v4, bool v6);
// Sends a datagram, and first opens the socket if necessary. Returns false if there is no route.
bool family_sockets_send(struct family_sockets *sockets,
	const struct endpoint_transport *destination, const uint8_t *data, size_t size);
// Returns true if our IPv4 or IPv6 source address has changed since the previous call, or if a lost
// route is back. Checks the route to the last destination of each socket.
bool family_sockets_moved(struct family_sockets *sockets);
