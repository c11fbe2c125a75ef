// SPDX-License-Identifier: BSD-3-Clause
// Which addresses clients are given and may name: the external one behind 1:1 NAT, and the family
// that a client gets that asks for none.
#include "tests/unit/fixtures/turn_desk.h"

#define OPEN     "[turn]\nauth = open\n"
#define EXTERNAL "external = 203.0.113.9\n"

static void assert_told(const struct desk *desk, const char *text)
{
	const struct net_endpoint relayed = desk_xor_address(desk, STUN_XOR_RELAYED_ADDRESS, 0);
	const struct net_address want = desk_address(text);
	assert_true(net_address_equal(&relayed.address, &want));
	assert_int_not_equal(relayed.port, 0);
}

static void test_client_is_told_the_external_address(void **state)
{
	(void)state;
	struct desk *desk = desk_open(EXTERNAL OPEN);
	const struct net_address listen = desk_address("198.51.100.1");
	desk_have_allocation(desk);
	assert_told(desk, "203.0.113.9");
	// The dataplane goes by the address that the machine has.
	assert_true(net_address_equal(&desk->context.relayed[0].address, &listen));
	// A retransmission gets the same answer.
	assert_int_equal(desk_repeat(desk), 1);
	assert_int_equal(desk_error(desk), 0);
	assert_told(desk, "203.0.113.9");
	// It may change while the relay runs.
	desk_reconfigure(desk, "external = 203.0.113.10\n" OPEN);
	assert_int_equal(desk_repeat(desk), 1);
	assert_told(desk, "203.0.113.10");
	desk_reconfigure(desk, OPEN);
	assert_int_equal(desk_repeat(desk), 1);
	assert_told(desk, "198.51.100.1");
	desk_close(desk);
}

static void permit(struct desk *desk, const char *peer)
{
	const struct net_endpoint named = desk_endpoint(peer, 50000);
	stun_add_xor_address(
		desk_request(desk, STUN_CREATE_PERMISSION), STUN_XOR_PEER_ADDRESS, &named);
}

static void bind_channel(struct desk *desk, const char *peer, uint16_t port)
{
	const struct net_endpoint named = desk_endpoint(peer, port);
	stun_add_u32(desk_request(desk, STUN_CHANNEL_BIND), STUN_CHANNEL_NUMBER, 0x4001u << 16);
	stun_add_xor_address(&desk->builder, STUN_XOR_PEER_ADDRESS, &named);
}

static void test_peer_named_by_the_external_address_is_ours(void **state)
{
	(void)state;
	struct desk *desk = desk_open(EXTERNAL OPEN);
	const struct net_address listen = desk_address("198.51.100.1");
	desk_have_allocation(desk);
	permit(desk, "203.0.113.9");
	desk_succeed(desk);
	const struct api_permissions_install *permissions = (void *)desk_last(desk)->payload;
	assert_true(net_address_equal(&permissions->peers[0], &listen));
	bind_channel(desk, "203.0.113.9", 50002);
	desk_succeed(desk);
	const struct api_channel_bind *bind = (void *)desk_last(desk)->payload;
	assert_true(net_address_equal(&bind->peer.address, &listen));
	assert_int_equal(bind->peer.port, 50002);
	// Only relayed ports, and not in another address's clothes.
	bind_channel(desk, "203.0.113.9", 3478);
	desk_refuse(desk, 403);
	desk_close(desk);

	desk = desk_open(
		EXTERNAL "listen = 2001:db8::1\n[turn]\nauth = open\ndefault-family = ipv6\n"
			 "[peers]\nallow = ::/0\nallow = 0.0.0.0/0\n");
	desk_have_allocation(desk);
	permit(desk, "64:ff9b::203.0.113.9");
	desk_refuse(desk, 403);
	permit(desk, "64:ff9b::203.0.113.8");
	desk_succeed(desk);
	desk_close(desk);

	// A rule may name it either way.
	static const char *const rules[] = {"203.0.113.9", "198.51.100.1"};
	for (unsigned i = 0; i < 2; i++) {
		char extra[128];
		snprintf(extra, sizeof(extra), EXTERNAL OPEN "[peers]\ndeny = %s\n", rules[i]);
		desk = desk_open(extra);
		desk_have_allocation(desk);
		permit(desk, "203.0.113.9");
		desk_refuse(desk, 403);
		permit(desk, "198.51.100.1");
		desk_refuse(desk, 403);
		desk_close(desk);
	}
}

static void test_client_that_names_no_family(void **state)
{
	(void)state;
	static const uint8_t ipv4[4] = {STUN_FAMILY_IPV4};
	struct desk *desk = desk_open("listen = 2001:db8::1\n" OPEN);
	desk_have_allocation(desk);
	assert_told(desk, "198.51.100.1");
	desk_reconfigure(
		desk, "listen = 2001:db8::1\n[turn]\nauth = open\ndefault-family = ipv6\n");
	desk_have_allocation(desk);
	assert_told(desk, "2001:db8::1");
	// A client that names one gets it.
	stun_add(desk_allocate(desk), STUN_REQUESTED_ADDRESS_FAMILY, ipv4, sizeof(ipv4));
	desk->context = (struct api_allocation_context){0};
	desk_succeed(desk);
	assert_told(desk, "198.51.100.1");
	desk_close(desk);
}

static void test_ipv6_only_relay_serves_browsers(void **state)
{
	(void)state;
	char error[CONFIG_ERROR_SIZE];
	struct desk *desk = desk_open(OPEN);
	config_free(desk->config);
	assert_int_equal(config_parse("[node]\nname = test\n[dataplane]\nport = ring\n[address]\n"
				      "listen = 2001:db8::1\n" OPEN,
				 "test", &desk->config, error),
		0);
	desk_restart(desk);
	turn_core_snapshot_end(desk->core, desk->now_ms);
	desk->server = desk_endpoint("2001:db8::1", 3478);
	desk->client = desk_endpoint("2001:db8:c::7", 40000);
	desk_have_allocation(desk);
	assert_told(desk, "2001:db8::1");
	desk_close(desk);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_client_is_told_the_external_address),
		cmocka_unit_test(test_peer_named_by_the_external_address_is_ours),
		cmocka_unit_test(test_client_that_names_no_family),
		cmocka_unit_test(test_ipv6_only_relay_serves_browsers),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
