// SPDX-License-Identifier: BSD-3-Clause
// Ports for Binding requests alone: which they are, that a worker answers there as on its own port,
// serves nothing else, and that CHANGE-REQUEST finds another port on a node with one address.
#include "tests/unit/fixtures/binding_world.h"

#include "lib/wire/stun_ports.h"

enum { FIRST = 3480, LAST = 3483 }; // relay_world.h

static void which_they_are(void **state)
{
	static const uint16_t ports[] = {1, 3478, 65470, 65518, 65533, 65534, 65535};
	(void)state;
	for (unsigned i = 0; i < RTE_DIM(ports); i++) {
		for (unsigned count = 0; count <= STUN_PORTS_MAX; count++) {
			unsigned first = ports[i] + 2u, behind = first + count, found = 0;
			if (count > 0 && behind > 65536)
				continue;
			for (unsigned port = 0; port < 65536; port++) {
				bool is = port >= first && port < behind;
				found += is;
				if (stun_ports_contain(ports[i], count, (uint16_t)port) != is ||
					stun_ports_meet(ports[i], count, (uint16_t)port,
						(uint16_t)port) != is)
					fail_msg("%u + %u: %u", ports[i], count, port);
			}
			assert_int_equal(found, count);
		}
	}
	assert_true(stun_ports_meet(3478, 16, 1, 65535));
	assert_true(stun_ports_meet(3478, 16, 3495, 4000));
	assert_true(stun_ports_meet(3478, 16, 3000, 3480));
	assert_false(stun_ports_meet(3478, 16, 3496, 4000));
	assert_false(stun_ports_meet(3478, 16, 3000, 3479));
	assert_false(stun_ports_meet(3478, 0, 1, 65535));
}

// Bare (the fast path over IPv4) and with an attribute; from the port that was asked.
static void answers_come_from_the_port_asked(void **state)
{
	(void)state;
	for (unsigned way = 0; way < 8; way++) {
		unsigned family = way & 1;
		world_open_with(way & 4, 16);
		for (uint16_t port = FIRST; port <= LAST; port++) {
			struct request r;
			struct stun_builder b = begin(&r);
			if (way & 2)
				stun_add_fingerprint(&b);
			finish(&r, &b);
			struct frame f = ask(family, &r);
			f.destination.port = port;
			run(&f);
			struct seen s;
			struct stun_message m = reply(&s);
			assert_int_equal(m.class, STUN_SUCCESS);
			struct stun_attribute a;
			struct net_endpoint mapped;
			assert_true(stun_find(&m, STUN_XOR_MAPPED_ADDRESS, &a));
			assert_int_equal(stun_read_xor_address(&m, &a, &mapped), 0);
			assert_endpoint(&mapped, &f.source);
			assert_endpoint(&s.source, &f.destination);
			assert_endpoint(&s.destination, &f.source);
			// Two addresses tell of each other here as well.
			assert_int_equal(has(&m, STUN_OTHER_ADDRESS), way & 4 ? 1 : 0);
			if (!(way & 4))
				assert_bounded(&s, family, r.length);
			world_clear();
			world.now += seconds(4);
		}
		world_close();
	}
}

static void expect_drop(uint16_t port, const void *payload, size_t length, enum stats_drop reason)
{
	for (unsigned family = 0; family < 2; family++) {
		struct frame f = {.source = endpoint(world_client[family], 40000),
			.destination = endpoint(world_server[family], port),
			.payload = payload,
			.length = (uint16_t)length};
		run(&f);
		if (world.dropped != 1 || world.workers[0].stats.drop[reason] != 1)
			fail_msg("port %u, first byte %u, %zu bytes: not dropped as %s", port,
				*(const uint8_t *)payload, length, stats_drop_names[reason]);
		assert_int_equal(world.frame_count + world.punt_count + world.native_punt_count +
					 world.kernel_count,
			0);
		world_clear();
	}
}

// No TURN, no native protocol, nothing for the control plane, whoever sends it.
static void nothing_else_is_served(void **state)
{
	uint8_t m[64] = {0};
	(void)state;
	world_open();
	// With an allocation and a channel, which the same client has at the listen port.
	for (unsigned family = 0; family < 2; family++) {
		assert_int_equal(install_allocation_for(0, family, family + 1), 0);
		assert_int_equal(
			install_channel(0, family + 1, 0x4001, world_peer[family], 5000), 0);
	}
	world_clear();
	static const uint16_t methods[] = {STUN_ALLOCATE, STUN_REFRESH, STUN_SEND, STUN_DATA,
		STUN_CREATE_PERMISSION, STUN_CHANNEL_BIND, 2};
	for (uint16_t port = FIRST; port <= LAST; port++) {
		for (unsigned i = 0; i < RTE_DIM(methods); i++) {
			for (enum stun_class class = 0; class <= STUN_ERROR; class ++) {
				struct stun_builder b =
					stun_begin(m, sizeof(m), methods[i], class, transaction);
				expect_drop(port, m, stun_finish(&b), DROP_stun_unexpected);
			}
		}
		for (enum stun_class class = STUN_INDICATION; class <= STUN_ERROR; class ++) {
			struct stun_builder b =
				stun_begin(m, sizeof(m), STUN_BINDING, class, transaction);
			expect_drop(port, m, stun_finish(&b), DROP_stun_unexpected);
		}
		memset(m, 0, sizeof(m));
		for (unsigned first = 4; first < 256; first++) {
			m[0] = (uint8_t)first;
			expect_drop(port, m, 48, DROP_first_byte_unknown);
		}
		channel_data_write_header(m, 0x4001, 20);
		expect_drop(port, m, 24, DROP_first_byte_unknown);
		expect_drop(port, m, 3, DROP_truncated);
		memset(m, 0, sizeof(m));
		m[1] = 1;
		m[3] = 4; // more than there is
		expect_drop(port, m, 20, DROP_stun_malformed);
	}
	// The ports beside them are nobody's.
	struct stun_builder b = stun_begin(m, sizeof(m), STUN_BINDING, STUN_REQUEST, transaction);
	struct frame f = {.source = endpoint(world_client[0], 40000),
		.payload = m,
		.length = (uint16_t)stun_finish(&b)};
	static const uint16_t beside[] = {FIRST - 1, LAST + 1};
	for (unsigned i = 0; i < 2; i++) {
		f.destination = endpoint(world_server[0], beside[i]);
		run(&f);
		assert_dropped(not_ours);
	}
	world_close();
}

