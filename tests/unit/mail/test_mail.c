// SPDX-License-Identifier: BSD-3-Clause
// Letters between two people who are never there at the same time.
#include "tests/unit/fixtures/mail_world.h"

static void test_text(void **state)
{
	(void)state;
	assert_int_equal(fetch(&w.bob), MAIL_NO_TROUBLE); // leaves keys
	assert_int_equal(w.relay->bundle_count, 2);
	assert_int_equal(say(&w.alice, &w.bob, "hello"), MAIL_NO_TROUBLE);
	assert_int_equal(mail_posted_expiry(w.alice.mail), w.relay->now + RELAY_EPOCHS * 3600);
	assert_int_equal(say(&w.alice, &w.bob, "again"), MAIL_NO_TROUBLE);
	assert_int_equal(w.relay->letter_count, 2);
	assert_int_equal(w.relay->letters[0].size, 1); // with keys
	assert_int_equal(w.relay->letters[1].size, 1);
	assert_int_equal(fetch(&w.bob), MAIL_NO_TROUBLE);
	assert_int_equal(w.bob.texts, 2);
	assert_string_equal(w.bob.text, "again");
	assert_int_equal(w.relay->letter_count, 0); // deleted
	assert_int_equal(fetch(&w.bob), MAIL_NO_TROUBLE);
	assert_int_equal(w.bob.texts, 2);
}

static void test_receipt(void **state)
{
	(void)state;
	fetch(&w.bob);
	fetch(&w.alice);
	say(&w.alice, &w.bob, "hello");
	assert_int_equal(state_of(&w.alice, 0), MAIL_STORED);
	fetch(&w.bob);
	struct mail_state bobs = load(&w.bob);
	assert_true(mail_needs_dialog(&bobs, &w.alice.keys, w.relay->now));
	assert_true(
		mail_needs_dialog(&bobs, &w.alice.keys, w.relay->now - 10)); // Bob's clock is slow
	mail_state_free(&bobs);
	assert_int_equal(dialog(&w.bob, MAIL_CONTACT, &w.alice, 0), MAIL_NO_TROUBLE);
	fetch(&w.alice);
	assert_int_equal(w.alice.receipts, 1);
	assert_int_equal(state_of(&w.alice, 0), MAIL_RECEIVED);
	bobs = load(&w.bob);
	assert_false(mail_needs_dialog(&bobs, &w.alice.keys, w.relay->now));
	mail_state_free(&bobs);
}

// The answer and the receipt go in one dialog, with the first keys that Bob takes of Alice.
static void test_answer_with_receipt(void **state)
{
	(void)state;
	fetch(&w.bob);
	fetch(&w.alice);
	say(&w.alice, &w.bob, "hello");
	fetch(&w.bob);
	assert_int_equal(say(&w.bob, &w.alice, "answer"), MAIL_NO_TROUBLE);
	assert_int_equal(w.relay->letter_count, 2);
	fetch(&w.alice);
	assert_int_equal(w.alice.texts, 1);
	assert_int_equal(w.alice.receipts, 1);
	assert_int_equal(w.alice.unreadable, 0);
}

static void test_no_keys(void **state)
{
	(void)state;
	assert_int_equal(say(&w.alice, &w.bob, "hello"), MAIL_NO_KEYS);
	assert_int_equal(w.relay->letter_count, 0);
	assert_true(mail_is_posting(w.alice.mail));
}

// A listener can answer a first letter before its sender has left prekeys.
static void test_receipt_before_keys(void **state)
{
	(void)state;
	fetch(&w.bob);
	say(&w.alice, &w.bob, "hello");
	fetch(&w.bob);
	dialog(&w.bob, MAIL_CONTACT, &w.alice, 0);
	fetch(&w.alice);
	assert_int_equal(w.alice.receipts, 0);
	assert_int_equal(dialog(&w.bob, MAIL_CONTACT, &w.alice, 0), MAIL_NO_TROUBLE);
	fetch(&w.alice);
	assert_int_equal(w.alice.receipts, 1);
}

// After the last resort was used, too.
static void test_without_items(void **state)
{
	(void)state;
	fetch(&w.bob);
	w.relay->bundles[0].items = 0;
	say(&w.alice, &w.bob, "hello");
	const struct relay_letter copy = w.relay->letters[0];
	fetch(&w.bob);
	assert_int_equal(w.bob.texts, 1);
	// The relay leaves it again.
	w.relay->letters[w.relay->letter_count++] = copy;
	w.relay->letters[0].number = ++w.relay->last_number;
	fetch(&w.bob);
	assert_int_equal(w.bob.texts, 1);
}

