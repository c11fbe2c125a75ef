// SPDX-License-Identifier: BSD-3-Clause
// See hiding.h.
#include "endpoint/client/relay/hiding.h"

#include "endpoint/account/identity.h"
#include "endpoint/client/relay/token_file.h"
#include "endpoint/contact/contact_address.h"

#include <jansson.h>

#include <stdio.h>
#include <string.h>

enum {
	TIMEOUT_S = 60,
	LEAST_MS = 5000, // enough to fall back to TLS
};

// number: of the relay. Each gets addresses of its own, because circuits may lead to both.
static void remove_names(struct endpoint_contact_relay *relay, size_t number)
{
	for (size_t i = 0; i < relay->address_count; i++) {
		struct endpoint_contact_address *address = &relay->addresses[i];
		if (address->name[0] == 0)
			continue;
		// 192.0.2.0/24 is nobody's (RFC 5737).
		address->transport = (struct endpoint_transport){.family = 4,
			.port = address->transport.port,
			.address = {192, 0, 2,
				(uint8_t)(1 + number * ENDPOINT_CONTACT_ADDRESSES_MAX + i)}};
		address->name[0] = 0;
	}
}

int hiding_prepare(struct operation *op)
{
	const struct route_message message = {
		.from = &op->self, .to = &op->contact, .flags = BR_HIDDEN};

	for (size_t i = 0; i < op->contact.relay_count; i++)
		remove_names(&op->relays[OPERATION_ITS + i].card, i);
	if (op->self.relay_count == 0)
		return operation_fail(op, BR_INVALID, REASON(HIDDEN_NEEDS_RELAY));
	if (route_first(&message).transport == ROUTE_NONE)
		return operation_fail(op, BR_INVALID, REASON(HIDDEN_NEEDS_KEY));
	return BR_OK;
}

// Returns the time that a route gets for its first circuit. All routes share the time-out.
static uint64_t limit_ms(struct operation *op, const struct route *route)
{
	const uint64_t now = host_now_ms();
	const uint64_t timeout_s = op->settings.timeout_s > 0 ? op->settings.timeout_s : TIMEOUT_S;

	if (op->circuits_until == 0) // a box has had half of it
		op->circuits_until = now + timeout_s * (route->boxed ? 500 : 1000);
	const uint64_t left = op->circuits_until > now ? op->circuits_until - now : 0;
	const uint64_t share = route->has_other ? left / 3 : left;
	return share > LEAST_MS ? share : LEAST_MS;
}

bool hiding_config(struct operation *op, const struct route *route, struct hidden_config *out)
{
	const struct phone_relay *own = &op->relays[route->own].found;
	const struct phone_relay *its = &op->relays[OPERATION_ITS + route->its].found;

	*out = (struct hidden_config){.own_count = own->address_count,
		.own_pinned = own->has_key,
		.relay_count = its->address_count,
		.hasty = route->has_other,
		.limit_ms = limit_ms(op, route),
		.token = op->settings.tokens != NULL ? token_file_take : NULL,
		.token_context = op};
	memcpy(out->own_key, own->key, sizeof(out->own_key));
	memcpy(out->own, own->addresses, sizeof(own->addresses));
	memcpy(out->relay_key, its->key, sizeof(out->relay_key));
	memcpy(out->relay, its->addresses, sizeof(its->addresses));
	if (own->address_count == 0)
		operation_resume(
			op, operation_fail(op, route->has_other ? (int)ROUTE_UNUSABLE : BR_INVALID,
				    REASON(HIDDEN_NEEDS_RELAY)));
	return own->address_count > 0;
}

static struct hidden_second as_second(const struct phone_relay *relay)
{
	struct hidden_second second = {.count = relay->address_count, .pinned = relay->has_key};

	memcpy(second.addresses, relay->addresses, sizeof(second.addresses));
	memcpy(second.key, relay->key, sizeof(second.key));
	return second;
}

void hiding_add_seconds(
	const struct operation *op, const struct route *route, struct hidden_config *config)
{
	const struct phone_relay *its = &op->relays[OPERATION_ITS + !route->its].found;

	config->second_own = as_second(&op->relays[!route->own].found);
	if (its->has_key)
		config->second_relay = as_second(its);
}

void hiding_narrow(
	const struct operation *op, const struct hidden *hidden, struct phone_contact *contact)
{
	const struct phone_relay *first = &op->relays[OPERATION_ITS].found;
	const bool at_first = first->has_key &&
			      memcmp(first->key, hidden_relay_key(hidden), sizeof(first->key)) == 0;

	contact->relays[0] = op->relays[OPERATION_ITS + !at_first].found;
	contact->relay_count = 1;
}

static bool shares_a_relay(const struct operation *op)
{
	for (size_t own = 0; own < op->self.relay_count; own++)
		for (size_t its = 0; its < op->contact.relay_count; its++)
			if (contact_same_relay(&op->self.relays[own], &op->contact.relays[its]))
				return true;
	return false;
}

size_t hiding_write_names(struct operation *op, char names[][64], unsigned count, bool near,
	char text[static HIDING_TEXT_SIZE])
{
	size_t size = 0;

	text[0] = 0;
	for (unsigned i = 0; i < count; i++)
		size += (size_t)snprintf(text + size, HIDING_TEXT_SIZE - size, "%s%.48s",
			i > 0 ? ", " : "", names[i]);
	if (near && count > 0 && strcmp(names[0], names[count - 1]) == 0 && shares_a_relay(op))
		operation_warn(op, REASON(HIDDEN_SAME_RELAY));
	else if (near)
		operation_warn(op, REASON(HIDDEN_RELATED_RELAYS));
	return size;
}

const char *hiding_path(
	struct operation *op, const struct hidden *hidden, char text[static HIDING_TEXT_SIZE])
{
	char names[CELL_HOPS_MAX][64];
	unsigned round_trip;
	bool near;

	const unsigned count = hidden_path(hidden, names, &round_trip, &near);
	const size_t size = hiding_write_names(op, names, count, near, text);
	snprintf(text + size, HIDING_TEXT_SIZE - size, " (%u ms)", round_trip);
	return text;
}

const char *hiding_boxes_path(
	struct operation *op, const struct hidden_boxes *boxes, char text[static HIDING_TEXT_SIZE])
{
	char names[CELL_HOPS_MAX][64];
	bool near;

	const unsigned count = hidden_boxes_path(boxes, names, &near);
	hiding_write_names(op, names, count, near, text);
	return text;
}

json_t *hiding_json_names(char names[][64], unsigned count)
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
	return hiding_json_names(names, count);
}

struct json_t *hiding_json(const struct hidden *hidden)
{
	char names[CELL_HOPS_MAX][64];
	unsigned round_trip = 0;
	bool near;

	const unsigned count = hidden_path(hidden, names, &round_trip, &near);
	return json_pack("{s:o,s:i}", "relays", hiding_json_names(names, count), "round_trip_ms",
		(int)round_trip);
}

int hiding_failed(struct operation *op, const struct hidden *hidden)
{
	return operation_fail(
		op, ROUTE_UNUSABLE, REASON_FROM(reason_make(hidden_why(hidden), NULL), NO_CIRCUIT));
}
