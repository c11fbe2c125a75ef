// SPDX-License-Identifier: BSD-3-Clause
// Error 300: at a site's shared addresses, and for [turn] alternate-server.
#include "tests/unit/fixtures/turn_desk.h"

#define SITE "listen = 198.51.100.9 entrance\nlisten = 198.51.100.8 home\n"
#define OPEN "[turn]\nauth = open\n"

static void assert_sent_to(struct desk *desk, const char *address, uint16_t port)
{
	const struct net_endpoint wanted = desk_endpoint(address, port);
	struct net_endpoint told;
	struct stun_attribute attribute;
	desk_allocate(desk);
	assert_int_equal(desk_send(desk), 1);
	assert_int_equal(desk_error(desk), 300);
	const struct stun_message reply = desk_reply(desk);
	assert_true(stun_find(&reply, STUN_ALTERNATE_SERVER, &attribute));
	assert_int_equal(stun_read_address(&attribute, &told), 0);
	assert_true(net_endpoint_equal(&told, &wanted));
	assert_int_equal(desk->installed, 0);
	assert_true(desk->sent.flags & API_SEND_UNAUTHENTICATED); // the guard's budget applies
}

static void test_the_redirect_names_the_external_address_and_the_same_port(void **state)
{
	(void)state;
	struct desk *desk =
		desk_open(SITE "external = 203.0.113.1/198.51.100.1\n" OPEN "redirect = udp\n");
	desk->server = desk_endpoint("198.51.100.9", 3478);
	assert_sent_to(desk, "203.0.113.1", 3478);
	desk->server = desk_endpoint("198.51.100.8", 443);
	assert_sent_to(desk, "203.0.113.1", 443);
	desk_close(desk);
}

// The fixture has no store of tokens, so a look at the credential would end with 401.
static void test_users_of_tokens_and_tenants_are_redirected_before_they_pay(void **state)
{
	(void)state;
	struct desk *desk = desk_open(SITE "[turn]\nredirect = udp\nauth = rest token\ntenant = "
					   "one secret=a-secret-of-the-tenant\n");
	desk->server = desk_endpoint("198.51.100.9", 3478);
	assert_sent_to(desk, "198.51.100.1", 3478);
	desk->name = "4000000000:alice";
	desk->password = "any";
	assert_sent_to(desk, "198.51.100.1", 3478);
	desk_close(desk);
}

static void test_a_call_in_place_has_an_own_relayed_address_and_outlives_a_reload(void **state)
{
	(void)state;
	struct desk *desk = desk_open(SITE OPEN);
	const struct net_address own = desk_address("198.51.100.1");
	desk->server = desk_endpoint("198.51.100.9", 3478);
	desk_have_allocation(desk);
	assert_true(net_address_equal(&desk->context.relayed[0].address, &own));
	desk_reconfigure(desk, SITE OPEN "redirect = udp\n");
	assert_int_equal(desk_repeat(desk), 1);
	assert_int_equal(desk_error(desk), 0);
	desk_close(desk);
}

static void test_a_draining_entrance_leaves_the_client_to_the_next_machine(void **state)
{
	(void)state;
	struct desk *desk = desk_open(SITE OPEN);
	turn_core_drain(desk->core, true);
	desk->server = desk_endpoint("198.51.100.9", 3478);
	desk_allocate(desk);
	assert_int_equal(desk_send(desk), 0);
	desk->server = desk_endpoint("198.51.100.1", 3478);
	assert_int_equal(desk_repeat(desk), 1);
	assert_int_equal(desk_error(desk), 508);
	desk_close(desk);
}

static void test_alternate_servers_of_the_family_and_transport_take_turns(void **state)
{
	(void)state;
	struct desk *desk = desk_open(
		OPEN "alternate-server = 192.0.2.7\nalternate-server = 2001:db8::7\n"
		     "alternate-server = 192.0.2.8 tcp tls\nalternate-server = 192.0.2.9:99 UDP\n");
	for (unsigned round = 0; round < 2; round++) {
		assert_sent_to(desk, "192.0.2.7", 3478);
		assert_sent_to(desk, "192.0.2.9", 99);
	}
	desk_close(desk);
}

static void test_a_server_in_the_list_serves_the_client_itself(void **state)
{
	(void)state;
	struct desk *desk =
		desk_open("external = 203.0.113.1\n" OPEN
			  "alternate-server = 192.0.2.7\nalternate-server = 203.0.113.1\n");
	desk_have_allocation(desk);
	assert_int_equal(desk_error(desk), 0);
	desk_close(desk);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_redirect_names_the_external_address_and_the_same_port),
		cmocka_unit_test(test_users_of_tokens_and_tenants_are_redirected_before_they_pay),
		cmocka_unit_test(
			test_a_call_in_place_has_an_own_relayed_address_and_outlives_a_reload),
		cmocka_unit_test(test_a_draining_entrance_leaves_the_client_to_the_next_machine),
		cmocka_unit_test(test_alternate_servers_of_the_family_and_transport_take_turns),
		cmocka_unit_test(test_a_server_in_the_list_serves_the_client_itself),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
