// SPDX-License-Identifier: BSD-3-Clause
// Frames of each kind through the guard in the XDP program and through a worker: messages, sources,
// ICMP errors and random frames. The dataplane drops what the guard drops, and nothing that the
// guard is there for gets past it. Needs root.
#include "tests/unit/fixtures/guard_world.h"
#include "tests/unit/fixtures/install_end_all.h"

#include <stdio.h>
#include <unistd.h>

// ---- what both say of a message to the listen port, from both families ----

static void expect_message(const void *payload, size_t length, enum steer_counter counter,
	enum stats_drop reason, const char *name)
{
	uint8_t bytes[2048];
	for (unsigned family = 0; family < 2; family++) {
		struct frame f = {
			.source = endpoint(world_client[family], 40000),
			.destination = endpoint(world_server[family], 3478),
			.payload = payload,
			.length = (uint16_t)length,
		};
		uint32_t size = bytes_of(&f, bytes);
		enum steer_counter have = xdp(bytes, size);
		if (have != counter)
			fail_msg("%s, %zu bytes: XDP counts %s, not %s", name, length,
				steer_counter_name(have), steer_counter_name(counter));
		enum stats_drop drop = dataplane(bytes, size);
		if (drop != reason)
			fail_msg("%s, %zu bytes: the dataplane says %s, not %s", name, length,
				drop < STATS_DROP_COUNT ? stats_drop_names[drop] : "taken",
				reason < STATS_DROP_COUNT ? stats_drop_names[reason] : "taken");
	}
}

static void messages_of_clients(void **state)
{
	const enum stats_drop taken = STATS_DROP_COUNT;
	uint8_t m[256] = {0};
	(void)state;
	open_both();
	// Whole ones.
	expect_message(m, stun(m, 0x0001, 0), STEER_TAKE_CLIENT, taken, "Binding");
	expect_message(m, stun(m, 0x0003, 0), STEER_TAKE_CLIENT, taken, "Allocate");
	expect_message(
		m, stun(m, 0x0003, 60), STEER_TAKE_CLIENT, taken, "Allocate with attributes");
	expect_message(m, stun(m, 0x0011, 0), STEER_TAKE_CLIENT, DROP_stun_unexpected, "keepalive");
	expect_message(
		m, stun(m, 0x0016, 0), STEER_TAKE_CLIENT, DROP_send_malformed, "Send without data");
	channel_data_write_header(m, CHANNEL, 100);
	expect_message(m, 104, STEER_TAKE_CLIENT, taken, "ChannelData");
	expect_message(m, 107, STEER_TAKE_CLIENT, taken, "ChannelData with padding");
	// Cut at each byte.
	for (size_t length = 0; length < 104; length++)
		expect_message(m, length, length < 4 ? STEER_DROP_SHORT : STEER_DROP_CHANNEL,
			length < 4 ? DROP_truncated : DROP_channel_malformed, "cut ChannelData");
	expect_message(m, 108, STEER_DROP_CHANNEL, DROP_channel_malformed, "ChannelData and more");
	stun(m, 0x0003, 60);
	for (size_t length = 0; length < 80; length++)
		expect_message(m, length, length < 4 ? STEER_DROP_SHORT : STEER_DROP_STUN,
			length < 4 ? DROP_truncated : DROP_stun_malformed, "cut Allocate");
	expect_message(m, 81, STEER_DROP_STUN, DROP_stun_malformed, "Allocate and more");
	// A length that is no multiple of 4, though the datagram's.
	m[3] = 61;
	expect_message(m, 81, STEER_DROP_STUN, DROP_stun_malformed, "odd length");
	// Each bit of the cookie.
	for (unsigned bit = 0; bit < 32; bit++) {
		size_t length = stun(m, 0x0003, 8);
		m[4 + bit / 8] ^= (uint8_t)(1 << (bit & 7));
		expect_message(m, length, STEER_DROP_STUN, DROP_stun_malformed, "cookie");
		// Binding requests of RFC 3489 have none.
		m[1] = 0x01;
		expect_message(m, length, STEER_TAKE_CLIENT, taken, "classic Binding");
	}
	// Messages that no client sends.
	expect_message(m, stun(m, 0x0101, 0), STEER_DROP_STUN, DROP_stun_unexpected, "success");
	expect_message(m, stun(m, 0x0113, 0), STEER_DROP_STUN, DROP_stun_unexpected, "error");
	expect_message(
		m, stun(m, 0x0017, 0), STEER_DROP_STUN, DROP_stun_unexpected, "Data indication");
	// First bytes.
	for (unsigned first = 0; first < 256; first++) {
		memset(m, 0, 32);
		m[0] = (uint8_t)first;
		if (first >= 64 && first <= 79)
			expect_message(m, 4, STEER_TAKE_CLIENT, DROP_no_channel, "channel");
		else if (first >= 4 && first <= 9)
			expect_message(m, 32, STEER_TAKE_CLIENT,
				first <= 6 ? DROP_native_off : DROP_first_byte_unknown, "reserved");
		else if (first > 3)
			expect_message(m, 32, STEER_DROP_FIRST_BYTE, DROP_first_byte_unknown,
				"first byte");
	}
	close_both();
}