// The relay, or a thief of its disk, brings back keys whose secrets somebody may have by now.
static void test_old_keys_served_again(void **state)
{
	struct relay_bundle *const served = &w.relay->bundles[0];
	(void)state;
	w.relay->now -= w.relay->now % (RELAY_EPOCHS * 3600); // so that it is all one month
	fetch(&w.bob);
	const struct relay_bundle old = *served;
	for (unsigned week = 0; week < 2; week++) {
		w.relay->now += 8 * 86400; // then keys are renewed
		fetch(&w.bob);
		assert_int_equal(say(&w.alice, &w.bob, "hello"), MAIL_NO_TROUBLE);
	}
	const struct relay_bundle newest = *served;
	*served = old;
	w.relay->now += 8 * 86400;
	assert_int_equal(say(&w.alice, &w.bob, "hello"), MAIL_BAD_KEYS);
	*served = newest;
	assert_int_equal(say(&w.alice, &w.bob, "hello"), MAIL_NO_TROUBLE);
}

// The relay has stored the letter, and its answer is lost with the program.
static void test_repeated(void **state)
{
	(void)state;
	fetch(&w.bob);
	post_text(w.alice.mail, "once");
	dialog(&w.alice, MAIL_CONTACT, &w.bob, 2); // keys, letter
	assert_int_equal(state_of(&w.alice, 0), MAIL_UNSURE);
	begin_core(&w.alice);
	assert_int_equal(dialog(&w.alice, MAIL_CONTACT, &w.bob, 0), MAIL_NO_TROUBLE);
	assert_int_equal(state_of(&w.alice, 0), MAIL_STORED);
	assert_int_equal(w.relay->letter_count, 1);
	fetch(&w.bob);
	assert_int_equal(w.bob.texts, 1);
}

// The answer is lost, and the letter is repeated in the next hour, so it lies in two queues.
static void test_repeated_an_hour_later(void **state)
{
	(void)state;
	fetch(&w.bob);
	say(&w.alice, &w.bob, "first");
	fetch(&w.bob);
	post_text(w.alice.mail, "once");
	dialog(&w.alice, MAIL_CONTACT, &w.bob, 2); // keys, letter
	fetch(&w.bob);
	assert_int_equal(w.bob.texts, 2);
	w.relay->now += 3600;
	assert_int_equal(dialog(&w.alice, MAIL_CONTACT, &w.bob, 0), MAIL_NO_TROUBLE);
	assert_int_equal(w.relay->letter_count, 1);
	fetch(&w.bob);
	assert_int_equal(w.relay->letter_count, 0);
	assert_int_equal(w.bob.texts, 2);
	assert_int_equal(w.bob.unreadable, 0);
}

// The relay was lost with the letter, and Bob has another one now.
static void test_other_relay(void **state)
{
	(void)state;
	fetch(&w.bob);
	post_text(w.alice.mail, "hello");
	dialog(&w.alice, MAIL_CONTACT, &w.bob, 2); // keys, letter
	assert_int_equal(state_of(&w.alice, 0), MAIL_UNSURE);
	w.relay->letter_count = w.relay->bundle_count = 0;
	memset(w.relay->key, 8, sizeof(w.relay->key));
	fetch(&w.bob);
	assert_int_equal(dialog(&w.alice, MAIL_CONTACT, &w.bob, 0), MAIL_NO_TROUBLE);
	assert_int_equal(state_of(&w.alice, 0), MAIL_STORED);
	fetch(&w.bob);
	assert_int_equal(w.bob.texts, 1);
}

static void test_not_shown(void **state)
{
	(void)state;
	fetch(&w.bob);
	say(&w.alice, &w.bob, "first");
	say(&w.alice, &w.bob, "second");
	w.bob.deaf = true;
	fetch(&w.bob);
	assert_int_equal(w.relay->letter_count, 2);
	w.bob.deaf = false;
	begin_core(&w.bob);
	fetch(&w.bob);
	assert_int_equal(w.bob.texts, 2);
	assert_string_equal(w.bob.text, "second");
	assert_int_equal(w.relay->letter_count, 0);
}

