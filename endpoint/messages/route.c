// SPDX-License-Identifier: BSD-3-Clause
// See route.h.
#include "endpoint/messages/route.h"

#include "endpoint/client.h"
#include "endpoint/mesh/hidden_text.h"
#include "endpoint/messages/threaded.h"
#include "endpoint/transfer.h"

#include <string.h>

enum { PAIRS = 4 };

static bool same_address(
	const struct endpoint_contact_address *a, const struct endpoint_contact_address *b)
{
	return strcmp(a->name, b->name) == 0 && a->transport.family == b->transport.family &&
	       a->transport.port == b->transport.port &&
	       memcmp(a->transport.address, b->transport.address, sizeof(a->transport.address)) ==
		       0;
}

bool route_same_relay(
	const struct endpoint_contact_relay *a, const struct endpoint_contact_relay *b)
{
	for (size_t i = 0; i < a->address_count; i++)
		for (size_t j = 0; j < b->address_count; j++)
			if (same_address(&a->addresses[i], &b->addresses[j]))
				return true;
	return a->has_key && b->has_key && memcmp(a->key, b->key, sizeof(a->key)) == 0;
}

static bool fits(const struct route_message *m, uint64_t most)
{
	return m->is_text && m->size + (m->has_thread ? THREADED_OVERHEAD : 0) <= most;
}

// A datagram without a thread has X25519 alone.
static bool goes_as_datagram(const struct route_message *m)
{
	const bool hidden = (m->flags & BR_HIDDEN) != 0;

	// A short hidden text is always confirmed, by a box or a session.
	if ((m->flags & BR_BY_ADDRESS) == 0 || (hidden && m->size <= HIDDEN_TEXT_MAX))
		return false;
	return (m->has_thread || !m->hybrid_only) &&
	       fits(m, hidden ? ROUTE_CELL_TEXT_MAX : ENDPOINT_TEXT_MAX);
}

static struct route with(struct route route, enum route_transport transport)
{
	route.transport = transport;
	return route;
}

// Chooses one of the contact's relays. Our own relays pass the message on, unless it is one of
// them.
static struct route by_relay(const struct route_message *m, struct route route, unsigned its)
{
	bool passes = m->from->relay_count > 0 && m->to->relays[its].has_key &&
		      (!route.datagram || fits(m, ENDPOINT_TEXT_FAR_MAX));

	for (size_t i = 0; i < m->from->relay_count; i++)
		passes = passes && !route_same_relay(&m->from->relays[i], &m->to->relays[its]);
	route.own = passes ? 0 : ROUTE_NO_RELAY;
	route.its = its;
	route.has_other = its + 1 < m->to->relay_count || route.failure != ROUTE_UNREACHABLE;
	return with(route, ROUTE_RELAY);
}

static struct route after_relay(
	const struct route_message *m, struct route route, enum route_failure failure)
{
	if (failure == ROUTE_UNUSABLE && route.own != ROUTE_NO_RELAY) {
		route.own = route.own + 1 < m->from->relay_count ? route.own + 1 : ROUTE_NO_RELAY;
		return route;
	}
	if ((failure == ROUTE_ABSENT || failure == ROUTE_SILENT) && route.failure != ROUTE_SILENT)
		route.failure = failure;
	if (route.its + 1 < m->to->relay_count && !(failure == ROUTE_SILENT && m->has_timeout))
		return by_relay(m, route, route.its + 1);
	return with(route, route.may_store ? ROUTE_LETTER : ROUTE_NONE);
}

// Chooses the next pair of relays: each one briefly, then the first one with the full time.
static struct route by_pair(const struct route_message *m, struct route route)
{
	// Both second relays come next, because contacts often have the same relays.
	static const unsigned own[PAIRS] = {0, 1, 0, 1}, its[PAIRS] = {0, 1, 1, 0};
	unsigned order[PAIRS + 1] = {0}, count = 0;

	for (unsigned i = 0; i < PAIRS; i++)
		if (own[i] < m->from->relay_count && its[i] < m->to->relay_count &&
			m->to->relays[its[i]].has_key)
			order[count++] = i;
	if (count > 1)
		order[count++] = order[0];
	while (route.pair < count && (route.absent & 1u << its[order[route.pair]]) != 0)
		route.pair++;
	if (route.pair >= count)
		return with(route, ROUTE_NONE);
	route.own = own[order[route.pair]];
	route.its = its[order[route.pair]];
	route.has_other = ++route.pair < count;
	return with(route, m->has_thread && !route.boxed && fits(m, HIDDEN_TEXT_MAX)
				   ? ROUTE_BOX
				   : ROUTE_CIRCUIT);
}

struct route route_first(const struct route_message *message)
{
	const struct route route = {.failure = ROUTE_UNREACHABLE,
		.datagram = goes_as_datagram(message),
		.may_store = (message->flags & (BR_NOW | BR_BY_ADDRESS | BR_HIDDEN)) == 0};

	if ((message->flags & BR_HIDDEN) != 0)
		return by_pair(message, route);
	if ((message->flags & BR_LATER) != 0)
		return with(route, ROUTE_LETTER);
	return message->size >= ROUTE_DIRECT_LEAST ? with(route, ROUTE_DIRECT)
						   : by_relay(message, route, 0);
}

struct route route_next(
	const struct route_message *message, struct route route, enum route_failure failure)
{
	switch (route.transport) {
	case ROUTE_DIRECT:
		if (failure != ROUTE_GONE)
			return by_relay(message, route, 0);
		route.failure = failure;
		return with(route, route.may_store ? ROUTE_LETTER : ROUTE_NONE);
	case ROUTE_RELAY:
		return after_relay(message, route, failure);
	case ROUTE_BOX:
		// The contact may have lost the thread's key, so a session follows.
		route.boxed = failure == ROUTE_SILENT;
		return with(route, ROUTE_CIRCUIT);
	case ROUTE_CIRCUIT:
		if (failure == ROUTE_ABSENT) {
			route.failure = failure;
			route.absent |= 1u << route.its;
		}
		return by_pair(message, route);
	case ROUTE_LETTER:
		// The relay keeps no letters, so a silent contact gets the full time to answer.
		if (route.failure == ROUTE_SILENT)
			return by_relay(message, (struct route){.failure = ROUTE_UNREACHABLE}, 0);
		break;
	default:
		break;
	}
	return with(route, ROUTE_NONE);
}
