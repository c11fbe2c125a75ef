// SPDX-License-Identifier: BSD-3-Clause
// Where a phone with a gate sends. Alice is at the first relay and calls Bob, who is at the second.
#include "endpoint/phone/phone_gate.h"
#include "endpoint/phone/phone_quality.h"
#include "tests/unit/fixtures/phone_world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

enum { ALICE, BOB, PATIENCE_MS = 5000 };

static struct town t;
static struct town_user *alice, *bob;
static struct phone_contact card; // Bob's
static struct phone_gate gate;
static struct {
	unsigned to_its_relay[2], to_contact[2], notices, failures;
	bool forbids_direct;
	uint64_t stalls_until_ms;
} seen;

static bool count(struct town *town, struct town_packet *packet)
{
	const struct net_address *to = &packet->destination.address;

	for (unsigned i = ALICE; i <= BOB; i++) {
		if (!net_address_equal(&packet->source.address, &town->users[i].outside))
			continue;
		seen.to_its_relay[i] += net_address_equal(to, &town->relays[1 - i].address.address);
		seen.to_contact[i] += net_address_equal(to, &town->users[1 - i].outside);
	}
	return true;
}

static bool allows_direct(void *context, const uint8_t *identity_key)
{
	(void)context, (void)identity_key;
	return !seen.forbids_direct;
}

static void not_passed(
	void *context, const struct phone_relay *own, const struct endpoint_event *why)
{
	(void)context, (void)own, (void)why;
	seen.failures++;
}

static void exposes(void *context, const struct endpoint_transport *relay, bool for_proof)
{
	(void)context, (void)relay, (void)for_proof;
	seen.notices++;
}

// Only a search with proofs of address joins the two NATs.
static int begin(void **state)
{
	struct nat_behaviour nat = {.mapping = NAT_ENDPOINT_INDEPENDENT,
		.filtering = NAT_ADDRESS_AND_PORT_DEPENDENT,
		.allocation = NAT_RANDOM,
		.translates = true};

	(void)state;
	memset(&seen, 0, sizeof(seen));
	gate = (struct phone_gate){.allows_direct = allows_direct,
		.not_passed = not_passed,
		.exposes = exposes,
		.patience_ms = PATIENCE_MS};
	town_begin(&t, 1);
	t.cards_have_keys = true;
	t.look = count;
	t.relays[0].relay.trunk = &t.relays[1].relay;
	t.relays[1].relay.trunk = &t.relays[0].relay;
	t.users[ALICE].config.witness = town_relay_of(&t, 0);
	t.users[BOB].first_relay = 1;
	alice = town_user_make(&t, ALICE, &nat, 0);
	nat.mapping = NAT_ADDRESS_AND_PORT_DEPENDENT;
	bob = town_user_make(&t, BOB, &nat, 1);
	bob->answers = true;
	phone_listen(bob->phone, town_time(&t));
	town_run(&t, 2000);
	town_contact(bob, &card);
	return 0;
}

static int end(void **state)
{
	(void)state;
	town_end(&t);
	return 0;
}

static void call(void)
{
	phone_set_gate(alice->phone, &gate);
	phone_set_gate(bob->phone, &gate);
	assert_int_equal(phone_call(alice->phone, &card, &alice->call, town_time(&t)), 0);
}

// Returns true if the call has found a direct path.
static bool talk(void)
{
	struct phone_call_info info;

	assert_non_null(town_wait(&t, alice, 0, PHONE_ANSWERED, PATIENCE_MS + 1000));
	town_talk(alice);
	town_talk(bob);
	town_run(&t, 10000);
	assert_true(alice->heard_last_at + 100 > t.now_ms && bob->heard_last_at + 100 > t.now_ms);
	assert_int_equal(phone_call_info(alice->phone, alice->call, &info), 0);
	return info.direct_ms != 0;
}

