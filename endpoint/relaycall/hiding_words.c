// SPDX-License-Identifier: BSD-3-Clause
// See hiding_words.h.
#include "endpoint/relaycall/hiding_words.h"

#include "endpoint/account/identity.h"

#include <jansson.h>

#include <stdio.h>
#include <string.h>

enum { PAIRS = 4, WAYS_MAX = PAIRS + 1 };

// Lists the ways in the order in which they are tried: each in haste, then the first one with
// patience. Returns how many.
static size_t list_ways(size_t own_count, const struct endpoint_contact *contact,
	struct hiding_way out[static WAYS_MAX])
{
	// Both others come second, because people who know each other often have the same relays.
	static const struct hiding_way ways[PAIRS] = {{.own = 0, .its = 0}, {.own = 1, .its = 1},
		{.own = 0, .its = 1}, {.own = 1, .its = 0}};
	size_t count = 0;

	for (size_t i = 0; i < PAIRS; i++) {
		if (ways[i].own >= own_count || ways[i].its >= contact->relay_count ||
			!contact->relays[ways[i].its].has_key)
			continue;
		out[count] = ways[i];
		out[count++].hasty = true;
	}
	if (count > 1)
		out[count++] = out[0];
	if (count > 0)
		out[count - 1].hasty = false;
	return count;
}

int hiding_try_ways(const struct relaycall_options *options, const struct endpoint_contact *contact,
	int (*try_way)(void *context, struct hiding_way way), void *context)
{
	struct hiding_way ways[WAYS_MAX];
	struct identity identity;
	bool made;

	int code = relaycall_identity(options, &identity, &made);
	if (code != RELAYCALL_OK)
		return code;
	const size_t count =
		list_ways(identity.relay_count > 0 ? identity.relay_count : 1, contact, ways);
	identity_wipe(&identity);
	if (count == 0)
		return relaycall_fail(RELAYCALL_USAGE, "--hidden: the contact's card does not tell "
						       "its relay's key; ask for a new card");
	code = HIDING_NO_WAY;
	for (size_t i = 0; i < count && code == HIDING_NO_WAY; i++) {
		if (i > 0)
			relaycall_fail(0, "trying other relays");
		code = try_way(context, ways[i]);
	}
	return code == HIDING_NO_WAY ? RELAYCALL_UNREACHABLE : code;
}

void hiding_unname(struct endpoint_contact_relay *relay)
{
	for (size_t i = 0; i < relay->address_count; i++) {
		struct endpoint_contact_address *address = &relay->addresses[i];
		if (address->name[0] == 0)
			continue;
		// 192.0.2.0/24 is nobody's (RFC 5737).
		address->transport = (struct endpoint_transport){.family = 4,
			.port = address->transport.port,
			.address = {192, 0, 2, (uint8_t)(1 + i)}};
		address->name[0] = 0;
	}
}

int hiding_config(struct hidden_config *out, const struct endpoint_transport *own, size_t own_count,
	const uint8_t *own_key, const struct endpoint_transport *relay, size_t relay_count,
	const uint8_t relay_key[ENDPOINT_KEY_SIZE])
{
	*out = (struct hidden_config){.own_count = own_count, .relay_count = relay_count};
	out->own_pinned = own_key != NULL;
	if (own_key != NULL)
		memcpy(out->own_key, own_key, sizeof(out->own_key));
	memcpy(out->own, own, own_count * sizeof(*own));
	memcpy(out->relay, relay, relay_count * sizeof(*relay));
	memcpy(out->relay_key, relay_key, sizeof(out->relay_key));
	return own_count > 0
		       ? RELAYCALL_OK
		       : relaycall_fail(RELAYCALL_USAGE,
				 "--hidden begins at our own relay, and none is noted or found: "
				 "relaycall id --relay ADDRESS[:PORT], once");
}

// Returns the length. Warns of relays that are too close to each other.
static size_t write_names(
	char names[][64], unsigned count, bool near, char text[static HIDING_TEXT_SIZE])
{
	size_t size = 0;

	text[0] = 0;
	for (unsigned i = 0; i < count; i++)
		size += (size_t)snprintf(text + size, HIDING_TEXT_SIZE - size, "%s%.48s",
			i > 0 ? ", " : "", names[i]);
	if (near)
		relaycall_fail(0, "two relays of the hidden way are in one network or have one "
				  "operator, who may see both ends: no others are known");
	return size;
}

const char *hiding_path(const struct hidden *hidden, char text[static HIDING_TEXT_SIZE])
{
	char names[CELL_HOPS_MAX][64];
	unsigned round_trip;
	bool near;

	const unsigned count = hidden_path(hidden, names, &round_trip, &near);
	const size_t size = write_names(names, count, near, text);
	snprintf(text + size, HIDING_TEXT_SIZE - size, " (%u ms)", round_trip);
	return text;
}

const char *hiding_boxes_path(const struct hidden_boxes *boxes, char text[static HIDING_TEXT_SIZE])
{
	char names[CELL_HOPS_MAX][64];
	bool near;

	const unsigned count = hidden_boxes_path(boxes, names, &near);
	write_names(names, count, near, text);
	return text;
}

static json_t *json_names(char names[][64], unsigned count)
{
	json_t *relays = json_array();

	for (unsigned i = 0; i < count; i++)
		json_array_append_new(relays, json_string(names[i]));
	return relays;
}

struct json_t *hiding_boxes_json(const struct hidden_boxes *boxes)
{
	char names[CELL_HOPS_MAX][64];
	bool near;

	const unsigned count = hidden_boxes_path(boxes, names, &near);
	return json_names(names, count);
}

struct json_t *hiding_json(const struct hidden *hidden)
{
	char names[CELL_HOPS_MAX][64];
	unsigned round_trip = 0;
	bool near;

	const unsigned count = hidden_path(hidden, names, &round_trip, &near);
	return json_pack(
		"{s:o,s:i}", "relays", json_names(names, count), "round_trip_ms", (int)round_trip);
}

int hiding_failed(const struct hidden *hidden)
{
	return relaycall_fail(HIDING_NO_WAY, "there is no hidden way to the contact's relay: %s",
		hidden_why(hidden));
}