// What the listen port serves and a port for STUN alone does not.
static void only_binding_requests_to_stun_ports(void **state)
{
	static const struct {
		uint8_t start[2];
		enum steer_counter counter;
		enum stats_drop reason;
	} rows[] = {
		{{0x00, 0x01}, STEER_TAKE_CLIENT, STATS_DROP_COUNT},
		{{0x00, 0x03}, STEER_DROP_STUN, DROP_stun_unexpected}, // Allocate
		{{0x00, 0x11}, STEER_DROP_STUN, DROP_stun_unexpected}, // Binding indication
		{{0x00, 0x16}, STEER_DROP_STUN, DROP_stun_unexpected}, // Send
		{{0x01, 0x01}, STEER_DROP_STUN, DROP_stun_unexpected}, // Binding response
		{{0x04, 0x01}, STEER_DROP_FIRST_BYTE, DROP_first_byte_unknown},
		{{0x06, 0x00}, STEER_DROP_FIRST_BYTE, DROP_first_byte_unknown},
		{{0x40, 0x01}, STEER_DROP_FIRST_BYTE, DROP_first_byte_unknown}, // a channel
	};
	uint8_t m[32];
	(void)state;
	open_both();
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		for (unsigned way = 0; way < 4; way++) {
			unsigned family = way & 1;
			struct frame f = {.source = endpoint(world_client[family], 40000),
				.destination =
					endpoint(world_server[family], way & 2 ? 3483 : 3480),
				.payload = m,
				.length = (uint16_t)stun(m, 0, 0)};
			memcpy(m, rows[i].start, 2);
			expect_frame(&f, rows[i].counter, rows[i].reason);
			f.destination.port = 3484;
			expect_frame(&f, STEER_PASS_OTHER_PORT, DROP_not_ours);
		}
	}
	close_both();
}

static void sources_nobody_can_answer(void **state)
{
	static const char *const bad[] = {"0.0.0.0", "0.1.2.3", "127.0.0.1", "127.255.255.255",
		"224.0.0.1", "239.1.2.3", "240.0.0.1", "255.255.255.255", "192.0.2.1", "::", "::1",
		"::ffff:10.0.0.1", "::ffff:192.0.2.1", "::2", "0:ab::1", "ff02::1", "ff0e::5",
		"2001:db8::1"};
	static const char *const good[] = {"1.0.0.1", "126.255.255.255", "128.0.0.1",
		"223.255.255.255", "10.0.0.1", "192.0.2.2", "1::1", "64:ff9b::1", "fe80::1",
		"2001:db8::2"};
	uint8_t m[32];
	(void)state;
	open_both();
	size_t length = stun(m, 0x0003, 0);
	for (unsigned side = 0; side < 2; side++) { // to the listen port, to a relayed one
		for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
			struct frame f = {.source = endpoint(bad[i], 40000),
				.payload = m,
				.length = (uint16_t)length};
			unsigned family = f.source.address.family == NET_IPV6;
			f.destination = side ? relayed_of_id(family, family + 1)
					     : endpoint(world_server[family], 3478);
			expect_frame(&f, STEER_DROP_SOURCE, DROP_bad_relayed_source);
		}
		for (unsigned family = 0; family < 2; family++) {
			struct frame f = {.source = endpoint(world_client[family], 0),
				.destination = side ? relayed_of_id(family, family + 1)
						    : endpoint(world_server[family], 3478),
				.payload = m,
				.length = (uint16_t)length};
			expect_frame(&f, STEER_DROP_SOURCE, DROP_bad_relayed_source);
		}
	}
	for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
		struct frame f = {.source = endpoint(good[i], 40000),
			.payload = m,
			.length = (uint16_t)length};
		unsigned family = f.source.address.family == NET_IPV6;
		f.destination = endpoint(world_server[family], 3478);
		expect_frame(&f, STEER_TAKE_CLIENT, STATS_DROP_COUNT);
	}
	close_both();
}

