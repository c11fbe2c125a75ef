// SPDX-License-Identifier: BSD-3-Clause
// Calls between people who are registered at different relays, of which each reaches only his own:
// by the trunk between both, or directly. And when the caller goes to the callee's relay himself:
// if his own has no trunk there, or is dead. Virtual clock.
#include "endpoint/phone/forking.h"
#include "endpoint/phone/private.h"
#include "tests/unit/fixtures/phone_world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

static struct town t;
static struct town_user *alice, *bob;

static const struct nat_behaviour cone = {
	.mapping = NAT_ENDPOINT_INDEPENDENT,
	.filtering = NAT_ADDRESS_AND_PORT_DEPENDENT,
	.allocation = NAT_RANDOM,
	.translates = true,
};
static const struct nat_behaviour symmetric = {
	.mapping = NAT_ADDRESS_AND_PORT_DEPENDENT,
	.filtering = NAT_ADDRESS_AND_PORT_DEPENDENT,
	.allocation = NAT_RANDOM,
	.translates = true,
};

static struct relay *relay(unsigned number)
{
	return &t.relays[number].relay;
}

// Alice is registered at the first relay, bob at the second.
static void begin(uint64_t seed, const struct nat_behaviour *nat)
{
	town_begin(&t, seed);
	t.cards_have_keys = true;
	relay(0)->trunk = relay(1);
	relay(1)->trunk = relay(0);
	t.users[1].first_relay = 1;
	alice = town_user_make(&t, 0, nat, 1);
	bob = town_user_make(&t, 1, nat, 1);
	bob->answers = true;
	phone_listen(bob->phone, town_time(&t));
	phone_listen(alice->phone, town_time(&t));
	town_run(&t, 2000);
}

static int end(void **state)
{
	(void)state;
	town_end(&t);
	return 0;
}

static void call(struct town_user *from)
{
	struct phone_contact contact;
	town_contact(bob, &contact);
	assert_int_equal(phone_call(from->phone, &contact, &from->call, town_time(&t)), 0);
}

// Messages between a user and the other one's relay. That relay is asked for proofs of address all
// the same, by STUN.
static unsigned strays;

static bool own_relays_only(struct town *town, struct town_packet *packet)
{
	for (unsigned i = 0; i < 2; i++) {
		const struct net_address *there = &town->relays[1 - i].address.address;
		const struct net_address *user = &town->users[i].outside;
		if ((net_address_equal(&packet->source.address, user) &&
			    net_address_equal(&packet->destination.address, there)) ||
			(net_address_equal(&packet->source.address, there) &&
				net_address_equal(&packet->destination.address, user))) {
			strays += packet->data[0] > 3;
			return false;
		}
	}
	return true;
}

static struct phone_call_info info(struct town_user *u)
{
	struct phone_call_info out;
	assert_int_equal(phone_call_info(u->phone, u->call, &out), 0);
	return out;
}

static void talk_for(uint64_t ms)
{
	town_talk(alice);
	town_talk(bob);
	town_run(&t, ms);
	alice->talks = bob->talks = false;
	town_run(&t, 300);
}

static void by_the_trunk(void **state)
{
	(void)state;
	begin(1, &symmetric);
	strays = 0;
	t.look = own_relays_only;
	uint64_t start = t.now_ms;
	call(alice);
	assert_non_null(town_wait(&t, alice, 0, PHONE_ANSWERED, 1000));
	// Both are registered: OPEN and INVITE, ACCEPT and OPENED, the answer by the leg.
	assert_true(t.now_ms - start <= 200);
	talk_for(5000);
	assert_int_equal(strays, 0);
	assert_int_equal(town_lost(alice, bob, 0), 0);
	assert_int_equal(town_lost(bob, alice, 0), 0);
	assert_true(info(alice).relay_ms != 0 && info(bob).relay_ms != 0);
	assert_int_equal(info(alice).direct_ms, 0);
	assert_int_equal(relay(0)->open_ats, 1);
	assert_int_equal(phone_hangup(alice->phone, alice->call, town_time(&t)), 0);
	assert_non_null(town_wait(&t, bob, 0, PHONE_ENDED, 1000));
}

static void directly(void **state)
{
	(void)state;
	begin(2, &cone);
	strays = 0;
	t.look = own_relays_only;
	call(alice);
	assert_non_null(town_wait(&t, alice, 0, PHONE_ANSWERED, 1000));
	uint64_t answered = t.now_ms;
	talk_for(3000);
	assert_int_equal(strays, 0);
	assert_true(info(alice).direct_ms != 0 && info(bob).direct_ms != 0);
	assert_true(info(alice).direct_ms - answered <= 190);
	assert_int_equal(info(alice).relay_ms, 0);
	assert_int_equal(town_lost(alice, bob, 0), 0);
	assert_int_equal(town_lost(bob, alice, 0), 0);
	// The direct path is cut: the trunk carries the call, and back.
	t.direct_cut = true;
	talk_for(3000);
	assert_true(info(alice).relay_ms != 0);
	assert_true(town_lost(alice, bob, 0) <= 15);
	assert_int_equal(strays, 0);
}

