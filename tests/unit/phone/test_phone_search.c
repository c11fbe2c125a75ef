// SPDX-License-Identifier: BSD-3-Clause
// Calls between phones behind hard NATs: which ways are tried in which order, what is told of them,
// who does not want that, and what a phone remembers of its network.
#include "endpoint/phone/private.h"
#include "tests/unit/fixtures/phone_world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static struct town t;
static struct town_user *alice, *bob;

static const struct nat_behaviour cone = {
	.filtering = NAT_ADDRESS_AND_PORT_DEPENDENT,
	.translates = true,
};
static const struct nat_behaviour sequential = {
	.mapping = NAT_ADDRESS_AND_PORT_DEPENDENT,
	.filtering = NAT_ADDRESS_AND_PORT_DEPENDENT,
	.allocation = NAT_SEQUENTIAL,
	.translates = true,
};
static const struct nat_behaviour any = {
	.mapping = NAT_ADDRESS_AND_PORT_DEPENDENT,
	.filtering = NAT_ADDRESS_AND_PORT_DEPENDENT,
	.allocation = NAT_RANDOM,
	.reuse = true,
	.translates = true,
};

static enum phone_trust known(void *context, const uint8_t identity_key[ENDPOINT_KEY_SIZE],
	const struct endpoint_peer *peer)
{
	(void)context, (void)identity_key, (void)peer;
	return PHONE_KNOWN;
}

static void begin(uint64_t seed)
{
	town_begin(&t, seed);
	t.users[0].config.trust = t.users[1].config.trust = known;
}

static void listen_both(const struct nat_behaviour *a, const struct nat_behaviour *b)
{
	alice = town_user_make(&t, 0, a, 1);
	bob = town_user_make(&t, 1, b, 1);
	phone_listen(alice->phone, town_time(&t));
	phone_listen(bob->phone, town_time(&t));
	town_run(&t, 2000);
}

static void call(void)
{
	struct phone_contact contact;
	bob->answers = true;
	town_contact(bob, &contact);
	assert_int_equal(phone_call(alice->phone, &contact, &alice->call, town_time(&t)), 0);
	assert_non_null(town_wait(&t, alice, 0, PHONE_ANSWERED, 5000));
	town_talk(alice);
	town_talk(bob);
}

static void hang_up(void)
{
	alice->talks = bob->talks = false;
	assert_int_equal(phone_hangup(alice->phone, alice->call, town_time(&t)), 0);
	town_run(&t, 3000);
}

static struct phone_call_info info(const struct town_user *u)
{
	struct phone_call_info out;
	assert_int_equal(phone_call_info(u->phone, u->call, &out), 0);
	return out;
}

static struct phone_step_info step(const struct town_user *u, enum phone_step which)
{
	return info(u).steps[which];
}

static unsigned sockets(const struct town_user *u)
{
	unsigned count = 0;
	for (unsigned i = 0; i < PHONE_BASES_MAX; i++)
		count += u->up[i];
	return count;
}

static int end(void **state)
{
	(void)state;
	town_end(&t);
	return 0;
}

static void rows_of_an_easy_call(void **state)
{
	(void)state;
	begin(1);
	listen_both(&cone, &cone);
	call();
	town_run(&t, 2000);
	for (unsigned i = 0; i < 2; i++) {
		struct town_user *u = &t.users[i];
		assert_int_equal(step(u, PHONE_STEP_REFLEXIVE).state, PHONE_STEP_WON);
		assert_int_equal(step(u, PHONE_STEP_HOST).state, PHONE_STEP_FAILED);
		assert_int_equal(step(u, PHONE_STEP_HOST).why, PHONE_WHY_OTHER_WAY);
		assert_int_equal(step(u, PHONE_STEP_IPV6).state, PHONE_STEP_SKIPPED);
		assert_int_equal(step(u, PHONE_STEP_IPV6).why, PHONE_WHY_NO_ADDRESS);
		assert_int_equal(step(u, PHONE_STEP_RELAY).state, PHONE_STEP_AHEAD);
		assert_int_equal(step(u, PHONE_STEP_BIRTHDAY).state, PHONE_STEP_AHEAD);
		assert_int_equal(sockets(u), 1);
		assert_non_null(town_find(u, 0, PHONE_STEP));
	}
}

