// SPDX-License-Identifier: BSD-3-Clause
// lib/config: entrances and home addresses among the listen addresses.
#include "lib/config/difference.h"
#include "lib/config/schema.h"
#include "tests/unit/fixtures/config_text.h"

#include <sodium.h>

static void assert_listen(const struct config *config, unsigned i, uint8_t last_byte,
	enum config_role role, bool is_native)
{
	assert_int_equal(config->address.listen[i].bytes[3], last_byte);
	assert_int_equal(config_role_of(config, i), role);
	assert_int_equal(config_is_native(config, i), is_native);
}

static void test_own_addresses_come_first_and_keep_their_external_ones(void **state)
{
	(void)state;
	struct config *config =
		parse(DATAPLANE "[address]\n"
				"listen = 10.0.0.1 external=203.0.113.1  ENTRANCE\r\n"
				"listen = 10.0.0.2 Home external=203.0.113.2, 10.0.0.3 "
				"external=203.0.113.3\n" TURN);
	assert_listen(config, 0, 3, CONFIG_ROLE_OWN, false);
	assert_listen(config, 1, 2, CONFIG_ROLE_HOME, true);
	assert_listen(config, 2, 1, CONFIG_ROLE_ENTRANCE, false);
	for (unsigned i = 0; i < 3; i++)
		assert_int_equal(config->address.external[i].bytes[3], 3 - i);
	config_free(config);
}

static void test_without_a_home_own_addresses_serve_the_native_protocol(void **state)
{
	(void)state;
	struct config *config = parse(DATAPLANE ADDRESS "listen = 192.0.2.2 entrance\n" TURN);
	assert_listen(config, 0, 1, CONFIG_ROLE_OWN, true);
	assert_listen(config, 1, 2, CONFIG_ROLE_ENTRANCE, false);
	config_free(config);
}

// A reload keeps the running value of a key that needs a restart by copying it.
static void test_a_role_is_part_of_the_key(void **state)
{
	const unsigned key = CONFIG_KEY(address.listen);
	(void)state;
	struct config *home = parse(DATAPLANE ADDRESS "listen = 192.0.2.2 home\n" TURN);
	struct config *entrance = parse(DATAPLANE ADDRESS "listen = 192.0.2.2 entrance\n" TURN);
	assert_true(config_key_differs(key, home, entrance));
	config_key_copy(key, entrance, home);
	assert_listen(entrance, 1, 2, CONFIG_ROLE_HOME, true);
	config_free(home);
	config_free(entrance);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_own_addresses_come_first_and_keep_their_external_ones),
		cmocka_unit_test(test_without_a_home_own_addresses_serve_the_native_protocol),
		cmocka_unit_test(test_a_role_is_part_of_the_key),
	};

	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
