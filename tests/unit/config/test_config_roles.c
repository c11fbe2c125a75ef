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

static void test_relay_and_loopback_add_own_addresses_before_the_shared_ones(void **state)
{
	(void)state;
	struct config *config = parse(DATAPLANE "[address]\nrelay = 10.0.0.9\nloopback = yes\n"
						"listen = 192.0.2.2 entrance, 192.0.2.3\n"
						"external = 203.0.113.9/10.0.0.9\n" TURN);
	assert_int_equal(config->address.listen_count, 4);
	assert_listen(config, 0, 3, CONFIG_ROLE_OWN, true);
	assert_listen(config, 1, 9, CONFIG_ROLE_UNLISTED, false);
	assert_listen(config, 2, 1, CONFIG_ROLE_UNLISTED, false);
	assert_listen(config, 3, 2, CONFIG_ROLE_ENTRANCE, false);
	assert_int_equal(config->address.external[1].bytes[3], 9);
	for (unsigned i = 0; i < 4; i++) {
		assert_int_equal(config_relays_from(config, i), i == 1);
		assert_int_equal(config_is_for_programs(config, i), i == 2);
	}
	config_free(config);
}

static void test_loopback_changes_neither_relayed_nor_external_addresses(void **state)
{
	(void)state;
	struct config *config =
		parse(DATAPLANE ADDRESS "loopback = yes\nexternal = 203.0.113.9\n" TURN);
	assert_int_equal(config->address.external[0].bytes[3], 9);
	assert_true(config_relays_from(config, 0));
	assert_false(config_relays_from(config, 1));
	config_free(config);
}

static void test_the_default_family_is_one_that_relays(void **state)
{
	(void)state;
	struct config *config = parse(DATAPLANE ADDRESS "relay = 2001:db8::1\n" TURN);
	assert_int_equal(config_default_family(config), NET_IPV6);
	config_free(config);
}

static void test_a_shared_address_does_not_relay(void **state)
{
	static const char text[] =
		DATAPLANE ADDRESS "listen = 192.0.2.2 home\nrelay = 192.0.2.2\n" TURN;
	char error[CONFIG_ERROR_SIZE];
	struct config *config = nullptr;
	(void)state;
	assert_int_not_equal(config_parse(text, "test.conf", &config, error), 0);
	assert_non_null(strstr(error, "relay: a shared address"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_own_addresses_come_first_and_keep_their_external_ones),
		cmocka_unit_test(test_without_a_home_own_addresses_serve_the_native_protocol),
		cmocka_unit_test(test_a_role_is_part_of_the_key),
		cmocka_unit_test(test_relay_and_loopback_add_own_addresses_before_the_shared_ones),
		cmocka_unit_test(test_loopback_changes_neither_relayed_nor_external_addresses),
		cmocka_unit_test(test_the_default_family_is_one_that_relays),
		cmocka_unit_test(test_a_shared_address_does_not_relay),
	};

	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
