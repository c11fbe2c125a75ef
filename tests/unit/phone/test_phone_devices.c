// SPDX-License-Identifier: BSD-3-Clause
// Two devices of one identity get a call at the same time, on a virtual clock: the caller ends up
// talking with exactly one of them, whichever answer and whichever acceptance comes first.
#include "endpoint/phone/forking.h"
#include "endpoint/phone/ringing.h"
#include "tests/unit/fixtures/phone_pair.h"
#include "tests/unit/fixtures/sized.h"

enum { SEEDS = 48 };

static struct town_user *sibling;
static uint64_t farther_ms[TOWN_USERS][TOWN_RELAYS];
static bool drops_first_answer;

// Gives each device its own distance from each relay, and lets the first answer get lost.
static bool vary(struct town *town, struct town_packet *packet)
{
	const struct town_relay *relay = town_relay_at(town, &packet->destination);

	for (unsigned i = 1; relay != NULL && i < TOWN_USERS; i++) {
		if (!net_address_equal(&packet->source.address, &town->users[i].outside))
			continue;
		packet->at +=
			farther_ms[i][relay - town->relays] + town_random(&town->random_state) % 8;
		if (drops_first_answer && packet->size > 1000)
			return drops_first_answer = false;
	}
	return true;
}

static void make_town(uint64_t seed, bool at_once)
{
	const unsigned relays = 1 + seed % 2;

	town_begin(&t, seed);
	alice = town_user_make(&t, 0, seed / 2 % 2 ? &cone : &symmetric, relays);
	bob = town_user_make(&t, 1, &cone, relays);
	t.users[2].is_sibling = true;
	sibling = town_user_make(&t, 2, &cone, relays);
	phone_listen(bob->phone, town_time(&t));
	phone_listen(sibling->phone, town_time(&t));
	town_run(&t, 2000);
	t.direct_cut = seed / 2 % 2 == 0;
	for (unsigned i = 0; i < TOWN_USERS * TOWN_RELAYS; i++)
		farther_ms[i % TOWN_USERS][i / TOWN_USERS] = town_random(&t.random_state) % 12;
	drops_first_answer = seed / 4 % 2;
	t.look = vary;
	bob->answers = sibling->answers = at_once;
}

static void call_both(uint64_t seed, bool at_once)
{
	make_town(seed, at_once);
	call(alice, bob);
	town_run(&t, 5000);
}

static bool has_call(const struct town_user *user)
{
	struct phone_call_info ignored;
	return phone_call_info(user->phone, user->call, &ignored) == 0;
}

static struct town_user *the_only_one(void)
{
	assert_true(has_call(alice));
	assert_int_equal(has_call(bob) + has_call(sibling), 1);
	return has_call(bob) ? bob : sibling;
}

static void assert_talks(struct town_user *device)
{
	assert_non_null(town_wait(&t, alice, 0, PHONE_ANSWERED, 1000));
	town_talk(alice);
	town_talk(device);
	town_run(&t, 6000);
	assert_ptr_equal(the_only_one(), device);
	assert_true(
		alice->heard_last_at + 100 > t.now_ms && device->heard_last_at + 100 > t.now_ms);
	assert_int_equal(info(alice).paths >> 2 != 0, !t.direct_cut);
	for (size_t i = 0; i < device->config.relay_count; i++)
		assert_true(info(alice).path[i].usable && info(device).path[i].usable);
}

static void one_rings_and_can_be_answered(void **state)
{
	for (uint64_t seed = 1; seed <= sized(8, SEEDS); seed++) {
		call_both(seed, false);
		struct town_user *device = the_only_one();
		assert_int_equal(phone_answer(device->phone, device->call, town_time(&t)), 0);
		assert_talks(device);
		end(state);
	}
}

static void one_of_two_that_answer_at_once_talks(void **state)
{
	for (uint64_t seed = 1; seed <= sized(8, SEEDS); seed++) {
		call_both(SEEDS + seed, true);
		assert_talks(the_only_one());
		end(state);
	}
}

// ---- forking ----

static bool has_devices(void *context)
{
	(void)context;
	return true;
}

static void call_devices(uint64_t seed, bool at_once, bool forks)
{
	make_town(seed, at_once);
	phone_allow_forking(bob->phone, has_devices);
	phone_allow_forking(sibling->phone, has_devices);
	phone_allow_forking(alice->phone, forks ? has_devices : NULL);
	call(alice, bob);
	if (forks) {
		struct phone_contact contact;
		town_contact(bob, &contact);
		assert_non_null(town_wait(&t, alice, 0, PHONE_ENDED, 300));
		alice->event_count = 0;
		assert_int_equal(
			phone_call_forked(alice->phone, &contact, &alice->call, town_time(&t)), 0);
	}
	town_run(&t, 5000);
}

static void assert_ends(struct town_user *user, enum phone_end why, unsigned ms)
{
	assert_non_null(town_wait(&t, user, 0, PHONE_ENDED, ms));
	assert_int_equal(town_find(user, 0, PHONE_ENDED)->event.ended.why, why);
}

static void both_ring_and_either_can_answer_late(void **state)
{
	for (uint64_t seed = 1; seed <= sized(8, SEEDS / 2); seed++) {
		call_devices(seed, false, true);
		town_run(&t, seed % 3 * 25000);
		assert_true(has_call(bob) && has_call(sibling));
		struct town_user *device = seed % 5 < 2 ? bob : sibling;
		assert_int_equal(phone_answer(device->phone, device->call, town_time(&t)), 0);
		assert_ends(device == bob ? sibling : bob, PHONE_END_TAKEN, 1000);
		assert_talks(device);
		end(state);
	}
}

static void one_talks_if_both_answer_or_the_caller_cannot_fork(void **state)
{
	for (uint64_t seed = 1; seed <= sized(8, SEEDS); seed++) {
		call_devices(seed, true, seed % 3 != 0);
		assert_talks(the_only_one());
		end(state);
	}
}

static void each_end_of_a_forked_call_stops_both(void **state)
{
	static const enum phone_end ends[] = {
		PHONE_END_DECLINED, PHONE_END_BUSY, PHONE_END_NO_ANSWER, PHONE_END_CANCELLED};

	for (uint64_t seed = 0; seed < 8; seed++) {
		const enum phone_end why = ends[seed / 2];
		call_devices(seed + 1, false, true);
		if (why == PHONE_END_DECLINED || why == PHONE_END_BUSY)
			(why == PHONE_END_BUSY ? phone_busy : phone_hangup)(
				bob->phone, bob->call, town_time(&t));
		if (why == PHONE_END_CANCELLED)
			phone_hangup(alice->phone, alice->call, town_time(&t));
		else
			assert_ends(alice, why, why == PHONE_END_NO_ANSWER ? 60000 : 1000);
		assert_ends(sibling, PHONE_END_CANCELLED, 500);
		town_run(&t, 500);
		assert_false(has_call(bob) || has_call(sibling));
		end(state);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(one_rings_and_can_be_answered),
		cmocka_unit_test(one_of_two_that_answer_at_once_talks),
		cmocka_unit_test(both_ring_and_either_can_answer_late),
		cmocka_unit_test(one_talks_if_both_answer_or_the_caller_cannot_fork),
		cmocka_unit_test(each_end_of_a_forked_call_stops_both),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
