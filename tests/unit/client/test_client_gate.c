// SPDX-License-Identifier: BSD-3-Clause
// The addresses that an operation keeps of a contact's card, and the setting for a caller.
#include "endpoint/client/relay/gate.h"
#include "endpoint/account/private.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

// Returns the contact's relay as the gate leaves it. Our own relay is own.example with key 1.
static const struct endpoint_contact_relay *narrowed(
	enum privacy privacy, const char *addresses, uint8_t key)
{
	static struct operation op;

	op = (struct operation){.privacy = privacy,
		.self = {.relay_count = 1, .relays = {{.has_key = true, .key = {1}}}},
		.contact = {.relay_count = 1, .relays = {{.has_key = true, .key = {key}}}}};
	assert_true(settings_parse_addresses("own.example", &op.self.relays[0]));
	assert_true(settings_parse_addresses(addresses, &op.contact.relays[0]));
	op.relays[OPERATION_ITS].card = op.contact.relays[0];
	assert_int_equal(gate_prepare(&op), BR_OK);
	return &op.relays[OPERATION_ITS].card;
}

static void a_forbidden_relay_has_no_name_to_look_up(void **state)
{
	(void)state;
	assert_int_equal(narrowed(PRIVACY_RELAY, "its.example 192.0.2.7", 2)->address_count, 0);
	assert_int_equal(
		narrowed(PRIVACY_RELAY_ONLY, "its.example 192.0.2.7", 2)->address_count, 2);
}

static void a_card_cannot_pose_as_our_relay(void **state)
{
	static const char *const cards[] = {[1] = "its.example", [2] = "its.example own.example"};

	(void)state;
	for (uint8_t key = 1; key <= 2; key++) {
		const struct endpoint_contact_relay *left =
			narrowed(PRIVACY_RELAY, cards[key], key);
		assert_int_equal(left->address_count, 1);
		assert_string_equal(left->addresses[0].name, "own.example");
	}
}

static void a_stranger_gets_the_strictest_setting(void **state)
{
	static const struct endpoint_contact cards[] = {
		{.identity_key = {1}}, {.identity_key = {2}}};
	char error[CONTACTS_ERROR_SIZE], key[MARK_VALUE_SIZE];
	struct contacts book = {0};
	const uint8_t stranger[ENDPOINT_KEY_SIZE] = {3};

	(void)state;
	assert_int_equal(contacts_append(&book, "a", &cards[0], error), 0);
	contacts_apply_marks(&book);
	assert_int_equal(privacy_of_caller(&book, stranger), PRIVACY_DIRECT);
	assert_false(exposure_allows_caller(&book, stranger, false));
	assert_true(exposure_allows_caller(&book, stranger, true));
	assert_true(exposure_allows_caller(&book, cards[0].identity_key, false));
	assert_int_equal(contacts_append(&book, "b", &cards[1], error), 0);
	marks_set(&book.marks, MARK_RELAY, marks_key(cards[1].identity_key, key), true);
	contacts_apply_marks(&book);
	assert_int_equal(privacy_of_caller(&book, stranger), PRIVACY_RELAY);
	assert_false(exposure_allows_caller(&book, stranger, true));
	assert_int_equal(privacy_of_caller(&book, cards[0].identity_key), PRIVACY_DIRECT);
	assert_int_equal(book.widest, PRIVACY_DIRECT);
	book.entries[0].hidden = true;
	contacts_apply_marks(&book);
	assert_int_equal(book.widest, PRIVACY_RELAY);
	contacts_free(&book);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_forbidden_relay_has_no_name_to_look_up),
		cmocka_unit_test(a_card_cannot_pose_as_our_relay),
		cmocka_unit_test(a_stranger_gets_the_strictest_setting),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
