// SPDX-License-Identifier: BSD-3-Clause
// Behind 1:1 NAT the worker tells clients the external address, and takes a peer that is named by
// it for the relay's own.
//
//   client .10 port 40000 -- 192.0.2.1 (the world sees 203.0.113.1) -- client .10 port 40001
#include "tests/unit/fixtures/binding_world.h"

#include "dataplane/table/own_addresses.h"

static const char *const external[2] = {"203.0.113.1", "2001:db8:e::1"};

static void behind_nat(bool behaviour)
{
	world_open_with(behaviour, 64);
	world.addresses.translated = true;
	for (unsigned family = 0; family < 2; family++)
		world.addresses.external[family] = address(external[family]);
}

static void two_allocations(unsigned family)
{
	for (uint64_t id = 1; id <= 2; id++) {
		struct api_allocation_install a = allocation_for(family, id);
		a.client.port = (uint16_t)(40000 + id - 1);
		assert_int_equal(install(0, API_ALLOCATION_INSTALL, &a, sizeof(a)), 0);
		// The control plane has translated what the client named.
		assert_int_equal(install_permission(0, id, world_server[family]), 0);
	}
	world_clear();
}

// What the first client sends to a peer of that name, by a Send indication.
static void send_to(unsigned family, const char *peer)
{
	static uint8_t bytes[128];
	const struct net_endpoint to = endpoint(peer, relayed_of_id(family, 2).port);
	struct stun_builder b =
		stun_begin(bytes, sizeof(bytes), STUN_SEND, STUN_INDICATION, transaction);
	stun_add_xor_address(&b, STUN_XOR_PEER_ADDRESS, &to);
	stun_add(&b, STUN_DATA_ATTRIBUTE, "hello", 5);
	const struct frame f = {.source = endpoint(world_client[family], 40000),
		.destination = endpoint(world_server[family], 3478),
		.payload = bytes,
		.length = (uint16_t)stun_finish(&b)};
	run(&f);
}

static void clients_reach_each_other_by_the_external_address(void **state)
{
	(void)state;
	for (unsigned family = 0; family < 2; family++) {
		behind_nat(false);
		two_allocations(family);
		send_to(family, external[family]);
		struct seen s = seen_one();
		struct stun_message m;
		struct stun_attribute a;
		struct net_endpoint peer;
		assert_int_equal(s.checksum, SEEN_RIGHT);
		assert_int_equal(s.destination.port, 40001);
		assert_int_equal(stun_parse(s.payload, s.h.payload_length, &m), 0);
		assert_int_equal(m.method, STUN_DATA);
		assert_true(stun_find(&m, STUN_XOR_PEER_ADDRESS, &a));
		assert_int_equal(stun_read_xor_address(&m, &a, &peer), 0);
		const struct net_endpoint want =
			endpoint(external[family], relayed_of_id(family, 1).port);
		assert_endpoint(&peer, &want);
		assert_true(stun_find(&m, STUN_DATA_ATTRIBUTE, &a));
		assert_int_equal(a.length, 5);
		assert_memory_equal(a.value, "hello", 5);
		world_close();
	}
}

static void peers_elsewhere_keep_their_addresses(void **state)
{
	(void)state;
	behind_nat(false);
	two_allocations(0);
	assert_int_equal(install_permission(0, 1, world_peer[0]), 0);
	const struct frame f = {.source = endpoint(world_peer[0], 5000),
		.destination = relayed_of_id(0, 1),
		.payload = "back",
		.length = 4};
	run(&f);
	struct seen s = seen_one();
	struct stun_message m;
	struct stun_attribute a;
	struct net_endpoint peer;
	assert_int_equal(stun_parse(s.payload, s.h.payload_length, &m), 0);
	assert_true(stun_find(&m, STUN_XOR_PEER_ADDRESS, &a));
	assert_int_equal(stun_read_xor_address(&m, &a, &peer), 0);
	assert_endpoint(&peer, &f.source);
	world_close();
}

// What the NAT sends back to us by our external address is no client.
static void own_ports_are_no_clients_by_the_external_address(void **state)
{
	(void)state;
	behind_nat(false);
	for (unsigned family = 0; family < 2; family++) {
		const uint16_t ours[] = {3478, relayed_of_id(family, 1).port};
		struct api_allocation_install a = allocation_for(family, 1);
		for (unsigned i = 0; i < 2; i++) {
			a.client = endpoint(external[family], ours[i]);
			assert_int_equal(
				install(0, API_ALLOCATION_INSTALL, &a, sizeof(a)), -EINVAL);
			assert_true(
				own_server_of_client(&world.addresses, &a.client, &a.server) < 0);
		}
		// A program on the relay's machine.
		a.client.port = 5000;
		assert_int_equal(install(0, API_ALLOCATION_INSTALL, &a, sizeof(a)), 0);
		assert_true(own_server_of_client(&world.addresses, &a.client, &a.server) >= 0);
		const struct api_allocation_change change = {.allocation_id = 1};
		assert_int_equal(install(0, API_ALLOCATION_REMOVE, &change, sizeof(change)), 0);
	}
	world_close();
}

// RFC 5780: a client sends to what OTHER-ADDRESS names. The relay's second address has no external
// one here, so it is told as it is.
static void binding_tells_the_external_address(void **state)
{
	(void)state;
	for (unsigned second = 0; second < 2; second++) {
		behind_nat(true);
		if (second)
			world.addresses.external[2] = address("203.0.113.2");
		struct request r;
		struct stun_builder b = begin(&r);
		stun_add_u32(&b, STUN_CHANGE_REQUEST, 0);
		finish(&r, &b);
		struct frame f = ask(0, &r);
		run(&f);
		struct seen s;
		struct stun_message m = reply(&s);
		const struct net_endpoint origin = endpoint(external[0], 3478),
					  other = endpoint(
						  second ? "203.0.113.2" : "192.0.2.2", 3479);
		assert_address(&m, STUN_RESPONSE_ORIGIN, &origin);
		assert_address(&m, STUN_OTHER_ADDRESS, &other);
		assert_endpoint(&s.source, &f.destination);
		world_close();
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(clients_reach_each_other_by_the_external_address),
		cmocka_unit_test(peers_elsewhere_keep_their_addresses),
		cmocka_unit_test(own_ports_are_no_clients_by_the_external_address),
		cmocka_unit_test(binding_tells_the_external_address),
	};
	return cmocka_run_group_tests(tests, world_setup, NULL);
}
