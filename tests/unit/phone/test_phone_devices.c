// SPDX-License-Identifier: BSD-3-Clause
// Two devices of one identity get a call at the same time, on a virtual clock: the caller ends up
// talking with exactly one of them, whichever answer and whichever acceptance comes first.
#include "tests/unit/fixtures/phone_pair.h"

enum { SEEDS = 48 };

static struct town_user *twin;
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

static void call_both(uint64_t seed, bool at_once)
{
	const unsigned relays = 1 + seed % 2;

	town_begin(&t, seed);
	alice = town_user_make(&t, 0, seed / 2 % 2 ? &cone : &symmetric, relays);
	bob = town_user_make(&t, 1, &cone, relays);
	t.users[2].twin = true;
	twin = town_user_make(&t, 2, &cone, relays);
	phone_listen(bob->phone, town_time(&t));
	phone_listen(twin->phone, town_time(&t));
	town_run(&t, 2000);
	t.direct_cut = seed / 2 % 2 == 0;
	for (unsigned i = 0; i < TOWN_USERS * TOWN_RELAYS; i++)
		farther_ms[i % TOWN_USERS][i / TOWN_USERS] = town_random(&t.random_state) % 12;
	drops_first_answer = seed / 4 % 2;
	t.look = vary;
	bob->answers = twin->answers = at_once;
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
	assert_null(town_find(alice, 0, PHONE_ENDED));
	assert_int_equal(has_call(bob) + has_call(twin), 1);
	return has_call(bob) ? bob : twin;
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
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		call_both(seed, false);
		struct town_user *device = the_only_one();
		assert_int_equal(phone_answer(device->phone, device->call, town_time(&t)), 0);
		assert_talks(device);
		end(state);
	}
}

static void one_of_two_that_answer_at_once_talks(void **state)
{
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		call_both(SEEDS + seed, true);
		assert_talks(the_only_one());
		end(state);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(one_rings_and_can_be_answered),
		cmocka_unit_test(one_of_two_that_answer_at_once_talks),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