static void assert_each_relay_sees_one_end(void)
{
	assert_int_equal(seen.to_its_relay[ALICE], 0);
	assert_int_equal(seen.to_its_relay[BOB], 0);
	assert_int_equal(seen.notices, 0);
}

static void a_call_by_the_trunk_proves_no_address(void **state)
{
	(void)state;
	call();
	assert_false(talk());
	assert_each_relay_sees_one_end();
}

static void a_phone_without_a_gate_proves_none_either(void **state)
{
	(void)state;
	assert_int_equal(phone_call(alice->phone, &card, &alice->call, town_time(&t)), 0);
	talk();
	assert_each_relay_sees_one_end();
}

static void allow_proofs(void)
{
	assert_int_equal(phone_set(alice->phone, PHONE_SETTING_PROVE_ADDRESS, 1), 0);
	assert_int_equal(phone_set(bob->phone, PHONE_SETTING_PROVE_ADDRESS, 1), 0);
}

static void phones_without_a_gate_may_choose_to(void **state)
{
	(void)state;
	allow_proofs();
	assert_int_equal(phone_call(alice->phone, &card, &alice->call, town_time(&t)), 0);
	assert_true(talk());
}

static void both_may_choose_to_prove_their_addresses(void **state)
{
	(void)state;
	allow_proofs();
	call();
	assert_true(talk());
	assert_int_equal(seen.notices, 2);
}

static void a_stranger_that_rings_gets_no_proof(void **state)
{
	(void)state;
	allow_proofs();
	bob->answers = false;
	call();
	town_run(&t, 10000);
	assert_non_null(town_find(bob, 0, PHONE_INCOMING));
	assert_int_equal(seen.to_its_relay[BOB] + seen.to_contact[BOB], 0);
}

static void a_forbidden_caller_learns_no_candidate(void **state)
{
	(void)state;
	seen.forbids_direct = true;
	allow_proofs();
	call();
	assert_false(talk());
	assert_int_equal(seen.to_contact[ALICE] + seen.to_contact[BOB], 0);
	assert_each_relay_sees_one_end();
}

static void without_a_trunk_both_are_told(void **state)
{
	(void)state;
	t.relays[0].relay.trunk = NULL;
	call();
	assert_true(talk());
	assert_int_equal(seen.failures, 1);
	assert_int_equal(seen.notices, 2);
}

static void a_relay_without_address_ends_the_call(void **state)
{
	(void)state;
	t.relays[0].relay.trunk = NULL;
	card.relays[0].address_count = 0;
	call();
	assert_non_null(town_wait(&t, alice, 0, PHONE_ENDED, 1000));
	assert_int_equal(seen.failures, 1);
	assert_false(phone_callee_was_absent(alice->phone));
	assert_each_relay_sees_one_end();
}

// That is how long a network without UDP takes.
static void a_slow_own_relay_is_awaited(void **state)
{
	(void)state;
	t.relays[0].dead = true;
	call();
	town_run(&t, 2500);
	t.relays[0].dead = false;
	talk();
	assert_each_relay_sees_one_end();
}

static void a_dead_own_relay_is_reported(void **state)
{
	(void)state;
	t.relays[0].dead = true;
	call();
	talk();
	assert_true(seen.failures > 0 && seen.notices > 0);
}

static void the_second_own_relay_stands_in(void **state)
{
	(void)state;
	phone_free(alice->phone);
	nat_destroy(alice->nat);
	*alice = (struct town_user){.config.witness = town_relay_of(&t, 0)};
	alice->config.witness.addresses[0].address[3] = 99;
	gate.second_witness = town_relay_of(&t, 0);
	town_user_make(&t, ALICE, NULL, 0);
	call();
	talk();
	assert_each_relay_sees_one_end();
}

static void a_second_relay_without_trunk_is_left_alone(void **state)
{
	(void)state;
	card.relays[card.relay_count++] = card.relays[0];
	card.relays[0].key[0] ^= 1;
	call();
	talk();
	assert_int_equal(seen.failures, 1);
	assert_each_relay_sees_one_end();
}

