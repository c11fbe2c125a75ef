// SPDX-License-Identifier: BSD-3-Clause
// When a sender reminds a relay of a letter that has no receipt.
#include "tests/unit/fixtures/mail_world.h"

static int begin_unconfirmed(void **state)
{
	begin(state);
	w.relay->offers |= SERVICES_WAKING;
	fetch(&w.bob);
	fetch(&w.alice);
	return (int)say(&w.alice, &w.bob, "hello");
}

// Lets Alice fetch after some minutes. Returns the reminders so far.
static unsigned reminders_after(unsigned minutes)
{
	w.relay->now += minutes * 60;
	exchange(&w.alice);
	return w.relay->reminders;
}

static void test_three_reminders_for_all_letters(void **state)
{
	static const unsigned pauses[] = {10, 60, 720};
	(void)state;
	say(&w.alice, &w.bob, "are you there?");
	for (unsigned i = 0; i < 3; i++) {
		assert_int_equal(reminders_after(pauses[i] - 1), i);
		assert_int_equal(reminders_after(1), i + 1);
	}
	assert_int_equal(reminders_after(3000), 3);
}

static void test_only_the_newest_receipt_ends_them(void **state)
{
	(void)state;
	exchange(&w.bob);
	say(&w.alice, &w.bob, "crosses the receipt");
	assert_int_equal(reminders_after(10), 1);
	assert_true(exchange(&w.bob));
	assert_int_equal(reminders_after(60), 1);
	assert_false(exchange(&w.bob)); // a receipt has no reminders
}

static void refuse_after(unsigned minutes, unsigned status)
{
	w.relay->now += minutes * 60;
	w.relay->refuses = status;
	assert_int_equal(dialog(&w.alice, MAIL_CONTACT, &w.bob, 0), MAIL_NO_TROUBLE);
	w.relay->refuses = 0;
}

static void test_busy_and_old_relays(void **state)
{
	(void)state;
	refuse_after(10, 503);
	assert_int_equal(reminders_after(10), 1);
	refuse_after(60, 404);
	assert_int_equal(reminders_after(720), 1);
}

static void test_relay_that_has_left_the_card(void **state)
{
	unsigned dialogs = 0;
	struct mail_state alices = load(&w.alice);
	(void)state;
	alices.writers[0].relay_key[0] ^= 1;
	alices.changed = true;
	save(&w.alice, &alices);
	for (unsigned hour = 0; hour < 23; hour++, w.relay->now += 3600)
		dialogs += exchange(&w.alice);
	assert_int_equal(dialogs, 6);
	assert_int_equal(w.relay->reminders, 0);
}

static void test_chain_key_of_release_0_2_is_no_reminder(void **state)
{
	struct mail_state alices = load(&w.alice);
	(void)state;
	memset(&alices.writers[0].reminder, 1, THREAD_KEY_SIZE);
	alices.changed = true;
	save(&w.alice, &alices);
	assert_int_equal(reminders_after(10), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin_unconfirmed, end)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_three_reminders_for_all_letters),
		TEST(test_only_the_newest_receipt_ends_them),
		TEST(test_busy_and_old_relays),
		TEST(test_relay_that_has_left_the_card),
		TEST(test_chain_key_of_release_0_2_is_no_reminder),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
