// SPDX-License-Identifier: BSD-3-Clause
// What becomes of a call: what is lost and comes again, paths that are cut, relays that die, keys
// that are replaced. Virtual clock, NATs of tests/lab, relays of endpoint_relay.h.
#include "tests/unit/fixtures/phone_pair.h"

static void in_bad_weather(void **state)
{
	(void)state;
	for (uint64_t seed = 20; seed < 40; seed++) {
		begin(seed, &cone, &cone, 1);
		t.loss = 20;
		bob->answers = true;
		call(alice, bob);
		assert_non_null(town_wait(&t, alice, 0, PHONE_ANSWERED, 15000));
		town_talk(alice);
		town_talk(bob);
		town_run(&t, 5000);
		assert_null(town_find(alice, 0, PHONE_ENDED));
		assert_true(info(alice).direct_ms != 0);
		assert_true(alice->heard_last_at + 500 > t.now_ms);
		assert_true(bob->heard_last_at + 500 > t.now_ms);
		town_end(&t);
		memset(&t, 0, sizeof(t));
	}
	begin(40, &cone, &cone, 1);
}

static void direct_path_is_cut(void **state)
{
	(void)state;
	begin(12, &cone, &cone, 1);
	talk();
	town_run(&t, 3000);
	alice->longest_gap = bob->longest_gap = 0;
	t.direct_cut = true;
	town_run(&t, 3000);
	assert_true(alice->longest_gap <= 300);
	assert_true(bob->longest_gap <= 300);
	assert_true(alice->heard_last_at + 100 > t.now_ms);
	assert_true(bob->heard_last_at + 100 > t.now_ms);
	// And comes back, in the background.
	t.direct_cut = false;
	alice->longest_gap = bob->longest_gap = 0;
	uint32_t first = alice->next_frame;
	town_run(&t, 60000);
	assert_true(info(alice).paths >> 2 != 0);
	assert_true(info(bob).paths >> 2 != 0);
	assert_true(alice->longest_gap <= 40 && bob->longest_gap <= 40);
	alice->talks = bob->talks = false;
	town_run(&t, 200);
	assert_int_equal(town_lost(alice, bob, first), 0);
}

static void the_nat_rebinds(void **state)
{
	(void)state;
	begin(13, &cone, &cone, 1);
	talk();
	town_run(&t, 3000);
	alice->longest_gap = bob->longest_gap = 0;
	nat_rebind(alice->nat);
	town_run(&t, 3000);
	assert_true(alice->longest_gap <= 300);
	assert_true(bob->longest_gap <= 300);
	assert_true(info(alice).paths >> 2 != 0);
	assert_true(info(bob).paths >> 2 != 0);
	// Both at once.
	nat_rebind(alice->nat);
	nat_rebind(bob->nat);
	town_run(&t, 10000);
	assert_true(alice->heard_last_at + 100 > t.now_ms);
	assert_true(bob->heard_last_at + 100 > t.now_ms);
	assert_null(town_find(alice, 0, PHONE_ENDED));
}

static void a_relay_dies(void **state)
{
	(void)state;
	begin(14, &symmetric, &symmetric, 2);
	talk();
	town_run(&t, 3000);
	assert_int_equal(info(alice).paths, 1);
	alice->longest_gap = bob->longest_gap = 0;
	t.relays[0].dead = true;
	town_run(&t, 5000);
	assert_true(alice->longest_gap <= 1000);
	assert_true(bob->longest_gap <= 1000);
	assert_int_equal(info(alice).paths, 2);
	assert_int_equal(info(bob).paths, 2);
}

// A relay that lost all it knew: the leg is opened again.
static void a_relay_starts_again(void **state)
{
	(void)state;
	begin(15, &symmetric, &symmetric, 1);
	talk();
	town_run(&t, 3000);
	relay_restart(&t.relays[0].relay);
	town_run(&t, 30000);
	assert_null(town_find(alice, 0, PHONE_ENDED));
	assert_true(alice->heard_last_at + 100 > t.now_ms);
	assert_true(bob->heard_last_at + 100 > t.now_ms);
}

static void a_relay_starts_again_while_it_rings(void **state)
{
	(void)state;
	begin(53, &symmetric, &symmetric, 1);
	call(alice, bob);
	assert_non_null(town_wait(&t, alice, 0, PHONE_RINGING, 1000));
	relay_restart(&t.relays[0].relay);
	town_run(&t, 40000);
	assert_null(town_find(alice, 0, PHONE_ENDED));
	assert_null(town_find(bob, 0, PHONE_ENDED));
	assert_int_equal(phone_answer(bob->phone, bob->call, town_time(&t)), 0);
	assert_non_null(town_wait(&t, alice, 0, PHONE_ANSWERED, 2000));
	town_talk(alice);
	town_talk(bob);
	town_run(&t, 3000);
	assert_true(alice->heard_last_at + 100 > t.now_ms);
	assert_true(bob->heard_last_at + 100 > t.now_ms);
}

// The only network is gone for minutes. When it is back, the relay is asked at once.
static void without_any_address(void **state)
{
	(void)state;
	begin(25, &cone, &cone, 1);
	t.relays[0].dead = true;
	phone_hosts(bob->phone, NULL, 0, town_time(&t));
	town_run(&t, 200000);
	t.relays[0].dead = false;
	unsigned before = bob->event_count;
	phone_hosts(bob->phone, &bob->host, 1, town_time(&t));
	assert_non_null(town_wait(&t, bob, before, PHONE_REGISTERED, 500));
}

