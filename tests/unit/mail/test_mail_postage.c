// SPDX-License-Identifier: BSD-3-Clause
// A client pays postage only within its own limit.
#include "tests/unit/fixtures/mail_world.h"

// Sends a text while the relay asks for this price. A price of 4 keeps a test short.
static enum mail_trouble say_at(uint8_t price)
{
	w.relay->price = price;
	const enum mail_trouble trouble = say(&w.alice, &w.bob, "hello");
	assert_int_equal(
		end_post(&w.alice), trouble == MAIL_NO_TROUBLE ? MAIL_STORED : MAIL_REFUSED);
	w.relay->price = 0;
	return trouble;
}

static uint32_t paid_letters(void)
{
	struct mail_state state = load(&w.alice);
	const uint32_t paid = state.writers[0].paid & UINT8_MAX;
	mail_state_free(&state);
	return paid;
}

static void test_each_letter_lowers_the_accepted_price(void **state)
{
	(void)state;
	fetch(&w.bob);
	assert_int_equal(say_at(SERVICES_POSTAGE_MAX + 1), MAIL_PUZZLE);
	assert_int_equal(say_at(SERVICES_POSTAGE_MIN), MAIL_NO_TROUBLE);
	assert_int_equal(say_at(SERVICES_POSTAGE_MAX), MAIL_SHARE_FULL);
	for (unsigned i = 1; i < 25; i++)
		assert_int_equal(say_at(4), MAIL_NO_TROUBLE);
	assert_int_equal(say_at(SERVICES_POSTAGE_MIN), MAIL_SHARE_FULL);
	assert_int_equal(say_at(0), MAIL_NO_TROUBLE);
	assert_int_equal(paid_letters(), 25);
	w.relay->now += 3600;
	assert_int_equal(say_at(SERVICES_POSTAGE_MIN), MAIL_NO_TROUBLE);
	assert_int_equal(paid_letters(), 1);
}

static void test_receipt_renews_the_limit(void **state)
{
	(void)state;
	fetch(&w.bob);
	fetch(&w.alice);
	for (unsigned i = 0; i < 25; i++)
		assert_int_equal(say_at(4), MAIL_NO_TROUBLE);
	assert_true(exchange(&w.bob));
	assert_int_equal(w.bob.texts, 25);
	fetch(&w.alice);
	assert_int_equal(say_at(SERVICES_POSTAGE_MIN), MAIL_NO_TROUBLE);
}

static void test_relay_ignores_postage(void **state)
{
	(void)state;
	fetch(&w.bob);
	w.relay->ignores_postage = true;
	assert_int_equal(say_at(4), MAIL_UNKNOWN);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(
			test_each_letter_lowers_the_accepted_price, begin, end),
		cmocka_unit_test_setup_teardown(test_receipt_renews_the_limit, begin, end),
		cmocka_unit_test_setup_teardown(test_relay_ignores_postage, begin, end),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
