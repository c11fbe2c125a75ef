// SPDX-License-Identifier: BSD-3-Clause
// Hidden messages and calls: what circuits need of the relays, and their path in words.
#pragma once

#include "endpoint/contact.h"
#include "endpoint/mesh/box.h"
#include "endpoint/mesh/hidden.h"
#include "endpoint/client/base/operation.h"
#include "endpoint/messages/route.h"

enum { HIDING_TEXT_SIZE = CELL_HOPS_MAX * 66 };

// Checks that both cards allow circuits, and replaces the names of the contact's relays. A lookup
// would show the resolver and the wire whose relay it is. Circuits find a relay by its key.
int hiding_prepare(struct operation *op);
// Fills the configuration of circuits along a route, whose relays were looked up. Returns false if
// our relay was not found; the operation then resumes.
bool hiding_config(struct operation *op, const struct route *route, struct hidden_config *out);
// Adds the relays that the route does not use, for a call that outlives one of the route's.
void hiding_add_seconds(
	const struct operation *op, const struct route *route, struct hidden_config *config);
// Leaves only that relay in a contact at which the circuits end now.
void hiding_narrow(
	const struct operation *op, const struct hidden *hidden, struct phone_contact *contact);

// "RELAY, RELAY, RELAY (MS ms)", of the way in use. Warns of one whose relays are too near.
const char *hiding_path(
	struct operation *op, const struct hidden *hidden, char text[static HIDING_TEXT_SIZE]);
// The same as fields: {"relays": [...], "round_trip_ms": N}.
struct json_t *hiding_json(const struct hidden *hidden);
// There is no way: says why, and returns ROUTE_UNUSABLE.
int hiding_failed(struct operation *op, const struct hidden *hidden);

// The same for the last box.
const char *hiding_boxes_path(
	struct operation *op, const struct hidden_boxes *boxes, char text[static HIDING_TEXT_SIZE]);
struct json_t *hiding_boxes_json(const struct hidden_boxes *boxes); // names
// Writes "RELAY, RELAY", and returns its length. near: warns that relays are too close to each
// other.
size_t hiding_write_names(struct operation *op, char names[][64], unsigned count, bool near,
	char text[static HIDING_TEXT_SIZE]);
struct json_t *hiding_json_names(char names[][64], unsigned count);
