// SPDX-License-Identifier: BSD-3-Clause
// See route.h.
#include "endpoint/messages/route.h"

#include "endpoint/client.h"
#include "endpoint/contact/contact_address.h"
#include "endpoint/mesh/hidden_text.h"
#include "endpoint/messages/threaded.h"
#include "endpoint/transfer.h"

#include <string.h>

enum { PAIRS = 4 };

unsigned route_own_relay(
	const struct endpoint_contact *self, const struct endpoint_contact_relay *its)
{
	for (unsigned i = 0; i < self->relay_count; i++)
		if (contact_same_relay(&self->relays[i], its))
			return i;
	return ROUTE_NO_RELAY;
}

static bool allows(const struct route_message *m, enum exposure destination)
{
	return exposure_allows(
		(m->flags & BR_HIDDEN) != 0 ? PRIVACY_HIDDEN : m->privacy, destination);
}

static bool fits(const struct route_message *m, uint64_t most)
{
	return m->is_text && m->size + (m->has_thread ? THREADED_OVERHEAD : 0) <= most;
}

// A datagram without a thread has X25519 alone. It serves programs that wait for
// endpoint_read_text, because a card does not show whether its owner is such a program.
static bool goes_as_datagram(const struct route_message *m)
{
	const bool hidden = !allows(m, EXPOSURE_OWN_RELAY);

	// A short hidden text is always confirmed, by a box or a session.
	if ((m->flags & BR_BY_ADDRESS) == 0 || (hidden && m->size <= HIDDEN_TEXT_MAX))
		return false;
	return (m->has_thread || (!m->hybrid_only && !hidden)) &&
	       fits(m, hidden ? ROUTE_CELL_TEXT_MAX : ENDPOINT_TEXT_MAX);
}

static struct route with(struct route route, enum route_transport transport)
{
	route.transport = transport;
	return route;
}

static struct route by_letter(const struct route_message *m, struct route route)
{
	// If no relay has answered within the time-out, a letter would only wait again.
	const bool hopeless =
		m->is_late && route.failure == ROUTE_UNREACHABLE && (m->flags & BR_QUEUE) == 0;

	if (m->may_use_lan && !m->is_late && !route.lan_is_last &&
		route.failure == ROUTE_UNREACHABLE) {
		route.lan_is_last = true;
		return with(route, ROUTE_LAN);
	}
	return with(route, route.may_store && !hopeless ? ROUTE_LETTER : ROUTE_NONE);
}

static struct route at_relay(
	const struct route_message *m, struct route route, unsigned own, unsigned its)
{
	route.own = own;
	route.its = its;
	// A session carries a text that is too long for a datagram through a trunk.
	route.datagram =
		goes_as_datagram(m) && (own == ROUTE_NO_RELAY || fits(m, ENDPOINT_TEXT_FAR_MAX));
	route.has_other = route.asked + 1 < 1u << m->to->relay_count ||
			  route.failure != ROUTE_UNREACHABLE ||
			  (route.unpassed != 0 && allows(m, EXPOSURE_ITS_RELAY));
	return with(route, ROUTE_RELAY);
}

// Chooses the next relay of the contact: first those that are ours or that ours may reach, then
// the others if the gate allows them.
static struct route by_relay(const struct route_message *m, struct route route)
{
	for (unsigned its = 0; its < m->to->relay_count; its++) {
		if ((route.asked & 1u << its) != 0)
			continue;
		route.asked |= 1u << its;
		if (route_own_relay(m->from, &m->to->relays[its]) != ROUTE_NO_RELAY)
			return at_relay(m, route, ROUTE_NO_RELAY, its);
		if (m->from->relay_count > 0 && m->to->relays[its].has_key)
			return at_relay(m, route, 0, its);
		route.unpassed |= 1u << its;
	}
	if (route.unpassed == 0 || !allows(m, EXPOSURE_ITS_RELAY))
		return by_letter(m, route);
	const unsigned its = (unsigned)__builtin_ctz(route.unpassed);
	route.unpassed &= ~(1u << its);
	return at_relay(m, route, ROUTE_NO_RELAY, its);
}

static struct route after_relay(
	const struct route_message *m, struct route route, enum route_failure failure)
{
	if (failure == ROUTE_UNUSABLE && route.own != ROUTE_NO_RELAY) {
		if (++route.own < m->from->relay_count)
			return route;
		route.unpassed |= 1u << route.its;
	}
	if ((failure == ROUTE_ABSENT || failure == ROUTE_SILENT) && route.failure != ROUTE_SILENT)
		route.failure = failure;
	return failure == ROUTE_SILENT && m->has_timeout ? by_letter(m, route) : by_relay(m, route);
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
		return count > 0 ? by_letter(m, route) : with(route, ROUTE_NONE);
	route.own = own[order[route.pair]];
	route.its = its[order[route.pair]];
	route.has_other = ++route.pair < count;
	return with(route, m->has_thread && !route.boxed && fits(m, HIDDEN_TEXT_MAX)
				   ? ROUTE_BOX
				   : ROUTE_CIRCUIT);
}

static struct route by_size(const struct route_message *m, struct route route)
{
	return m->size >= ROUTE_DIRECT_LEAST ? with(route, ROUTE_DIRECT) : by_relay(m, route);
}

struct route route_first(const struct route_message *message)
{
	const struct route route = {.failure = ROUTE_UNREACHABLE,
		.datagram = goes_as_datagram(message),
		.lan_is_last = message->to->relay_count == 0,
		.may_store = (message->flags & (BR_NOW | BR_BY_ADDRESS)) == 0};

	if ((message->flags & BR_LATER) != 0)
		return with(route, ROUTE_LETTER);
	if (message->has_devices && route.may_store)
		return route_next(message, route, ROUTE_DEVICES);
	if (!allows(message, EXPOSURE_OWN_RELAY))
		return by_pair(message, route);
	return message->may_use_lan ? with(route, ROUTE_LAN) : by_size(message, route);
}

struct route route_next(
	const struct route_message *message, struct route route, enum route_failure failure)
{
	if (failure == ROUTE_DEVICES) {
		route.failure = failure;
		return with(route, ROUTE_LETTER);
	}
	switch (route.transport) {
	case ROUTE_DIRECT:
		if (failure != ROUTE_GONE)
			return by_relay(message, route);
		route.failure = failure;
		return by_letter(message, route);
	case ROUTE_LAN:
		if (message->to->relay_count > 0)
			return route.lan_is_last ? by_letter(message, route)
						 : by_size(message, route);
		route.failure = failure;
		break;
	case ROUTE_RELAY:
		return after_relay(message, route, failure);
	case ROUTE_BOX:
		// The contact may have lost the thread's key, so a session follows.
		route.boxed = failure == ROUTE_SILENT;
		return with(route, ROUTE_CIRCUIT);
	case ROUTE_CIRCUIT:
		if (failure == ROUTE_ABSENT || failure == ROUTE_SILENT) {
			route.failure = route.failure == ROUTE_SILENT ? ROUTE_SILENT : failure;
			route.absent |= 1u << route.its;
		}
		return by_pair(message, route);
	case ROUTE_LETTER:
		// The relay keeps no letters, so a silent contact gets the full time to answer.
		if (route.failure != ROUTE_SILENT && route.failure != ROUTE_DEVICES)
			break;
		route = (struct route){.failure = ROUTE_UNREACHABLE, .boxed = route.boxed};
		return allows(message, EXPOSURE_OWN_RELAY) ? by_relay(message, route)
							   : by_pair(message, route);
	default:
		break;
	}
	return with(route, ROUTE_NONE);
}
