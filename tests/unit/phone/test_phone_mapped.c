// SPDX-License-Identifier: BSD-3-Clause
// Phones whose routers let peers in at a port: a direct way where the NATs alone have none, first
// offers that wait for it, and ports that come and go during a call. Virtual clock.
#include "tests/unit/fixtures/phone_world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

enum { MAPPED = 7777 };

static struct town t;
static struct town_user *alice, *bob;

static const struct nat_behaviour symmetric = {
	.mapping = NAT_ADDRESS_AND_PORT_DEPENDENT,
	.filtering = NAT_ADDRESS_AND_PORT_DEPENDENT,
	.allocation = NAT_RANDOM,
	.translates = true,
};

static int begin(void **state)
{
	(void)state;
	town_begin(&t, 5);
	alice = town_user_make(&t, 0, &symmetric, 1);
	bob = town_user_make(&t, 1, &symmetric, 1);
	bob->answers = true;
	phone_listen(bob->phone, town_time(&t));
	phone_listen(alice->phone, town_time(&t));
	town_run(&t, 2000);
	return 0;
}

static int end(void **state)
{
	(void)state;
	town_end(&t);
	return 0;
}

// port: 0, not any more.
static void map(struct town_user *u, uint16_t port)
{
	const struct net_endpoint at = {.address = u->outside, .port = port};
	const struct endpoint_transport external = town_transport(&at);

	u->mapped = port;
	phone_mapped(u->phone, 0, port != 0 ? &external : NULL, town_time(&t));
}

static void call(void)
{
	struct phone_contact contact;

	town_contact(bob, &contact);
	assert_int_equal(phone_call(alice->phone, &contact, &alice->call, town_time(&t)), 0);
}

static void talk(void)
{
	call();
	assert_non_null(town_wait(&t, alice, 0, PHONE_ANSWERED, 5000));
	town_talk(alice);
	town_talk(bob);
}

static struct phone_call_info info(struct town_user *u)
{
	struct phone_call_info out;

	assert_int_equal(phone_call_info(u->phone, u->call, &out), 0);
	return out;
}

static void assert_direct(struct town_user *mapped, struct town_user *other)
{
	const struct phone_call_info infos[] = {info(mapped), info(other)};
	bool at_the_port = false;

	for (unsigned i = 2; i < PHONE_PATHS; i++)
		at_the_port = at_the_port || ((infos[1].paths >> i & 1) != 0 &&
						     infos[1].path[i].remote.port == MAPPED);
	assert_true(at_the_port);
	for (unsigned i = 0; i < 2; i++) {
		assert_int_equal(infos[i].steps[PHONE_STEP_MAPPED].state, PHONE_STEP_WON);
		assert_int_equal(infos[i].relay_ms, 0); // in time
	}
}

static void two_symmetric_nats_with_one_mapping(void **state)
{
	(void)state;
	map(alice, MAPPED);
	talk();
	town_run(&t, 2000);
	assert_direct(alice, bob);
}

static void the_callees_mapping_will_do(void **state)
{
	(void)state;
	map(bob, MAPPED);
	talk();
	town_run(&t, 2000);
	assert_direct(bob, alice);
}

static void a_mapping_in_the_middle_of_a_call(void **state)
{
	(void)state;
	talk();
	town_run(&t, 2000);
	assert_int_equal(info(alice).direct_ms, 0);
	map(alice, MAPPED);
	town_run(&t, 1000);
	assert_true(info(alice).direct_ms != 0 && info(bob).direct_ms != 0);
	alice->talks = bob->talks = false;
	town_run(&t, 200);
	assert_int_equal(town_lost(alice, bob, 0), 0);
	assert_int_equal(town_lost(bob, alice, 0), 0);
}

// Gone before the call: nobody is told of it.
static void a_mapping_that_is_taken_back(void **state)
{
	(void)state;
	map(alice, MAPPED);
	map(alice, 0);
	talk();
	town_run(&t, 3000);
	assert_int_equal(info(alice).direct_ms, 0);
	assert_int_equal(info(bob).direct_ms, 0);
}

static uint64_t rings_after(void)
{
	uint64_t start = t.now_ms;

	call();
	struct town_event *event = town_wait(&t, bob, 0, PHONE_INCOMING, 5000);
	assert_non_null(event);
	return event->at - start;
}

static void a_first_offer_waits_for_a_mapping_that_may_come(void **state)
{
	(void)state;
	alice->expects_mapping = true;
	uint64_t rings = rings_after();
	assert_in_range(rings, PHONE_MAPPING_MS + 50, PHONE_MAPPING_MS + 110);
}

static void nobody_waits_for_none(void **state)
{
	(void)state;
	assert_in_range(rings_after(), 50, 110);
}

static void the_wait_ends_with_the_routers_word(void **state)
{
	for (int granted = 0; granted < 2; granted++) {
		if (granted == 1) {
			end(state);
			begin(state);
		}
		alice->expects_mapping = true;
		uint64_t start = t.now_ms;
		call();
		town_run(&t, 40);
		alice->expects_mapping = false;
		map(alice, granted ? MAPPED : 0);
		struct town_event *event = town_wait(&t, bob, 0, PHONE_INCOMING, 5000);
		assert_non_null(event);
		assert_in_range(event->at - start, 40 + 50, 40 + 110);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(two_symmetric_nats_with_one_mapping, begin, end),
		cmocka_unit_test_setup_teardown(the_callees_mapping_will_do, begin, end),
		cmocka_unit_test_setup_teardown(a_mapping_in_the_middle_of_a_call, begin, end),
		cmocka_unit_test_setup_teardown(a_mapping_that_is_taken_back, begin, end),
		cmocka_unit_test_setup_teardown(
			a_first_offer_waits_for_a_mapping_that_may_come, begin, end),
		cmocka_unit_test_setup_teardown(nobody_waits_for_none, begin, end),
		cmocka_unit_test_setup_teardown(the_wait_ends_with_the_routers_word, begin, end),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
