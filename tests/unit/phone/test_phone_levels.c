// SPDX-License-Identifier: BSD-3-Clause
// Two phones that know levels, one that does not, and programs of either kind: what the network
// does to their voice, and what comes of it. The control law by itself is test_quality_law.
#include "endpoint/phone/hiding.h"
#include "tests/unit/fixtures/phone_world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static struct town t;
static struct town_user *alice, *bob;

static void begin(uint64_t seed, bool alice_follows, bool bob_follows)
{
	town_begin(&t, seed);
	alice = town_user_make(&t, 0, NULL, 1);
	bob = town_user_make(&t, 1, NULL, 1);
	assert_int_equal(phone_set(alice->phone, PHONE_SETTING_LEVELS, alice_follows), 0);
	assert_int_equal(phone_set(bob->phone, PHONE_SETTING_LEVELS, bob_follows), 0);
	phone_listen(bob->phone, town_time(&t));
	phone_listen(alice->phone, town_time(&t));
	town_run(&t, 2000);
}

static void talk(void)
{
	struct phone_contact contact;
	town_contact(bob, &contact);
	bob->answers = true;
	assert_int_equal(phone_call(alice->phone, &contact, &alice->call, town_time(&t)), 0);
	assert_non_null(town_wait(&t, alice, 0, PHONE_ANSWERED, 5000));
	town_talk(alice);
	town_talk(bob);
	town_run(&t, 2000);
}

static int end(void **state)
{
	(void)state;
	town_end(&t);
	return 0;
}

static struct phone_quality quality(const struct town_user *u)
{
	struct phone_quality out;
	assert_int_equal(phone_quality(u->phone, u->call, &out, sizeof(out)), 0);
	return out;
}

// Frames of the last ones said that never came, in percent.
static unsigned lost_percent(
	const struct town_user *from, const struct town_user *to, uint32_t first)
{
	return town_lost(from, to, first) * 100 / (from->next_frame - first);
}

static struct town_event *told_level(struct town_user *u, unsigned level)
{
	for (unsigned i = 0; i < u->event_count; i++)
		if (u->events[i].event.type == PHONE_LEVEL &&
			u->events[i].event.level.number == level)
			return &u->events[i];
	fail_msg("level %u was not told", level);
	return NULL;
}

static void test_rises(void **state)
{
	(void)state;
	begin(1, true, true);
	talk();
	struct town_event *told = town_find(alice, 0, PHONE_LEVEL);
	assert_non_null(told);
	assert_int_equal(told->event.level.number, 4);
	assert_int_equal(alice->packet_ms, 20);
	assert_int_equal(alice->packet_bytes, 80);
	assert_true(quality(alice).adapts);
	town_run(&t, 10000);
	assert_int_equal(quality(alice).level, PHONE_LEVEL_MAX);
	assert_int_equal(quality(alice).why, PHONE_QUALITY_WIDE);
	assert_int_equal(alice->packet_bytes, 156);
	// Both at the same time, though only one has proposed it.
	struct town_event *one = told_level(alice, 5), *other = told_level(bob, 5);
	assert_true(one->at <= other->at + 20 && other->at <= one->at + 20);
	town_run(&t, 200);
	assert_true(town_lost(alice, bob, 0) <= 10); // the last ones are on their way
	assert_true(town_lost(bob, alice, 0) <= 10);
}

// One packet in ten is lost, and one frame in a hundred.
static void test_copies(void **state)
{
	(void)state;
	begin(2, true, true);
	talk();
	t.loss = 10;
	town_run(&t, 10000);
	assert_true(quality(alice).copies);
	uint32_t first = alice->next_frame;
	town_run(&t, 30000);
	assert_true(lost_percent(alice, bob, first) <= 2);
	t.loss = 0;
	town_run(&t, 30000);
	assert_false(quality(alice).copies);
}

// Programs that know no level gain, too: their packets stay as they are.
static void test_old_programs(void **state)
{
	(void)state;
	begin(3, false, false);
	talk();
	t.loss = 10;
	town_run(&t, 10000);
	assert_null(town_find(alice, 0, PHONE_LEVEL));
	uint32_t first = alice->next_frame;
	town_run(&t, 30000);
	assert_true(lost_percent(alice, bob, first) <= 2);
	assert_true(lost_percent(bob, alice, first) <= 2);
	assert_int_equal(quality(alice).level, 4);
}

