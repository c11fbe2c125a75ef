// SPDX-License-Identifier: BSD-3-Clause
// The connections of an engine's clients by TCP and TLS, on the kernel's sockets. Nothing blocks.
// Each datagram takes one write and one TLS record, as a browser's does. The server's certificate
// is not checked: a request proves its credential without showing it, as by UDP.
#pragma once

#include "lib/net/address.h"

#include <stddef.h>

struct load_streams;

// Both may open, close and write any connection.
struct load_streams_owner {
	void *context;
	void (*receive)(void *context, unsigned end, const uint8_t *datagram, size_t length);
	// The connection is closed already. error: an errno; EPROTO: TLS or the framing has failed.
	void (*lose)(void *context, unsigned end, int error);
};

// server_name: for SNI, or NULL; it is kept. Ends the program without memory.
struct load_streams *load_streams_make(
	unsigned ends, const char *server_name, const struct load_streams_owner *owner);
void load_streams_free(struct load_streams *streams);

// Begins to connect an end. Returns 0, or -errno if this machine has no socket for it.
[[nodiscard]] int load_streams_open(struct load_streams *streams, unsigned end,
	const struct net_address *from, const struct net_endpoint *to, bool uses_tls);
// Does nothing if the end has no connection.
void load_streams_close(struct load_streams *streams, unsigned end);

// Sends a datagram. One datagram may wait for the handshake. Others are dropped, as they are while
// much is unsent.
void load_streams_send(
	struct load_streams *streams, unsigned end, const uint8_t *datagram, size_t length);

// Serves the connections that are ready. If `idle`, it may wait a tenth of a millisecond.
void load_streams_poll(struct load_streams *streams, bool idle);
