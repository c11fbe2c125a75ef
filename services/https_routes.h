// SPDX-License-Identifier: BSD-3-Clause
// An HTTPS route carries forwarded requests from one machine to one machine of another
// relay. It exists only if one of both relays is a site, whose trunks all end at a single machine.
//
//   1. After some answers through a trunk, the holder tells the site the target's address and pass.
//   2. Each machine follows GET /v1/node from there to the target's entrance, and on to a machine.
//   3. It stays with that machine for a minute, because each one has a sealing key of its own.
//
// The trunk keeps deciding who may forward: an HTTPS route ends 30 s after the last answer through
// it. On the loop's thread.
#pragma once

#include "lib/wire/services_forward.h"
#include "lib/wire/trunk_forward.h"

struct https_routes;
struct server;

// The far end of an HTTPS route.
struct https_route_end {
	struct net_endpoint place;
	uint8_t tls_key[SERVICES_KEY_SIZE], pass[SERVICES_CREDIT_SIZE];
};

// Returns NULL without memory.
struct https_routes *https_routes_open(struct server *server);
// Frees by the loop's next turn. Accepts NULL.
void https_routes_close(struct https_routes *routes);
// Wipes the HTTPS routes that have ended.
void https_routes_tick(struct https_routes *routes);

// Notes what a relay has answered through its trunk.
void https_routes_learn(struct https_routes *routes, const struct forward_sender *from,
	const struct services_forwarded *answer);
// Takes a FORWARD message that belongs to no client's request.
void https_routes_take_forward(struct https_routes *routes, const struct forward_sender *from,
	const struct trunk_forward *message);
// Takes a part of STORE_EVENT_HTTPS_ROUTE from another machine of the site.
void https_routes_hear(struct https_routes *routes, unsigned part, const uint8_t bytes[static 32]);

// Returns the end of the HTTPS route to a relay, or NULL. Opens or renews the route in the
// background.
const struct https_route_end *https_routes_find(struct https_routes *routes, const uint8_t *relay);
// Closes the HTTPS route to a relay until a machine has answered again.
void https_routes_fail(struct https_routes *routes, const uint8_t *relay);
