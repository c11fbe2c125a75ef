// SPDX-License-Identifier: BSD-3-Clause
// What real NATs do beside what RFC 4787 says, as the lab's does it: ports lent to several
// sessions, flows of others in between, routers that keep a port for themselves, thousands of
// sessions.
#include "tests/unit/fixtures/nat_packets.h"

// A block of 16 ports carries 160 sessions, and each of them is answered alone.
static void lends_a_port_to_several(void **state)
{
	(void)state;
	struct nat_behaviour is = behaviour();
	is.allocation = NAT_BLOCKS;
	is.mapping = is.filtering = NAT_ADDRESS_AND_PORT_DEPENDENT;
	is.block = 16;
	is.reuse = true;
	struct nat *nat = nat_create(&is, SEED);
	uint16_t ports[16][10];
	for (unsigned remote = 0; remote < 10; remote++) {
		unsigned seen = 0;
		for (unsigned socket = 0; socket < 16; socket++) {
			ports[socket][remote] = sent(nat, 0, v4(192, 168, 1, 2, 5000 + socket),
				v4(12, 0, 0, 1, 80 + remote));
			seen |= 1u << ports[socket][remote] % 16;
		}
		assert_int_equal(seen, 0xFFFF);
		assert_int_equal(
			refused(nat, 0, v4(192, 168, 1, 2, 6000), v4(12, 0, 0, 1, 80 + remote)),
			NAT_DROP_PORTS);
	}
	assert_int_equal(nat_sessions(nat, 0), 160);
	for (unsigned remote = 0; remote < 10; remote++)
		for (unsigned socket = 0; socket < 16; socket++)
			assert_int_equal(
				received(nat, 0, v4(12, 0, 0, 1, 80 + remote),
					ports[socket][remote], v4(192, 168, 1, 2, 5000 + socket)),
				NAT_INSIDE);
	assert_int_equal(received(nat, 0, v4(12, 0, 0, 1, 90), ports[0][0], v4(0, 0, 0, 0, 0)),
		NAT_DROP_FILTERED);
	nat_destroy(nat);
}

// Linux' masquerade: what a port preserved for one host is to another one depends on who is asked.
static void preserves_a_port_twice(void **state)
{
	(void)state;
	struct nat_behaviour is = behaviour();
	is.mapping = is.filtering = NAT_ADDRESS_AND_PORT_DEPENDENT;
	is.reuse = true;
	struct nat *nat = nat_create(&is, SEED);
	struct net_endpoint alice = v4(192, 168, 1, 2, 5000), bob = v4(192, 168, 1, 3, 5000);
	assert_int_equal(sent(nat, 0, alice, v4(12, 0, 0, 1, 80)), 5000);
	assert_int_equal(sent(nat, 0, alice, v4(12, 0, 0, 2, 80)), 5000);
	assert_int_equal(sent(nat, 0, bob, v4(12, 0, 0, 3, 80)), 5000);
	assert_int_equal(sent(nat, 0, bob, v4(12, 0, 0, 1, 80)), 5001);
	assert_int_equal(received(nat, 0, v4(12, 0, 0, 2, 80), 5000, alice), NAT_INSIDE);
	assert_int_equal(received(nat, 0, v4(12, 0, 0, 3, 80), 5000, bob), NAT_INSIDE);
	nat_destroy(nat);
}

// Between ours, others have taken as many ports as were asked for, mostly one at a time.
static void others_take_ports_of_the_sequence(void **state)
{
	(void)state;
	struct nat_behaviour is = behaviour();
	is.mapping = NAT_ADDRESS_AND_PORT_DEPENDENT;
	is.allocation = NAT_SEQUENTIAL;
	is.step = 2;
	for (unsigned percent = 0; percent <= 100; percent += 20) {
		is.stray = (uint8_t)percent;
		struct nat *nat = nat_create(&is, SEED);
		enum { MAPPINGS = 2000 };
		unsigned passed_over = 0, single = 0, most = 0;
		uint16_t before = sent(nat, 0, v4(192, 168, 1, 2, 5000), v4(12, 0, 0, 1, 1));
		for (unsigned i = 0; i < MAPPINGS; i++) {
			uint16_t port =
				sent(nat, 0, v4(192, 168, 1, 2, 5000), v4(12, 0, 0, 1, 2 + i));
			unsigned others = (port - before + 64512u) % 64512u / 2 - 1;
			passed_over += others > 0;
			single += others == 1;
			most = others > most ? others : most;
			before = port;
		}
		assert_in_range(passed_over, MAPPINGS * percent / 100 * 9 / 10,
			MAPPINGS * percent / 100 * 11 / 10);
		assert_true(single >= passed_over * 8 / 10);
		assert_in_range(most, percent ? 2 : 0, percent ? 16 : 0);
		nat_destroy(nat);
	}
}