static struct stun_message change(
	unsigned family, uint16_t port, uint32_t flags, struct seen *s, struct frame *f)
{
	static struct request r;
	struct stun_builder b = begin(&r);
	stun_add_u32(&b, STUN_CHANGE_REQUEST, flags);
	finish(&r, &b);
	*f = ask(family, &r);
	f->destination.port = port;
	run(f);
	struct stun_message m = reply(s);
	assert_bounded(s, family, r.length);
	return m;
}

static void change_of_port_with_one_address(void **state)
{
	struct seen s;
	struct frame f;
	(void)state;
	world_open();
	for (unsigned family = 0; family < 2; family++) {
		static const uint16_t rows[][2] = {
			{3478, LAST}, {FIRST, LAST}, {LAST - 1, LAST}, {LAST, 3478}};
		for (unsigned i = 0; i < RTE_DIM(rows); i++) {
			struct stun_message m = change(family, rows[i][0], 2, &s, &f);
			assert_int_equal(m.class, STUN_SUCCESS);
			assert_int_equal(s.source.port, rows[i][1]);
			assert_true(net_address_equal(&s.source.address, &f.destination.address));
			assert_endpoint(&s.destination, &f.source);
			assert_false(has(&m, STUN_OTHER_ADDRESS));
			world_clear();
			m = change(family, rows[i][0], 0, &s, &f);
			assert_int_equal(m.class, STUN_SUCCESS);
			assert_endpoint(&s.source, &f.destination);
			world_clear();
		}
	}
	world_close();
}

// There is no other address, so who asks for one is told so, from where he asked.
static void change_of_address_with_one_address(void **state)
{
	struct seen s;
	struct frame f;
	(void)state;
	world_open();
	for (uint32_t flags = 4; flags <= 6; flags += 2) {
		struct stun_message m = change(flags == 6, FIRST, flags, &s, &f);
		struct stun_attribute a;
		unsigned code;
		assert_int_equal(m.class, STUN_ERROR);
		assert_true(stun_find(&m, STUN_ERROR_CODE, &a));
		assert_int_equal(stun_read_error(&a, &code), 0);
		assert_int_equal(code, 420);
		assert_true(stun_find(&m, STUN_UNKNOWN_ATTRIBUTES, &a));
		assert_int_equal(a.length, 2);
		assert_int_equal(a.value[0] << 8 | a.value[1], STUN_CHANGE_REQUEST);
		assert_endpoint(&s.source, &f.destination);
		world_clear();
	}
	world_close();
}

static void other_port_of_the_client_with_one_address(void **state)
{
	struct request r;
	struct seen s;
	(void)state;
	world_open();
	struct stun_builder b = begin(&r);
	stun_add(&b, STUN_RESPONSE_PORT, (uint8_t[]){0x12, 0x34}, 2);
	finish(&r, &b);
	struct frame f = ask(0, &r);
	run(&f);
	assert_int_equal(reply(&s).class, STUN_SUCCESS);
	assert_endpoint(&s.source, &f.destination);
	assert_true(net_address_equal(&s.destination.address, &f.source.address));
	assert_int_equal(s.destination.port, 0x1234);
	world_close();
}

static void without_them(void **state)
{
	struct seen s;
	struct frame f;
	(void)state;
	world_open();
	world.addresses.stun_ports = 0;
	assert_int_equal(change(0, 3478, 2, &s, &f).class, STUN_ERROR);
	world_clear();
	f.destination.port = FIRST;
	run(&f);
	assert_dropped(not_ours);
	world_close();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(which_they_are),
		cmocka_unit_test(answers_come_from_the_port_asked),
		cmocka_unit_test(nothing_else_is_served),
		cmocka_unit_test(change_of_port_with_one_address),
		cmocka_unit_test(change_of_address_with_one_address),
		cmocka_unit_test(other_port_of_the_client_with_one_address),
		cmocka_unit_test(without_them),
	};
	return cmocka_run_group_tests(tests, world_setup, NULL);
}