static void test_queue_full(void **state)
{
	(void)state;
	fetch(&w.bob);
	w.relay->queue_full = true;
	assert_int_equal(say(&w.alice, &w.bob, "lost"), MAIL_QUEUE_FULL);
	assert_int_equal(end_post(&w.alice), MAIL_REFUSED);
	assert_int_equal(state_of(&w.alice, 0), MAIL_REFUSED);
	w.relay->queue_full = false;
	assert_int_equal(say(&w.alice, &w.bob, "found"), MAIL_NO_TROUBLE);
	fetch(&w.bob);
	assert_string_equal(w.bob.text, "found");
}

// A letter that was refused goes with the next dialog, and only once.
static void test_relay_refuses(void **state)
{
	static const struct {
		unsigned status;
		enum mail_trouble trouble;
	} cases[] = {{429, MAIL_BUSY}, {503, MAIL_BUSY}, {507, MAIL_DISK_FULL}, {403, MAIL_UNKNOWN},
		{405, MAIL_NOT_OFFERED}};
	(void)state;
	fetch(&w.bob);
	assert_int_equal(say(&w.alice, &w.bob, "first"), MAIL_NO_TROUBLE);
	for (unsigned i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		post_text(w.alice.mail, "later");
		dialog(&w.alice, MAIL_CONTACT, &w.bob, 2); // it is sealed,
		w.relay->letter_count--;                   // and lost on its way
		w.relay->refuses = cases[i].status;
		assert_int_equal(dialog(&w.alice, MAIL_CONTACT, &w.bob, 0), cases[i].trouble);
		w.relay->refuses = 0;
		assert_int_equal(dialog(&w.alice, MAIL_CONTACT, &w.bob, 0), MAIL_NO_TROUBLE);
	}
	fetch(&w.bob);
	assert_int_equal(w.bob.texts, 1 + sizeof(cases) / sizeof(cases[0]));
}

// Relays of earlier releases take no prekeys for a while after their clock was ahead.
static void test_prekeys_not_taken(void **state)
{
	(void)state;
	fetch(&w.bob);
	say(&w.alice, &w.bob, "hello");
	w.relay->bundle_count = 0;
	w.relay->no_prekeys = true;
	w.relay->now += 2 * 86400;
	assert_int_equal(fetch(&w.bob), MAIL_NO_TROUBLE);
	assert_int_equal(w.bob.texts, 1);
	w.relay->no_prekeys = false;
	w.relay->now += 2 * 86400;
	assert_int_equal(fetch(&w.bob), MAIL_NO_TROUBLE);
	assert_true(w.relay->bundle_count > 0);
}

// The letter goes to the address of an hour that Bob has asked for before.
static void test_left_while_clock_was_behind(void **state)
{
	(void)state;
	fetch(&w.bob);
	w.relay->now -= 3 * 86400;
	assert_int_equal(say(&w.alice, &w.bob, "hello"), MAIL_NO_TROUBLE);
	w.relay->now += 4 * 86400 + 60;
	assert_int_equal(fetch(&w.bob), MAIL_NO_TROUBLE);
	assert_int_equal(w.bob.texts, 1);
	assert_int_equal(w.relay->letter_count, 0);
}

// Bob asks just then. Neither his keys for the letter nor the way to it are gone.
static void test_clock_was_ahead(void **state)
{
	(void)state;
	fetch(&w.bob);
	say(&w.alice, &w.bob, "hello");
	w.bob.clock = w.relay->now;
	w.relay->now += 400 * 86400;
	assert_int_equal(fetch(&w.bob), MAIL_NO_TROUBLE);
	assert_int_equal(w.bob.texts, 0);
	w.relay->now -= 390 * 86400;
	w.bob.clock = 0;
	assert_int_equal(fetch(&w.bob), MAIL_NO_TROUBLE);
	assert_int_equal(w.bob.unreadable, 0);
	assert_int_equal(w.bob.texts, 1);
}

static void test_weeks_later(void **state)
{
	(void)state;
	fetch(&w.bob);
	// A new month with other keys begins on the way.
	for (unsigned day = 0; day < 28; day += 4) {
		w.relay->now += 4 * 86400;
		assert_int_equal(say(&w.alice, &w.bob, "hello"), MAIL_NO_TROUBLE);
	}
	fetch(&w.bob);
	assert_int_equal(w.bob.texts, 7);
	assert_int_equal(w.relay->letter_count, 0);
}

static void test_puzzle(void **state)
{
	(void)state;
	w.relay->admission = 1;
	w.relay->difficulty = 10;
	assert_int_equal(fetch(&w.bob), MAIL_NO_TROUBLE);
	assert_int_equal(say(&w.alice, &w.bob, "hello"), MAIL_NO_TROUBLE);
	assert_int_equal(w.relay->bought, 2);
	w.relay->difficulty = 30;
	assert_int_equal(say(&w.alice, &w.bob, "hello"), MAIL_PUZZLE);
}