// ---- ICMP errors ----

// An ICMP error of a router about what left from that port of ours. Returns its size.
static uint32_t error_about(uint16_t port, uint8_t code, uint8_t *bytes)
{
	uint8_t quoted[64] = {0x45, [3] = 60, [8] = 64, [9] = 17};
	memcpy(quoted + 12, address(world_server[0]).bytes, 4);
	memcpy(quoted + 16, address(world_peer[0]).bytes, 4);
	quoted[20] = (uint8_t)(port >> 8);
	quoted[21] = (uint8_t)port;
	quoted[22] = 5000 >> 8;
	quoted[23] = 5000 & 255;
	quoted[25] = 40;
	struct frame f = {.source = endpoint("203.0.113.1", 1),
		.destination = endpoint(world_server[0], 1),
		.payload = quoted,
		.length = 28};
	uint32_t size = bytes_of(&f, bytes);
	// The UDP header becomes an ICMP one: unreachable.
	uint8_t *icmp = bytes + 34;
	bytes[14 + 9] = 1;
	memset(bytes + 14 + 10, 0, 2);
	uint16_t sum = (uint16_t)~checksum_fold(checksum_sum(bytes + 14, 20));
	memcpy(bytes + 14 + 10, &sum, 2);
	memset(icmp, 0, 8);
	icmp[0] = 3;
	icmp[1] = code;
	sum = (uint16_t)~checksum_fold(checksum_sum(icmp, 36));
	memcpy(icmp + 2, &sum, 2);
	return size;
}

static void errors_about_ports_nobody_has(void **state)
{
	static const uint16_t ports[] = {WORLD_RELAY_PORT + 2, WORLD_RELAY_PORT + 3};
	uint8_t bytes[2048];
	(void)state;
	open_both();
	for (unsigned i = 0; i < 2; i++) {
		uint32_t size = error_about(ports[i], 3, bytes);
		assert_int_equal(
			xdp(bytes, size), i ? STEER_DROP_UNALLOCATED : STEER_TAKE_ICMP_ERROR);
		assert_int_equal(
			dataplane(bytes, size), i ? DROP_no_allocation : DROP_icmp_errors_off);
	}
	close_both();
}

// The guard does not know clients: what was too big on the way to one is for the dataplane.
static void errors_about_clients(void **state)
{
	uint8_t bytes[2048];
	(void)state;
	open_both();
	uint32_t size = error_about(3478, 4, bytes);
	assert_int_equal(xdp(bytes, size), STEER_TAKE_ICMP_ERROR);
	size = error_about(3478, 3, bytes);
	assert_int_equal(xdp(bytes, size), STEER_PASS_ICMP);
	close_both();
}

// ---- any frame ----

