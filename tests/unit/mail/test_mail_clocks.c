// SPDX-License-Identifier: BSD-3-Clause
// Keys age and letters arrive while a clock is ahead, behind or standing.
#include "endpoint/mail/private.h"
#include "tests/unit/fixtures/mail_world.h"

enum { DAY = 86400, MONTH = 30 * DAY, YEAR = 365 * DAY };

static void set_own_clocks(uint32_t time)
{
	w.alice.clock = w.bob.clock = time;
}

// The keys of this month and of the next one are renewed on different days.
static void test_recipient_leaves_on_any_day(void **state)
{
	(void)state;
	w.relay->now = w.relay->now / MONTH * MONTH + 26 * DAY + 1000;
	for (unsigned day = 0; day < 34; day++) {
		assert_int_equal(dialog(&w.bob, MAIL_OWN_KEYS, NULL, 0), MAIL_NO_TROUBLE);
		w.alice.stored_size = w.relay->letter_count = 0;
		w.relay->now += DAY;
		assert_int_equal(say(&w.alice, &w.bob, "have a good trip"), MAIL_NO_TROUBLE);
		w.relay->now += 14 * DAY;
		assert_int_equal(say(&w.alice, &w.bob, "are you back?"), MAIL_NO_TROUBLE);
		w.relay->now -= 14 * DAY;
	}
}

static void test_standing_relay_keeps_no_key_alive(void **state)
{
	(void)state;
	fetch(&w.bob);
	struct mail_state stolen = load(&w.bob);
	const struct relay_bundle old = w.relay->bundles[0];
	set_own_clocks(w.relay->now + 8 * DAY);
	fetch(&w.bob);
	assert_int_equal(say(&w.alice, &w.bob, "text"), MAIL_NO_TROUBLE);
	(void)mail_open_letter(w.bob.mail, &stolen,
		&(struct services_pulled_letter){.size = 1, .bytes = w.relay->letters[0].bytes});
	assert_int_equal(w.bob.texts, 0);
	set_own_clocks(w.relay->now + 40 * DAY);
	fetch(&w.bob);
	assert_int_equal(w.bob.texts, 1);
	assert_null(memmem(w.bob.stored, w.bob.stored_size, stolen.secrets[0].x25519, 32));
	w.relay->bundles[0] = old;
	assert_int_equal(say(&w.alice, &w.bob, "text"), MAIL_BAD_KEYS);
	mail_state_free(&stolen);
}

static void test_relay_serves_one_bundle_for_ever(void **state)
{
	(void)state;
	fetch(&w.bob);
	set_own_clocks(w.relay->now + 91 * DAY);
	assert_int_equal(say(&w.alice, &w.bob, "text"), MAIL_NO_TROUBLE);
	w.alice.clock++;
	assert_int_equal(say(&w.alice, &w.bob, "text"), MAIL_OLD_KEYS);
}

static void test_relay_was_a_year_ahead(void **state)
{
	(void)state;
	set_own_clocks(w.relay->now);
	fetch(&w.bob);
	w.relay->now += YEAR;
	fetch(&w.bob);
	assert_int_equal(say(&w.alice, &w.bob, "meanwhile"), MAIL_NO_TROUBLE);
	w.relay->now -= YEAR;
	assert_int_equal(say(&w.alice, &w.bob, "afterwards"), MAIL_NO_TROUBLE);
	exchange(&w.alice);
	fetch(&w.bob);
	assert_int_equal(w.bob.texts, 2);
}

static void test_recipients_clock_was_wrong(void **state)
{
	const uint32_t clocks[] = {w.relay->now + YEAR, 0, w.relay->now - YEAR / 2, 0, 1000, 0};

	(void)state;
	fetch(&w.bob);
	for (unsigned i = 0; i < 6; i++, w.relay->now += 60) {
		assert_int_equal(say(&w.alice, &w.bob, "hello"), MAIL_NO_TROUBLE);
		w.bob.clock = clocks[i];
		fetch(&w.bob);
		assert_int_equal(w.bob.texts, i + 1);
	}
	struct mail_state bobs = load(&w.bob);
	for (uint32_t i = 0; i < bobs.secret_count; i++)
		assert_true(bobs.secrets[i].until <= w.relay->now + 91 * DAY);
	mail_state_free(&bobs);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_recipient_leaves_on_any_day, begin, end),
		cmocka_unit_test_setup_teardown(test_standing_relay_keeps_no_key_alive, begin, end),
		cmocka_unit_test_setup_teardown(test_relay_serves_one_bundle_for_ever, begin, end),
		cmocka_unit_test_setup_teardown(test_relay_was_a_year_ahead, begin, end),
		cmocka_unit_test_setup_teardown(test_recipients_clock_was_wrong, begin, end),
	};
	if (sodium_init() < 0)
		return 1;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