// A sequence is found while it rings or soon after: the relay never has a frame of voice.
static void sequences_in_time(void **state)
{
	(void)state;
	begin(2);
	listen_both(&sequential, &sequential);
	call();
	town_run(&t, 2000);
	assert_int_equal(step(alice, PHONE_STEP_WALK).state, PHONE_STEP_WON);
	assert_int_equal(step(bob, PHONE_STEP_WALK).state, PHONE_STEP_WON);
	assert_int_equal(info(alice).relay_ms, 0);
	assert_int_equal(info(bob).relay_ms, 0);
	assert_in_range(sockets(alice), 1, 2);
}

// By the relay after 800 ms, directly as soon as the search has found a way, and nothing is lost.
static void random_ports_behind_the_relay(void **state)
{
	(void)state;
	begin(3);
	listen_both(&any, &cone);
	call();
	town_run(&t, 12000);
	const struct phone_call_info a = info(alice);
	assert_int_equal(a.relay_ms - a.answered_ms, 800);
	assert_true(a.direct_ms > a.relay_ms);
	assert_int_equal(step(alice, PHONE_STEP_BIRTHDAY).state, PHONE_STEP_WON);
	assert_int_equal(step(bob, PHONE_STEP_BIRTHDAY).state, PHONE_STEP_WON);
	assert_true(step(alice, PHONE_STEP_BIRTHDAY).probes >= 256);
	assert_int_equal(step(alice, PHONE_STEP_REFLEXIVE).why, PHONE_WHY_NO_ANSWER);
	assert_int_equal(a.paths & 3, 0);
	// All sockets but the one of the pair are closed, and that one with the call.
	assert_int_equal(sockets(alice), 2);
	assert_int_equal(sockets(bob), 1);
	alice->talks = bob->talks = false;
	town_run(&t, 500);
	assert_int_equal(town_lost(alice, bob, 0), 0);
	assert_int_equal(town_lost(bob, alice, 0), 0);
	hang_up();
	assert_int_equal(sockets(alice), 1);
}

static void nothing_for_random_ports_of_both(void **state)
{
	(void)state;
	begin(4);
	listen_both(&any, &any);
	call();
	uint64_t before = t.direct_packets;
	town_run(&t, 10000);
	assert_int_equal(step(alice, PHONE_STEP_BIRTHDAY).why, PHONE_WHY_HOPELESS);
	assert_int_equal(step(bob, PHONE_STEP_BIRTHDAY).why, PHONE_WHY_HOPELESS);
	assert_int_equal(info(alice).paths, 1);
	assert_true(t.direct_packets - before < 100); // the usual checks
}

// A phone that pays for each packet, or has it switched off, neither sends hundreds of probes nor
// gets them.
static void who_does_not_want_it(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 4; i++) {
		begin(5 + i);
		struct town_user *u = &t.users[i & 1];
		if (i < 2)
			u->config.search = PHONE_SEARCH_LITTLE;
		listen_both(&any, &cone);
		if (i >= 2) {
			u->host.kind = PHONE_HOST_METERED;
			phone_hosts(u->phone, &u->host, 1, town_time(&t));
			town_run(&t, 2000);
		}
		call();
		uint64_t before = t.direct_packets;
		town_run(&t, 10000);
		assert_int_equal(step(alice, PHONE_STEP_BIRTHDAY).state, PHONE_STEP_SKIPPED);
		assert_int_equal(step(alice, PHONE_STEP_BIRTHDAY).why, PHONE_WHY_UNWANTED);
		assert_int_equal(step(bob, PHONE_STEP_BIRTHDAY).why, PHONE_WHY_UNWANTED);
		assert_true(t.direct_packets - before < 150);
		assert_int_equal(info(alice).paths, 1);
		if (i < 3)
			town_end(&t);
	}
}

static void switched_off(void **state)
{
	(void)state;
	begin(9);
	t.users[1].config.search = PHONE_SEARCH_OFF;
	listen_both(&sequential, &sequential);
	call();
	uint64_t before = t.direct_packets;
	town_run(&t, 10000);
	assert_int_equal(step(alice, PHONE_STEP_WALK).state, PHONE_STEP_AHEAD);
	assert_int_equal(step(bob, PHONE_STEP_WALK).state, PHONE_STEP_AHEAD);
	assert_true(t.direct_packets - before < 100);
	assert_int_equal(info(alice).paths, 1);
}