// `relaycall call` has no relays of its own in its configuration, only a witness.
static void of_a_phone_that_only_calls(void **state)
{
	(void)state;
	begin(3, &symmetric);
	phone_free(alice->phone);
	memset(&alice->config, 0, sizeof(alice->config));
	alice->up[0] = false;
	alice->config.witness = town_relay_of(&t, 0);
	alice = town_user_make(&t, 0, NULL, 0);
	strays = 0;
	t.look = own_relays_only;
	call(alice);
	assert_non_null(town_wait(&t, alice, 0, PHONE_ANSWERED, 1000));
	assert_int_equal(strays, 0);
	phone_hangup(alice->phone, alice->call, town_time(&t));
	town_run(&t, 4000);
	// Its lease is given back. Those of the phone before it have not run out yet.
	assert_null(phone_core(alice->phone, 0));
}

static void lossy_ways(void **state)
{
	(void)state;
	for (uint64_t seed = 0; seed < 20; seed++) {
		begin(100 + seed, &symmetric);
		t.look = own_relays_only;
		t.loss = 15;
		call(alice);
		assert_non_null(town_wait(&t, alice, 0, PHONE_ANSWERED, 15000));
		town_end(&t);
	}
	begin(1, &cone);
}

// ---- the caller goes to the callee's relay himself ----

static void assert_talks_within(uint64_t ms)
{
	assert_non_null(town_wait(&t, alice, 0, PHONE_ANSWERED, ms));
	talk_for(2000);
	assert_int_equal(town_lost(alice, bob, 0), 0);
	assert_int_equal(town_lost(bob, alice, 0), 0);
}

static void assert_goes_himself(uint64_t ms)
{
	call(alice);
	assert_talks_within(ms);
}

static void without_a_trunk(void **state)
{
	(void)state;
	begin(4, &symmetric);
	relay(0)->trunk = NULL;
	// 50 ms for the refusal, 100 to be registered, 200 for the call.
	assert_goes_himself(400);
	assert_int_equal(relay(0)->open_ats, 1);
}

static void if_the_trunk_is_down(void **state)
{
	(void)state;
	begin(5, &symmetric);
	relay(0)->trunk_down = true;
	assert_goes_himself(400);
}

static void if_the_own_relay_is_dead(void **state)
{
	(void)state;
	begin(7, &symmetric);
	t.relays[0].dead = true;
	assert_goes_himself(1500 + 400);
}

static void a_callee_at_the_own_relay_costs_nothing(void **state)
{
	(void)state;
	begin(9, &symmetric);
	relay(0)->trunk = NULL;
	struct town_user *carol = town_user_make(&t, 2, &symmetric, 1);
	carol->answers = true;
	phone_listen(carol->phone, town_time(&t));
	town_run(&t, 2000);
	struct phone_contact contact;
	town_contact(carol, &contact);
	assert_int_equal(phone_call(alice->phone, &contact, &alice->call, town_time(&t)), 0);
	assert_non_null(town_wait(&t, alice, 0, PHONE_ANSWERED, 210));
}

// In the middle of a call.
static void a_trunk_that_breaks_is_replaced(void **state)
{
	(void)state;
	begin(10, &symmetric);
	call(alice);
	assert_non_null(town_wait(&t, alice, 0, PHONE_ANSWERED, 1000));
	town_talk(alice);
	town_talk(bob);
	town_run(&t, 2000);
	// Both relays end the pairs of a trunk that is silent.
	relay(0)->trunk_down = relay(1)->trunk_down = true;
	for (unsigned i = 0; i < 2; i++)
		for (unsigned p = 0; p < RELAY_PAIRS; p++)
			if (relay(i)->pairs[p].live) {
				relay_closed(relay(i), &relay(i)->pairs[p], i,
					NATIVE_CLOSED_PEER_SILENT);
				relay(i)->pairs[p].live = false;
			}
	uint32_t from = alice->next_frame;
	town_run(&t, 3000);
	alice->talks = bob->talks = false;
	town_run(&t, 300);
	// It asks again after half a second, is refused, and goes there.
	assert_true(town_lost(alice, bob, from) <= 1000 / 20);
	assert_int_equal(info(alice).state, PHONE_TALKING);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, end)
	const struct CMUnitTest tests[] = {
		TEST(by_the_trunk),
		TEST(directly),
		TEST(of_a_phone_that_only_calls),
		TEST(lossy_ways),
		TEST(without_a_trunk),
		TEST(if_the_trunk_is_down),
		TEST(if_the_own_relay_is_dead),
		TEST(a_callee_at_the_own_relay_costs_nothing),
		TEST(a_trunk_that_breaks_is_replaced),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
