// SPDX-License-Identifier: BSD-3-Clause
// Relays that UDP does not reach, reached by TLS, beneath the sockets of a driver: the core goes on
// sending to the relay's address, and what comes by the stream comes from there. On the loop's
// thread.
#pragma once

#include "endpoint/io/relay_stream.h"

struct relay_detour;

enum relay_way {
	RELAY_WAY_UDP, // again
	RELAY_WAY_TLS,
	RELAY_WAY_NONE, // neither: failure says why
};

struct relay_way_news {
	enum relay_way way;
	struct endpoint_transport relay;
	uint16_t port; // of TLS
	bool by_proxy;
	bool in_call; // RELAY_WAY_NONE: a running call has lost this relay; set once
	struct relay_stream_failure failure;
};

// Keeps in *last what tells a user most: of a relay's addresses, one to which this host has no way
// says nothing of the others.
void relay_way_keep(struct relay_way_news *last, const struct relay_way_news *news);

// told: comes from the loop. With UDP and TLS the relay sees this host elsewhere from now on. NULL:
// no memory.
struct relay_detour *relay_detour_begin(struct core_io *io,
	void (*told)(void *context, const struct relay_way_news *news), void *context);
// Checks both directions of UDP to the relays in use, because a call loses its frames. NULL is
// fine.
void relay_detour_suspect(struct relay_detour *detour);
// Before core_io_close. Nothing is told any more. NULL is fine.
void relay_detour_end(struct relay_detour *detour);
