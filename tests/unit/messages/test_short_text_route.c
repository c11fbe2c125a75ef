// SPDX-License-Identifier: BSD-3-Clause
// The transport of a text that is hidden or sent by address.
#include "endpoint/client.h"
#include "endpoint/messages/route.h"
#include "endpoint/messages/threaded.h"
#include "endpoint/transfer.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

enum { BOTH = BR_HIDDEN | BR_BY_ADDRESS };

static const struct endpoint_contact from = {.relay_count = 1};
static const struct endpoint_contact to = {
	.relay_count = 2, .relays = {{.has_key = true}, {.has_key = true}}};

static void a_thread_and_the_size_decide(void **state)
{
	static const struct {
		unsigned flags, size;
		bool has_thread, hybrid_only;
		enum route_transport transport;
		bool datagram;
	} rows[] = {
		{BR_HIDDEN, 1, false, false, ROUTE_CIRCUIT, false},
		{BR_HIDDEN, 492, true, true, ROUTE_BOX, false},
		{BR_HIDDEN, 493, true, true, ROUTE_CIRCUIT, false},
		{BR_BY_ADDRESS, ENDPOINT_TEXT_FAR_MAX, false, false, ROUTE_RELAY, true},
		{BR_BY_ADDRESS, 1045, false, false, ROUTE_RELAY, true},
		{BR_BY_ADDRESS, 1, false, true, ROUTE_RELAY, false},
		{BR_BY_ADDRESS, 987, true, true, ROUTE_RELAY, true},
		{BR_BY_ADDRESS, 988, true, true, ROUTE_RELAY, false},
		{BOTH, 1, true, true, ROUTE_BOX, false},
		{BOTH, 550, true, true, ROUTE_CIRCUIT, false},
		{BOTH, 551, false, false, ROUTE_CIRCUIT, false},
		{BOTH, 802, true, true, ROUTE_CIRCUIT, true},
		{BOTH, 803, true, true, ROUTE_CIRCUIT, false},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		const struct route_message message = {.from = &from,
			.to = &to,
			.flags = rows[i].flags,
			.size = rows[i].size,
			.is_text = true,
			.has_thread = rows[i].has_thread,
			.hybrid_only = rows[i].hybrid_only};
		struct route route = route_first(&message);
		// A session carries these through a trunk. The row holds at the contact's relay.
		if (route.transport == ROUTE_RELAY &&
			message.size + (message.has_thread ? THREADED_OVERHEAD : 0) >
				ENDPOINT_TEXT_FAR_MAX)
			for (; route.own != ROUTE_NO_RELAY;
				route = route_next(&message, route, ROUTE_UNUSABLE))
				assert_false(route.datagram);
		if (route.transport != rows[i].transport || route.datagram != rows[i].datagram)
			fail_msg("row %zu", i);
	}
}

static void a_session_at_each_relay_follows_an_unconfirmed_box(void **state)
{
	const struct route_message message = {
		.from = &from, .to = &to, .flags = BR_HIDDEN, .is_text = true, .has_thread = true};
	struct route route = route_next(&message, route_first(&message), ROUTE_SILENT);

	(void)state;
	for (unsigned its = 0; its < 2; its++) {
		assert_int_equal(route.transport, ROUTE_CIRCUIT);
		assert_int_equal(route.its, its);
		route = route_next(&message, route, ROUTE_ABSENT);
	}
	assert_int_equal(route.transport, ROUTE_LETTER);
	route = route_next(&message, route, ROUTE_UNUSABLE);
	assert_int_equal(route.transport, ROUTE_NONE);
	assert_true(route.boxed);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_thread_and_the_size_decide),
		cmocka_unit_test(a_session_at_each_relay_follows_an_unconfirmed_box),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