// What was for nothing is remembered for the network, until a search finds something there.
static void failures_are_remembered(void **state)
{
	(void)state;
	begin(10);
	listen_both(&any, &cone);
	t.direct_cut = true;
	call();
	town_run(&t, 20000);
	assert_true(step(alice, PHONE_STEP_BIRTHDAY).tries >= 2);
	assert_int_not_equal(step(alice, PHONE_STEP_BIRTHDAY).state, PHONE_STEP_WON);
	hang_up();
	assert_in_range(uplink_failures(alice->phone), 1, 5);
	t.direct_cut = false;
	alice->event_count = bob->event_count = 0;
	call();
	town_run(&t, 20000);
	assert_int_equal(step(alice, PHONE_STEP_BIRTHDAY).state, PHONE_STEP_WON);
	assert_int_equal(uplink_failures(alice->phone), 0);
}

// The way opens with another network: what was hopeless is not any more.
static void another_network(void **state)
{
	(void)state;
	begin(11);
	listen_both(&any, &any);
	call();
	town_run(&t, 3000);
	assert_int_equal(step(alice, PHONE_STEP_BIRTHDAY).why, PHONE_WHY_HOPELESS);
	struct nat_behaviour easy = cone;
	easy.outside = alice->outside = town_v4(198, 51, 100, 77);
	alice->inside = town_v4(10, 0, 77, 2);
	nat_destroy(alice->nat);
	alice->nat = nat_create(&easy, 5);
	const struct net_endpoint at = {.address = alice->inside};
	alice->host = (struct phone_host){.transport = town_transport(&at), .interface = 2};
	phone_hosts(alice->phone, &alice->host, 1, town_time(&t));
	town_run(&t, 15000);
	assert_int_equal(step(alice, PHONE_STEP_BIRTHDAY).state, PHONE_STEP_WON);
	assert_int_equal(info(alice).paths & 3, 0);
	assert_int_equal(info(bob).paths & 3, 0);
}

static bool both_direct(void)
{
	const unsigned a = info(alice).paths, b = info(bob).paths;
	return a >> 2 != 0 && b >> 2 != 0 && ((a | b) & 3) == 0;
}

static uint64_t until_direct(uint64_t ms)
{
	const uint64_t from = t.now_ms;
	while (!both_direct() && t.now_ms < from + ms)
		town_run(&t, 10);
	return t.now_ms - from;
}

// A NAT forgets the pair that a search has found. The next search does not wait until the consent
// of that pair ends, which takes half a minute. After the second time in that half minute, the new
// path has to arrive for 4 s instead of 1 s before it carries voice.
static void a_found_pair_is_forgotten(void **state)
{
	(void)state;
	for (unsigned who = 0; who < 2; who++) {
		begin(12 + who);
		listen_both(&any, &cone);
		call();
		assert_true(until_direct(12000) < 12000);
		for (unsigned i = 0; i < 2; i++) {
			town_run(&t, 3000);
			assert_true(both_direct());
			nat_rebind(t.users[who].nat);
			town_run(&t, 1000);
			assert_false(both_direct());
			assert_true(until_direct(10000) < (i == 0 ? 4000 : 8000));
		}
		// The sockets of the old pairs are closed with these.
		town_run(&t, 40000);
		assert_true(both_direct());
		assert_int_equal(sockets(alice), 2);
		assert_int_equal(sockets(bob), 1);
		assert_null(town_find(alice, 0, PHONE_ENDED));
		if (who == 0)
			town_end(&t);
	}
}

// The direct path is away for some seconds. Its pair is kept and used again, also if the search has
// found another one by then.
static void a_found_pair_comes_back(void **state)
{
	(void)state;
	begin(14);
	listen_both(&any, &cone);
	call();
	assert_true(until_direct(12000) < 12000);
	town_run(&t, 2000);
	const struct phone_call_info before = info(alice);
	t.direct_cut = true;
	town_run(&t, 3000);
	assert_int_equal(info(alice).paths, 1);
	t.direct_cut = false;
	assert_true(until_direct(10000) < 4000);
	town_run(&t, 40000);
	assert_true(both_direct());
	assert_int_equal(info(alice).paths, before.paths);
	const unsigned path = before.paths == 4 ? 2 : 3;
	assert_int_equal(info(alice).path[path].local.port, before.path[path].local.port);
	assert_in_range(sockets(alice), 2, 3);
	assert_in_range(sockets(bob), 1, 2);
}

#define TEST(name) cmocka_unit_test_teardown(name, end)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(rows_of_an_easy_call),
		TEST(sequences_in_time),
		TEST(random_ports_behind_the_relay),
		TEST(nothing_for_random_ports_of_both),
		TEST(who_does_not_want_it),
		TEST(switched_off),
		TEST(failures_are_remembered),
		TEST(another_network),
		TEST(a_found_pair_is_forgotten),
		TEST(a_found_pair_comes_back),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
