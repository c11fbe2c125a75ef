// SPDX-License-Identifier: BSD-3-Clause
// An engine's transport over the kernel's UDP sockets, one for each end. It needs no privileges.
#pragma once

#include "perf/relayload/engine.h"

enum { SOCKETS_SOURCES_MAX = 64 };

// This machine's addresses of one family. Calls use them in turn.
struct sockets_sources {
	struct net_address addresses[SOCKETS_SOURCES_MAX];
	unsigned count;
};

// Checks that each source can send to the server. Without a source, adds the kernel's choice.
// Sends nothing. Returns 0 or -errno.
int sockets_route(struct sockets_sources *sources, const struct net_endpoint *server);

// Binds a UDP socket, and writes its address to *local. Returns the socket, or -errno.
int sockets_bind(const struct net_endpoint *at, struct net_endpoint *local);

// Makes a transport for `room` calls. It keeps `sources`: those of IPv4, then those of IPv6.
struct engine_transport sockets_open(const struct sockets_sources sources[static 2], unsigned room);
void sockets_close(struct engine_transport *transport);