static void it_is_asked_if_the_callee_is_not_at_the_first(void **state)
{
	(void)state;
	t.relays[0].relay.trunk = NULL;
	card.relays[card.relay_count++] = town_relay_of(&t, 0);
	call();
	assert_non_null(town_wait(&t, alice, 0, PHONE_ANSWERED, 1500));
	assert_true(seen.notices > 0);
}

static void a_recent_callee_cannot_lure_by_silence(void **state)
{
	(void)state;
	gate.callee_is_recent = true;
	call();
	phone_free(bob->phone);
	bob->phone = NULL;
	town_run(&t, 3 * PATIENCE_MS);
	assert_int_equal(seen.failures, 1);
	assert_each_relay_sees_one_end();
}

static void an_unknown_callee_cannot_either(void **state)
{
	(void)state;
	call();
	phone_free(bob->phone);
	bob->phone = NULL;
	assert_non_null(town_wait(&t, alice, 0, PHONE_ENDED, 61000));
	assert_each_relay_sees_one_end();
}

static bool lose_offers(struct town *town, struct town_packet *packet)
{
	return count(town, packet) && packet->data[0] != NATIVE_FIRST_ADDRESS;
}

static void a_late_offer_stays_on_the_trunk(void **state)
{
	(void)state;
	t.look = lose_offers;
	call();
	town_run(&t, PATIENCE_MS + 1000);
	t.look = count;
	town_run(&t, 30000);
	talk();
	assert_null(town_find(bob, 0, PHONE_ENDED));
	assert_each_relay_sees_one_end();
}

// Loses all packets for three seconds from the first REACH on.
static bool stall(struct town *town, struct town_packet *packet)
{
	struct native_reach reach;

	if (seen.stalls_until_ms == 0 &&
		native_reach_parse(packet->data, packet->size, &reach) == 0)
		seen.stalls_until_ms = town->now_ms + 3000;
	return count(town, packet) && town->now_ms >= seen.stalls_until_ms;
}

static void a_stalled_link_exposes_nothing(void **state)
{
	(void)state;
	t.look = stall;
	call();
	town_run(&t, 3000);
	talk();
	assert_true(seen.stalls_until_ms != 0);
	assert_each_relay_sees_one_end();
}

static bool lose_opens_at(struct town *town, struct town_packet *packet)
{
	struct native_open_at open;

	return count(town, packet) && native_open_at_parse(packet->data, packet->size, &open) != 0;
}

static void a_trunk_that_carries_no_call_is_bypassed(void **state)
{
	(void)state;
	t.look = lose_opens_at;
	call();
	talk();
	assert_true(seen.to_its_relay[ALICE] > 0 && seen.notices > 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
	const struct CMUnitTest tests[] = {
		TEST(a_call_by_the_trunk_proves_no_address),
		TEST(a_phone_without_a_gate_proves_none_either),
		TEST(phones_without_a_gate_may_choose_to),
		TEST(both_may_choose_to_prove_their_addresses),
		TEST(a_stranger_that_rings_gets_no_proof),
		TEST(a_forbidden_caller_learns_no_candidate),
		TEST(without_a_trunk_both_are_told),
		TEST(a_relay_without_address_ends_the_call),
		TEST(a_slow_own_relay_is_awaited),
		TEST(a_dead_own_relay_is_reported),
		TEST(the_second_own_relay_stands_in),
		TEST(a_second_relay_without_trunk_is_left_alone),
		TEST(it_is_asked_if_the_callee_is_not_at_the_first),
		TEST(a_recent_callee_cannot_lure_by_silence),
		TEST(an_unknown_callee_cannot_either),
		TEST(a_late_offer_stays_on_the_trunk),
		TEST(a_stalled_link_exposes_nothing),
		TEST(a_trunk_that_carries_no_call_is_bypassed),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
