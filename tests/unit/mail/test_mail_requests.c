// SPDX-License-Identifier: BSD-3-Clause
// One device asks for a letter again, and another device confirms its message.
#include "endpoint/mail/private.h"
#include "tests/unit/fixtures/mail_world.h"

// Has Alice hear a request ('a') and a receipt ('r') in this order. Returns true if she sends
// again.
static bool sends_again(const char *order)
{
	struct mail_person further = w.bob.keys;
	struct device_list devices = {0};

	fetch(&w.bob);
	assert_int_equal(say(&w.alice, &w.bob, "hello"), MAIL_NO_TROUBLE);
	further.delivery[0] ^= 1;
	(void)device_list_add(&devices, further.delivery);
	struct mail_state state = load(&w.alice);
	assert_true(mail_note_devices(&state, &w.bob.keys, &devices));
	for (; *order != 0; order++) {
		const struct letter_content content = {
			.kind = (uint8_t)*order, .data = state.sents[0].id, .size = MAIL_ID_SIZE};
		mail_outbox_hear(
			w.alice.mail, &state, *order == 'a' ? &w.bob.keys : &further, &content);
	}
	save(&w.alice, &state);
	assert_int_equal(w.alice.receipts, 1);
	assert_int_equal(dialog(&w.alice, MAIL_CONTACT, &w.bob, 0), MAIL_NO_TROUBLE);
	return w.relay->letter_count == 2;
}

static void test_earlier_request_is_answered(void **state)
{
	(void)state;
	assert_true(sends_again("ar"));
}

static void test_later_request_may_be_a_thiefs(void **state)
{
	(void)state;
	assert_false(sends_again("ra"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_earlier_request_is_answered, begin, end),
		cmocka_unit_test_setup_teardown(test_later_request_may_be_a_thiefs, begin, end),
	};
	if (sodium_init() < 0)
		return 1;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