static struct frame random_frame(uint8_t *m)
{
	unsigned family = (unsigned)rand() & 1, kind = (unsigned)rand() % 8;
	struct frame f = {
		.source = endpoint(rand() % 4 ? world_client[family] : world_peer[family],
			rand() % 4 ? 40000 : 5000),
		.destination = endpoint(world_server[family], 3478),
		.payload = m,
		.vlan = (uint16_t)(rand() % 4 ? 0 : 100),
		.checksum = (enum frame_checksum)(rand() % 4 ? FRAME_WHOLE : rand() % 4),
	};
	static const uint16_t types[] = {1, 3, 4, 6, 7, 8, 9, 0x11, 0x16, 0x17, 0x101, 0x113};
	if (rand() % 4 == 0)
		f.destination.port = (uint16_t)(3479 + rand() % 6);
	if (kind < 3) {
		f.length =
			(uint16_t)stun(m, types[(unsigned)rand() % 12], (unsigned)rand() % 12 * 4);
	} else if (kind < 5) {
		uint16_t length = (uint16_t)(rand() % 100);
		channel_data_write_header(
			m, (uint16_t)(rand() % 4 ? CHANNEL : 0x4000 + rand() % 0x2000), length);
		f.length = (uint16_t)(length + 4 + rand() % 5);
	} else if (kind < 7) {
		f.destination.port = (uint16_t)(rand() % 2 ? WORLD_RELAY_PORT + rand() % 8
							   : 49000 + rand() % 16000);
		f.length = (uint16_t)(rand() % 100);
	} else {
		f.length = (uint16_t)(rand() % 40);
		for (unsigned i = 0; i < f.length; i++)
			m[i] = (uint8_t)rand();
	}
	return f;
}

static void both_agree_on_any_frame(void **state)
{
	enum { FRAMES = 60000 };
	uint8_t m[256] = {0}, bytes[2048];
	unsigned seen[STEER_COUNTERS] = {0};
	(void)state;
	open_both();
	srand(20240817);
	rule("203.0.113.0", 27, STEER_RULE_NONE, STEER_RULE_BLOCK);
	rule("2001:db8:d::", 64, STEER_RULE_NONE, STEER_RULE_BLOCK);
	for (unsigned i = 0; i < FRAMES; i++) {
		struct frame f = random_frame(m);
		uint32_t size = bytes_of(&f, bytes);
		unsigned changes = rand() % 3 ? 0 : 1 + (unsigned)rand() % 3;
		while (changes--)
			bytes[(unsigned)rand() % size] = (uint8_t)rand();
		if (rand() % 8 == 0)
			size = 14 + (unsigned)rand() % (size - 13);
		// The workers' own budgets are not the question.
		world.now += seconds(1) / 100;
		enum steer_counter counter = xdp(bytes, size);
		enum stats_drop reason = dataplane(bytes, size);
		seen[counter]++;
		bool wrong = counter >= STEER_DROP_LENGTH && reason == STATS_DROP_COUNT;
		// Nothing the guard is there for gets past it.
		if (counter <= STEER_TAKE_PEER)
			wrong = reason == DROP_blocked || reason == DROP_bad_length ||
				reason == DROP_truncated || reason == DROP_bad_relayed_source ||
				reason == DROP_channel_malformed ||
				(reason == DROP_no_allocation && counter == STEER_TAKE_PEER);
		if (wrong)
			fail_msg("frame %u, %u bytes: XDP counts %s, the dataplane %s", i, size,
				steer_counter_name(counter),
				reason < STATS_DROP_COUNT ? stats_drop_names[reason] : "takes it");
		// Mappings live for ten minutes.
		if (i % 10000 == 9999) {
			install_end_all(&world.workers[0]);
			for (unsigned family = 0; family < 2; family++) {
				assert_int_equal(install_allocation_for(0, family, family + 1), 0);
				assert_int_equal(install_channel(0, family + 1, CHANNEL,
							 world_peer[family], 5000),
					0);
			}
		}
	}
	// All kinds have come by.
	for (enum steer_counter c = STEER_DROP_LENGTH; c < STEER_DROP_BUDGET; c++)
		if (seen[c] < 20)
			fail_msg("only %u frames were %s", seen[c], steer_counter_name(c));
	assert_true(seen[STEER_TAKE_CLIENT] > 1000 && seen[STEER_TAKE_PEER] > 200);
	close_both();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(messages_of_clients),
		cmocka_unit_test(only_binding_requests_to_stun_ports),
		cmocka_unit_test(sources_nobody_can_answer),
		cmocka_unit_test(errors_about_ports_nobody_has),
		cmocka_unit_test(errors_about_clients),
		cmocka_unit_test(both_agree_on_any_frame),
	};

	if (geteuid() != 0) {
		puts("needs root to load BPF programs");
		return 77;
	}
	return cmocka_run_group_tests(tests, world_setup, NULL);
}