// The first host that knocks at an open router spoils that port for itself alone, until it has been
// silent for half a minute.
static void an_open_router_keeps_ports(void **state)
{
	(void)state;
	struct net_endpoint host = v4(192, 168, 1, 2, 5000), known = v4(12, 0, 0, 1, 80),
			    early = v4(12, 0, 0, 2, 80), other = v4(12, 0, 0, 3, 80);
	for (unsigned mapping = 0; mapping < DEPENDENCES; mapping++) {
		for (unsigned poison = 0; poison < 2; poison++) {
			struct nat_behaviour is = behaviour();
			is.mapping = mapping;
			is.filtering = NAT_ADDRESS_AND_PORT_DEPENDENT;
			is.reuse = true;
			is.poison = poison;
			struct nat *nat = nat_create(&is, SEED);
			assert_int_equal(sent(nat, 0, host, known), 5000);
			assert_int_equal(received(nat, 0, early, 5000, host),
				poison ? NAT_DROP_ROUTER : NAT_DROP_FILTERED);
			assert_int_equal(received(nat, 0, early, 6000, host),
				poison ? NAT_DROP_ROUTER : NAT_DROP_NO_MAPPING);
			assert_int_equal(nat_counted(nat, NAT_DROP_ROUTER), 2 * poison);
			uint16_t port = sent(nat, SECOND, host, early);
			assert_int_equal(port, poison ? 5001 : 5000);
			assert_int_equal(sent(nat, SECOND, host, other), 5000);
			assert_int_equal(received(nat, SECOND, early, port, host), NAT_INSIDE);
			assert_int_equal(received(nat, SECOND, early, 5000, host),
				poison ? NAT_DROP_ROUTER : NAT_INSIDE);
			assert_int_equal(received(nat, SECOND, known, 5000, host), NAT_INSIDE);

			struct net_endpoint second = v4(192, 168, 1, 2, 6000);
			assert_int_equal(
				sent(nat, 30 * SECOND - 1, second, early), poison ? 6001 : 6000);
			second.port++;
			assert_int_equal(received(nat, 31 * SECOND - 1, early, 6002, second),
				poison ? NAT_DROP_ROUTER : NAT_DROP_NO_MAPPING);
			second.port++;
			assert_int_equal(sent(nat, 61 * SECOND - 1, second, early), 6002);
			nat_destroy(nat);
		}
	}
}

// Ten thousand sessions of one socket and of ten thousand, found and forgotten one by one.
static void carries_a_search(void **state)
{
	(void)state;
	enum { SESSIONS = 10000 };
	for (unsigned sockets = 1; sockets <= SESSIONS; sockets *= 100) {
		struct nat_behaviour is = behaviour();
		is.allocation = NAT_RANDOM;
		is.mapping = NAT_ADDRESS_AND_PORT_DEPENDENT;
		is.filtering = NAT_ADDRESS_DEPENDENT;
		is.sessions = SESSIONS;
		is.timeout_ms = 1000;
		struct nat *nat = nat_create(&is, SEED);
		static uint16_t ports[SESSIONS];
		for (unsigned i = 0; i < SESSIONS; i++)
			ports[i] = sent(nat, i, v4(192, 168, 1, 2, 5000 + i % sockets),
				v4(12, 0, 0, 1, 5000 + i / sockets));
		assert_int_equal(refused(nat, SESSIONS, v4(192, 168, 1, 3, 1), v4(12, 0, 0, 1, 1)),
			NAT_DROP_SESSIONS);
		for (unsigned i = 0; i < SESSIONS; i++) {
			struct net_endpoint inside = v4(192, 168, 1, 2, 5000 + i % sockets);
			assert_int_equal(nat_sessions(nat, SECOND + i - 1), SESSIONS - i);
			assert_int_equal(
				received(nat, SECOND + i - 1, v4(12, 0, 0, 1, 9), ports[i], inside),
				NAT_INSIDE);
			assert_int_equal(
				received(nat, SECOND + i, v4(12, 0, 0, 1, 9), ports[i], inside),
				NAT_DROP_NO_MAPPING);
		}
		nat_destroy(nat);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(lends_a_port_to_several),
		cmocka_unit_test(preserves_a_port_twice),
		cmocka_unit_test(others_take_ports_of_the_sequence),
		cmocka_unit_test(an_open_router_keeps_ports),
		cmocka_unit_test(carries_a_search),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
