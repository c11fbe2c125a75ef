// SPDX-License-Identifier: BSD-3-Clause
// No sequence of failures leads a message to a destination that the privacy setting forbids.
#include "endpoint/client.h"
#include "endpoint/messages/route.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

enum { MESSAGES = 50000, STEPS_MAX = 32 };

static unsigned draw(unsigned bound)
{
	static uint64_t state = 1;

	state = state * 6364136223846793005u + 1442695040888963407u;
	return (unsigned)(state >> 33) % bound;
}

// The first byte of the key and the port name one of four relays.
static void draw_relays(struct endpoint_contact *card, unsigned count)
{
	card->relay_count = count;
	for (unsigned i = 0; i < count; i++) {
		struct endpoint_contact_relay *relay = &card->relays[i];
		relay->has_key = draw(4) > 0;
		relay->address_count = 1;
		relay->addresses[0].transport.port = relay->key[0] = (uint8_t)draw(4);
	}
}

static void assert_allowed(
	const struct route_message *m, const struct route *route, unsigned refusals)
{
	const struct endpoint_contact_relay *its = &m->to->relays[route->its];

	assert_true(route->transport != ROUTE_LAN || m->may_use_lan);
	if (route->transport == ROUTE_LETTER) {
		assert_int_equal(m->flags & (BR_NOW | BR_BY_ADDRESS), 0);
		return;
	}
	assert_int_equal(route->transport == ROUTE_BOX || route->transport == ROUTE_CIRCUIT,
		m->privacy == PRIVACY_HIDDEN);
	if (route->transport != ROUTE_RELAY || route->own != ROUTE_NO_RELAY)
		return;
	for (size_t i = 0; i < m->from->relay_count; i++)
		if (m->from->relays[i].key[0] == its->key[0])
			return;
	assert_int_not_equal(m->privacy, PRIVACY_RELAY);
	if (its->has_key)
		assert_int_equal(refusals, (1u << m->from->relay_count) - 1);
}

static void no_failure_widens_the_setting(void **state)
{
	static const unsigned flags[] = {0, BR_NOW, BR_LATER, BR_BY_ADDRESS};
	static const unsigned sizes[] = {1, 700, 1045, ROUTE_DIRECT_LEAST};
	static struct endpoint_contact from, to;

	(void)state;
	for (unsigned i = 0; i < MESSAGES; i++) {
		struct route_message m = {.from = &from, .to = &to, .flags = flags[draw(4)]};
		unsigned refusals[ENDPOINT_CONTACT_RELAYS_MAX] = {0}, steps = 0;
		m.privacy = draw(4);
		m.size = sizes[draw(4)];
		m.is_text = m.size < ROUTE_DIRECT_LEAST;
		m.has_thread = draw(2);
		m.has_timeout = draw(2);
		m.may_use_lan = m.privacy == PRIVACY_DIRECT && draw(2);
		draw_relays(&from, draw(3));
		draw_relays(&to, 1 + draw(2));
		for (struct route route = route_first(&m); route.transport != ROUTE_NONE;) {
			const enum route_failure failure = -1 - (int)draw(5);
			assert_allowed(&m, &route, refusals[route.its]);
			assert_true(++steps < STEPS_MAX);
			if (route.transport == ROUTE_RELAY && route.own != ROUTE_NO_RELAY &&
				failure == ROUTE_UNUSABLE)
				refusals[route.its] |= 1u << route.own;
			route = route_next(&m, route, failure);
		}
	}
}

static void a_trunk_to_the_second_relay_comes_before_a_dialog_with_the_first(void **state)
{
	const struct endpoint_contact from = {.relay_count = 1};
	const struct endpoint_contact to = {
		.relay_count = 2, .relays = {{.has_key = true}, {.has_key = true}}};
	const struct route_message m = {.from = &from, .to = &to};
	struct route route = route_next(&m, route_first(&m), ROUTE_UNUSABLE);

	(void)state;
	assert_true(route.transport == ROUTE_RELAY && route.own == 0 && route.its == 1);
	route = route_next(&m, route, ROUTE_UNUSABLE);
	assert_true(
		route.transport == ROUTE_RELAY && route.own == ROUTE_NO_RELAY && route.its == 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(no_failure_widens_the_setting),
		cmocka_unit_test(a_trunk_to_the_second_relay_comes_before_a_dialog_with_the_first),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