static void test_too_long(void **state)
{
	char text[SERVICES_LETTER_MAX + 2];

	(void)state;
	memset(text, 'x', sizeof(text) - 1);
	text[sizeof(text) - 1] = 0;
	assert_int_equal(fetch(&w.bob), MAIL_NO_TROUBLE);
	assert_int_equal(say(&w.alice, &w.bob, text), MAIL_TOO_LONG);
	text[MAIL_TEXT_MAX + 1] = 0;
	assert_int_equal(say(&w.alice, &w.bob, text), MAIL_TOO_LONG);
	assert_int_equal(w.relay->letter_count, 0);
	text[MAIL_TEXT_MAX] = 0;
	assert_int_equal(say(&w.alice, &w.bob, text), MAIL_NO_TROUBLE);
	fetch(&w.bob);
	assert_int_equal(w.bob.texts, 1);
}

// Bob leaves new prekeys, and Alice's next letter uses them.
static void test_lost_keys(void **state)
{
	(void)state;
	fetch(&w.bob);
	fetch(&w.alice);
	say(&w.alice, &w.bob, "hello");
	free(w.bob.stored);
	w.bob.stored = NULL;
	w.bob.stored_size = 0;
	fetch(&w.bob);
	assert_int_equal(w.bob.texts, 0);
	w.relay->now += 60;
	say(&w.alice, &w.bob, "hello again");
	fetch(&w.bob);
	assert_string_equal(w.bob.text, "hello again");
}

static void test_copied_identity(void **state)
{
	struct person copy = w.bob;

	(void)state;
	assert_int_equal(fetch(&w.bob), MAIL_NO_TROUBLE);
	copy.mail = NULL;
	begin_core(&copy);
	assert_int_equal(fetch(&copy), MAIL_NO_TROUBLE);
	assert_int_equal(copy.elsewhere, 2); // for each month
	assert_int_equal(w.bob.elsewhere, 0);
	w.relay->now += 2 * 86400;
	assert_int_equal(fetch(&w.bob), MAIL_NO_TROUBLE);
	assert_int_equal(w.bob.elsewhere, 1);
	for (unsigned day = 0; day < 40; day += 2, w.relay->now += 2 * 86400) {
		assert_int_equal(fetch(&copy), MAIL_NO_TROUBLE);
		assert_int_equal(fetch(&w.bob), MAIL_NO_TROUBLE);
	}
	assert_true(w.bob.elsewhere > 10);
	assert_int_equal(w.bob.restores + copy.restores, 2);
	mail_free(copy.mail);
	free(copy.stored);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_text, begin, end),
		cmocka_unit_test_setup_teardown(test_receipt, begin, end),
		cmocka_unit_test_setup_teardown(test_answer_with_receipt, begin, end),
		cmocka_unit_test_setup_teardown(test_no_keys, begin, end),
		cmocka_unit_test_setup_teardown(test_receipt_before_keys, begin, end),
		cmocka_unit_test_setup_teardown(test_without_items, begin, end),
		cmocka_unit_test_setup_teardown(test_old_keys_served_again, begin, end),
		cmocka_unit_test_setup_teardown(test_repeated, begin, end),
		cmocka_unit_test_setup_teardown(test_repeated_an_hour_later, begin, end),
		cmocka_unit_test_setup_teardown(test_other_relay, begin, end),
		cmocka_unit_test_setup_teardown(test_not_shown, begin, end),
		cmocka_unit_test_setup_teardown(test_queue_full, begin, end),
		cmocka_unit_test_setup_teardown(test_relay_refuses, begin, end),
		cmocka_unit_test_setup_teardown(test_prekeys_not_taken, begin, end),
		cmocka_unit_test_setup_teardown(test_left_while_clock_was_behind, begin, end),
		cmocka_unit_test_setup_teardown(test_clock_was_ahead, begin, end),
		cmocka_unit_test_setup_teardown(test_weeks_later, begin, end),
		cmocka_unit_test_setup_teardown(test_puzzle, begin, end),
		cmocka_unit_test_setup_teardown(test_too_long, begin, end),
		cmocka_unit_test_setup_teardown(test_lost_keys, begin, end),
		cmocka_unit_test_setup_teardown(test_copied_identity, begin, end),
	};
	if (sodium_init() < 0)
		return 1;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