// A program that decodes 20 ms only is not sent more, whatever the other side wants.
static void test_long_packets_are_agreed(void **state)
{
	(void)state;
	begin(4, true, false);
	assert_int_equal(phone_set(alice->phone, PHONE_SETTING_LEVEL_MAX, 1), 0);
	talk();
	town_run(&t, 3000);
	assert_int_equal(quality(alice).ms, 20);
	town_end(&t);
	begin(4, true, true);
	assert_int_equal(phone_set(alice->phone, PHONE_SETTING_LEVEL_MAX, 1), 0);
	talk();
	town_run(&t, 3000);
	assert_int_equal(quality(alice).level, 1);
	assert_int_equal(alice->packet_ms, 60);
	assert_int_equal(quality(bob).level, 1); // what alice wants to hear
	assert_int_equal(quality(bob).why, PHONE_QUALITY_ASKED);
	uint32_t first = alice->next_frame;
	uint64_t switches = 0;
	struct phone_call_info info;
	assert_int_equal(phone_call_info(alice->phone, alice->call, &info), 0);
	switches = info.switches;
	town_run(&t, 10000);
	assert_true(town_lost(alice, bob, first) <= 10);
	assert_int_equal(phone_call_info(alice->phone, alice->call, &info), 0);
	assert_int_equal(info.switches, switches); // long frames are no silence
}

// A phone of an earlier release never says what it is able to do. (Nor does one that hides.)
static void test_old_phone(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 2; i++) {
		begin(5 + i, true, true);
		phone_hide(i == 0 ? alice->phone : bob->phone);
		talk();
		town_run(&t, 10000);
		assert_false(quality(alice).adapts);
		assert_false(quality(bob).adapts);
		assert_null(town_find(alice, 0, PHONE_LEVEL));
		assert_null(town_find(bob, 0, PHONE_LEVEL));
		assert_true(town_lost(alice, bob, 0) <= 5);
		assert_true(town_lost(bob, alice, 0) <= 5);
		if (i == 0)
			town_end(&t);
	}
}

// Drops every second one of alice's frames of the highest level.
static bool drops_large(struct town *town, struct town_packet *packet)
{
	return packet->size < 150 || town->order % 2 == 0 ||
	       !net_address_equal(&packet->source.address, &alice->outside);
}

// After 90 s a second socket looks for a way of its own, but not on a line that has no room for its
// checks. The level of one end tells the other.
static void test_second_socket_needs_room(void **state)
{
	(void)state;
	for (unsigned narrow = 0; narrow < 2; narrow++) {
		begin(8, true, true);
		talk();
		if (narrow)
			t.look = drops_large;
		town_run(&t, 100000);
		assert_int_equal(quality(alice).level == PHONE_LEVEL_MAX, !narrow);
		assert_int_equal(alice->up[1] || bob->up[1], !narrow);
		if (narrow == 0)
			town_end(&t);
	}
}

// Alice's uplink of 50 kbit/s.
static bool passes_slowly(struct town *town, struct town_packet *packet)
{
	static uint64_t free_us;
	const uint64_t now_us = town->now_ms * 1000;

	if (!net_address_equal(&packet->source.address, &alice->outside))
		return true;
	if (free_us < now_us || free_us > now_us + 1000000)
		free_us = now_us;
	free_us += (packet->size + 28) * 8000 / 50;
	packet->at += (free_us - now_us) / 1000;
	return free_us < now_us + 500000;
}

// A busy host stands still for a moment, and the frames of that time leave at once. The line is no
// narrower for that.
static void test_pauses(void **state)
{
	(void)state;
	begin(9, true, true);
	t.look = passes_slowly;
	talk();
	town_run(&t, 100000);
	const unsigned level = quality(alice).level;
	assert_int_equal(level, 3);
	for (unsigned i = 0; i < 10; i++) {
		t.now_ms += 100 + 20 * i;
		for (unsigned j = 0; j < 100; j++) {
			town_run(&t, 100);
			assert_int_equal(quality(alice).level, level);
		}
	}
}

static void test_settings(void **state)
{
	(void)state;
	begin(7, true, true);
	struct phone_quality out;
	assert_int_equal(phone_set(alice->phone, PHONE_SETTING_LEVEL_MAX, 6), -EINVAL);
	assert_int_equal(phone_set(alice->phone, PHONE_SETTING_LEVELS, 2), -EINVAL);
	assert_int_equal(phone_set(alice->phone, 0, 0), -EINVAL);
	assert_int_equal(phone_quality(alice->phone, 1, &out, sizeof(out)), -ENOENT);
	assert_int_equal(phone_quality(alice->phone, 1, &out, sizeof(out) + 1), -EINVAL);
	talk();
	memset(&out, 0x55, sizeof(out));
	assert_int_equal(phone_quality(alice->phone, alice->call, &out, 2), 0);
	assert_int_equal(out.level, 4);
	assert_int_equal(out.ms, 0x55); // not of the older struct
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(test_rises, end),
		cmocka_unit_test_teardown(test_copies, end),
		cmocka_unit_test_teardown(test_old_programs, end),
		cmocka_unit_test_teardown(test_long_packets_are_agreed, end),
		cmocka_unit_test_teardown(test_old_phone, end),
		cmocka_unit_test_teardown(test_second_socket_needs_room, end),
		cmocka_unit_test_teardown(test_pauses, end),
		cmocka_unit_test_teardown(test_settings, end),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