// What was in the way is gone after minutes: the search was never given up.
static void the_way_opens_late(void **state)
{
	(void)state;
	begin(41, &cone, &cone, 1);
	t.direct_cut = true;
	talk();
	town_run(&t, 3 * 60 * 1000);
	assert_int_equal(info(alice).paths, 1);
	uint64_t searched = t.direct_packets;
	t.direct_cut = false;
	town_run(&t, 70 * 1000);
	assert_true(t.direct_packets > searched);
	assert_true(info(alice).paths >> 2 != 0 && info(bob).paths >> 2 != 0);
	assert_true(alice->longest_gap <= 40 && bob->longest_gap <= 40);
}

// Minutes on a direct path: keys are replaced, a second mapping is made, nothing is lost.
static void a_long_call(void **state)
{
	(void)state;
	begin(18, &cone, &cone, 1);
	talk();
	town_run(&t, 1000);
	uint32_t first = alice->next_frame;
	for (unsigned minute = 0; minute < 2; minute++) {
		town_run(&t, 70 * 1000);
		alice->talks = bob->talks = false;
		town_run(&t, 200);
		assert_int_equal(town_lost(alice, bob, first), 0);
		assert_int_equal(town_lost(bob, alice, first), 0);
		assert_true(alice->longest_gap <= 40 && bob->longest_gap <= 40);
		town_talk(alice);
		town_talk(bob);
	}
	assert_true(alice->up[1] || bob->up[1]);
	struct phone_call_info a = info(alice);
	assert_true(a.path[2].usable && a.path[3].usable);
	// The first mapping is forgotten, and its port never given again.
	alice->longest_gap = bob->longest_gap = 0;
	nat_rebind(alice->nat);
	town_run(&t, 2000);
	assert_true(alice->longest_gap <= 300 && bob->longest_gap <= 300);
	assert_int_equal(phone_hangup(alice->phone, alice->call, town_time(&t)), 0);
	alice->talks = bob->talks = false;
	town_run(&t, 3000);
	assert_false(alice->up[1] || bob->up[1]);
}

static void a_long_call_by_relay_only(void **state)
{
	(void)state;
	town_begin(&t, 19);
	t.users[0].config.relay_only = true;
	alice = town_user_make(&t, 0, &cone, 1);
	bob = town_user_make(&t, 1, &cone, 1);
	phone_listen(bob->phone, town_time(&t));
	phone_listen(alice->phone, town_time(&t));
	town_run(&t, 2000);
	talk();
	town_run(&t, 130 * 1000);
	assert_true(alice->heard_last_at + 100 > t.now_ms);
}

static void the_peer_is_told_its_losses(void **state)
{
	(void)state;
	begin(43, &cone, &cone, 1);
	assert_int_equal(phone_report_loss(alice->phone, 1, 5, town_time(&t)), -ENOENT);
	call(alice, bob);
	assert_int_equal(phone_report_loss(alice->phone, alice->call, 5, town_time(&t)), -ENOTCONN);
	assert_int_equal(phone_hangup(alice->phone, alice->call, town_time(&t)), 0);
	town_run(&t, 3000);
	talk();
	town_run(&t, 500);
	assert_int_equal(phone_report_loss(alice->phone, alice->call, 101, town_time(&t)), -EINVAL);
	for (unsigned i = 0; i < 3; i++)
		assert_int_equal(phone_report_loss(alice->phone, alice->call, 7, town_time(&t)), 0);
	town_run(&t, 500);
	struct town_event *event = town_find(bob, 0, PHONE_LOSS);
	assert_non_null(event);
	assert_int_equal(event->event.loss.percent, 7);
	assert_null(town_find(bob, (unsigned)(event - bob->events) + 1, PHONE_LOSS));
}

static void all_is_lost(void **state)
{
	(void)state;
	begin(16, &cone, &cone, 1);
	talk();
	town_run(&t, 1000);
	t.loss = 100;
	struct town_event *event = town_wait(&t, alice, 0, PHONE_ENDED, 40000);
	assert_non_null(event);
	assert_int_equal(event->event.ended.why, PHONE_END_LOST);
	assert_non_null(town_wait(&t, bob, 0, PHONE_ENDED, 1000));
}

// Whatever is altered on its way changes nothing, and no byte of it is in clear.
static bool flips(struct town *town, struct town_packet *p)
{
	static const char secret[] = "\x0a\x00\x00\x02"; // the host's own address
	unsigned *each = town->look_context;

	assert_null(memmem(p->data, p->size, secret, 4));
	++*each;
	if (town_random(&town->random_state) % 4 == 0 && p->size > 8)
		p->data[town_random(&town->random_state) % p->size] ^= (uint8_t)(1u << (*each % 8));
	return true;
}

static void altered_on_its_way(void **state)
{
	(void)state;
	unsigned each = 0;
	begin(17, &cone, &cone, 1);
	t.look = flips;
	t.look_context = &each;
	bob->answers = true;
	call(alice, bob);
	assert_non_null(town_wait(&t, alice, 0, PHONE_ANSWERED, 30000));
	town_talk(alice);
	town_talk(bob);
	town_run(&t, 5000); // town_heard looks at what comes
	assert_true(alice->heard_last_at + 500 > t.now_ms);
	assert_true(phone_counter(alice->phone, PHONE_COUNTER_ignored_envelope) > 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_teardown(name, end)
		TEST(in_bad_weather),
		TEST(direct_path_is_cut),
		TEST(the_nat_rebinds),
		TEST(a_relay_dies),
		TEST(a_relay_starts_again),
		TEST(a_relay_starts_again_while_it_rings),
		TEST(without_any_address),
		TEST(the_way_opens_late),
		TEST(a_long_call),
		TEST(a_long_call_by_relay_only),
		TEST(the_peer_is_told_its_losses),
		TEST(all_is_lost),
		TEST(altered_on_its_way),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
