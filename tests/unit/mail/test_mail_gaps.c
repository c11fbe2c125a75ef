// SPDX-License-Identifier: BSD-3-Clause
// A fetch while a part of the relay's store does not answer.
#include "tests/unit/fixtures/mail_world.h"

enum { HOUR = 3600, DAY = 24 * HOUR };

// Leaves a text in a queue that then falls silent, and another one so much later.
static void leave_two(uint32_t apart_s)
{
	fetch(&w.bob);
	w.relay->now += 5 * HOUR;
	assert_int_equal(say(&w.alice, &w.bob, "early"), MAIL_NO_TROUBLE);
	w.relay->silent_epoch = w.relay->now / HOUR;
	w.relay->now += apart_s;
	assert_int_equal(say(&w.alice, &w.bob, "late"), MAIL_NO_TROUBLE);
}

// The two texts are in different requests, and the gap is older than the daily look back.
static void test_the_gap_is_read_later(void **state)
{
	(void)state;
	leave_two(12 * DAY);
	for (unsigned i = 0; i < 2; i++, w.relay->now += 3 * HOUR) {
		assert_int_equal(fetch(&w.bob), MAIL_PARTLY);
		assert_string_equal(w.bob.text, "late");
	}
	w.relay->silent_epoch = 0;
	begin_core(&w.bob);
	assert_int_equal(fetch(&w.bob), MAIL_NO_TROUBLE);
	assert_string_equal(w.bob.text, "early");
	assert_int_equal(w.bob.texts, 2);
	assert_int_equal(w.relay->letter_count, 0);
}

// A next letter of a thread looks random until the thread's first letter is read.
static void test_an_unreadable_letter_waits_for_the_gap(void **state)
{
	(void)state;
	leave_two(2 * HOUR);
	randombytes_buf(w.relay->letters[1].bytes, SERVICES_LETTER_MAX);
	assert_int_equal(fetch(&w.bob), MAIL_PARTLY);
	assert_int_equal(w.relay->letter_count, 2);
	w.relay->silent_epoch = 0;
	assert_int_equal(fetch(&w.bob), MAIL_NO_TROUBLE);
	assert_int_equal(w.relay->letter_count, 0);
}

static void test_a_queue_that_was_read_is_no_gap(void **state)
{
	(void)state;
	leave_two(2 * DAY);
	w.relay->silent_epoch -= 48;
	assert_int_equal(fetch(&w.bob), MAIL_NO_TROUBLE);
	assert_int_equal(w.bob.texts, 2);
}

static void test_silent_prekeys_hold_up_no_letter(void **state)
{
	(void)state;
	leave_two(HOUR);
	w.relay->silent_epoch = 0;
	w.relay->silent_prekeys = true;
	assert_int_equal(fetch(&w.bob), MAIL_PARTLY);
	assert_int_equal(w.bob.texts, 2);
}

static void test_silent_prekeys_hold_up_no_further_device(void **state)
{
	(void)state;
	mail_set_devices(w.bob.mail, &(struct devices){.is_further = true, .seed = {1}});
	assert_int_equal(fetch(&w.bob), MAIL_NO_TROUBLE);
	w.relay->silent_prekeys = true;
	assert_int_equal(fetch(&w.bob), MAIL_PARTLY);
}

// The successor has the same identity and a state of its own.
static void test_silent_prekeys_leave_the_letters_of_a_successor(void **state)
{
	(void)state;
	mail_set_devices(w.bob.mail, &(struct devices){.term = 1});
	fetch(&w.bob);
	assert_int_equal(say(&w.alice, &w.bob, "for the first"), MAIL_NO_TROUBLE);
	struct person successor = w.bob;
	successor.mail = NULL;
	successor.stored = NULL;
	successor.stored_size = 0;
	begin_core(&successor);
	mail_set_devices(successor.mail, &(struct devices){.term = 2});
	assert_int_equal(dialog(&successor, MAIL_OWN_KEYS, NULL, 0), MAIL_NO_TROUBLE);
	assert_int_equal(say(&w.alice, &w.bob, "for the successor"), MAIL_NO_TROUBLE);
	assert_int_equal(w.relay->letter_count, 2);

	w.relay->silent_prekeys = true;
	for (unsigned i = 0; i < 2; i++)
		assert_int_equal(fetch(&w.bob), MAIL_PARTLY);
	assert_string_equal(w.bob.text, "for the first");
	assert_int_equal(w.relay->letter_count, 1);
	assert_int_equal(w.bob.asked + w.bob.unreadable, 0);
	w.relay->silent_prekeys = false;
	assert_int_equal(fetch(&w.bob), MAIL_DISPLACED);
	mail_free(successor.mail);
	free(successor.stored);
}

#define TEST(name) cmocka_unit_test_setup_teardown(test_##name, begin, end)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(the_gap_is_read_later),
		TEST(an_unreadable_letter_waits_for_the_gap),
		TEST(a_queue_that_was_read_is_no_gap),
		TEST(silent_prekeys_hold_up_no_letter),
		TEST(silent_prekeys_hold_up_no_further_device),
		TEST(silent_prekeys_leave_the_letters_of_a_successor),
	};
	if (sodium_init() < 0)
		return 1;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
