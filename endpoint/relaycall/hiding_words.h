// SPDX-License-Identifier: BSD-3-Clause
// --hidden: what circuits need of identity and contact, and what is said of them.
#pragma once

#include "endpoint/contact.h"
#include "endpoint/mesh/box.h"
#include "endpoint/mesh/hidden.h"
#include "endpoint/relaycall/relaycall.h"

#include <stdbool.h>

enum { HIDING_TEXT_SIZE = CELL_HOPS_MAX * 66 };

struct hiding_way {
	size_t own, its; // numbers of one of our relays, and of one of the contact's that has a key
	bool hasty;      // another way is still to be tried
};

// Calls try_way until it returns something else than HIDING_NO_WAY. Returns the exit code, with all
// said.
enum { HIDING_NO_WAY = -20 };
int hiding_try_ways(const struct relaycall_options *options, const struct endpoint_contact *contact,
	int (*try_way)(void *context, struct hiding_way way), void *context);
// Puts addresses in the place of names. A hidden way leads there by the relay's key, and the
// address is only what the phone knows it by. To look a name up would tell the resolver, and those
// who watch the wire, whose relay it is.
void hiding_unname(struct endpoint_contact_relay *relay);

// From which relay to which one. own_key: NULL, none is noted. own_count, relay_count: of
// addresses. An exit code other than RELAYCALL_OK: said why.
int hiding_config(struct hidden_config *out, const struct endpoint_transport *own, size_t own_count,
	const uint8_t *own_key, const struct endpoint_transport *relay, size_t relay_count,
	const uint8_t relay_key[ENDPOINT_KEY_SIZE]);

// "RELAY, RELAY, RELAY (MS ms)", of the way in use. Warns of one whose relays are too near.
const char *hiding_path(const struct hidden *hidden, char text[static HIDING_TEXT_SIZE]);
// The same for -j: {"relays": [...], "round_trip_ms": N}.
struct json_t *hiding_json(const struct hidden *hidden);
// There is no way: says why, and returns HIDING_NO_WAY.
int hiding_failed(const struct hidden *hidden);

// The same for the last box.
const char *hiding_boxes_path(const struct hidden_boxes *boxes, char text[static HIDING_TEXT_SIZE]);
struct json_t *hiding_boxes_json(const struct hidden_boxes *boxes); // names
