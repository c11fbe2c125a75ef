// SPDX-License-Identifier: BSD-3-Clause
// The safety number depends on each key of a card, and is the same in every release.
#include "endpoint/account/safety_number.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

// Computed from the formula of docs/protocol/security.md, with the BLAKE3 of
// tests/system/native_keys.py.
static const char expected[] = "47370 14611 91926 99971 78323 47767 17777 94699";

static void covers_each_key(void **state)
{
	(void)state;
	struct endpoint_contact c = {.peer = {.namespace_id = {1}, .delivery_key = {3}},
		.identity_key = {2},
		.relays = {{.has_key = true, .key = {4}}, {.has_key = true, .key = {5}}},
		.relay_count = 2};
	uint8_t *const keys[] = {c.peer.namespace_id, c.identity_key, c.peer.delivery_key,
		c.relays[0].key, c.relays[1].key};
	char text[SAFETY_NUMBER_SIZE];

	for (size_t k = 0; k < sizeof(keys) / sizeof(keys[0]); k++) {
		for (size_t i = 0; i < ENDPOINT_KEY_SIZE; i++) {
			keys[k][i] ^= 1;
			assert_string_not_equal(safety_number(&c, text), expected);
			keys[k][i] ^= 1;
		}
	}
	c.relays[0].addresses[0].transport.port = 443;
	assert_string_equal(safety_number(&c, text), expected);
	c.relays[1].has_key = false;
	assert_string_not_equal(safety_number(&c, text), expected);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(covers_each_key)};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
