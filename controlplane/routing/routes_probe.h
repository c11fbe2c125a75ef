// SPDX-License-Identifier: BSD-3-Clause
// Has the kernel resolve a neighbour without CAP_NET_ADMIN: an empty datagram goes to the
// neighbour's discard port (RFC 863). The loop's thread.
#pragma once

#include "lib/net/address.h"

struct routes_probe {
	bool needed;    // the process lacks CAP_NET_ADMIN
	int sockets[2]; // [0] IPv4, [1] IPv6; -1: none
};

// Opens the sockets if they are needed. Call it before the sandbox.
void routes_probe_open(struct routes_probe *probe);
void routes_probe_close(const struct routes_probe *probe);
// Sends the datagram by this interface. Returns 0 or a negative errno.
int routes_probe_send(
	const struct routes_probe *probe, uint32_t ifindex, const struct net_address *address);
