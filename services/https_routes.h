// SPDX-License-Identifier: BSD-3-Clause
// A lane carries forwarded requests by HTTPS from one machine to one machine of another relay. It
// exists only if one of both relays is a site, whose trunks all end at a single machine.
//
//   1. After some answers through a trunk, the holder tells the site the target's address and pass.
//   2. Each machine follows GET /v1/node from there to the target's entrance, and on to a machine.
//   3. It stays with that machine for a minute, because each one has a sealing key of its own.
//
// The trunk keeps deciding who may forward: a lane ends 30 s after the last answer through it.
// On the loop's thread.
#pragma once

#include "lib/wire/services_forward.h"
#include "lib/wire/trunk_forward.h"

struct lanes;
struct server;

// The far end of a lane.
struct lane_end {
	struct net_endpoint place;
	uint8_t tls_key[SERVICES_KEY_SIZE], pass[SERVICES_CREDIT_SIZE];
};

// Returns NULL without memory.
struct lanes *lanes_open(struct server *server);
// Frees by the loop's next turn. Accepts NULL.
void lanes_close(struct lanes *lanes);
// Wipes the lanes that have ended.
void lanes_tick(struct lanes *lanes);

// Notes what a relay has answered through its trunk.
void lanes_learn(struct lanes *lanes, const struct parcel_sender *from,
	const struct services_forwarded *answer);
// Takes a parcel that belongs to no client's request.
void lanes_take_parcel(
	struct lanes *lanes, const struct parcel_sender *from, const struct trunk_parcel *parcel);
// Takes a part of STORE_NEWS_LANE from another machine of the site.
void lanes_hear(struct lanes *lanes, unsigned part, const uint8_t bytes[static 32]);

// Returns the end of the lane to a relay, or NULL. Opens or renews the lane in the background.
const struct lane_end *lanes_find(struct lanes *lanes, const uint8_t *relay);
// Closes the lane to a relay until a machine has answered again.
void lanes_fail(struct lanes *lanes, const uint8_t *relay);
