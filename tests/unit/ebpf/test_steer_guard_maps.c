// SPDX-License-Identifier: BSD-3-Clause
// Maps that the guard in the XDP program asks: owners of relayed ports, blocked prefixes and
// budgets of requests. They agree with the dataplane's own tables. Needs root.
#include "tests/unit/fixtures/guard_world.h"
#include "tests/unit/fixtures/install_end_all.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <linux/bpf.h>
#include <sched.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

static struct frame from_peer(unsigned family, uint16_t port)
{
	return (struct frame){
		.source = endpoint(world_peer[family], 5000),
		.destination = endpoint(world_server[family], port),
		.payload = "voice",
		.length = 5,
	};
}

// Every relayed port's bit is set while it has an owner, and at no other time.
static void ports_nobody_has(void **state)
{
	const uint16_t one = WORLD_RELAY_PORT + 2, two = WORLD_RELAY_PORT + 4;
	(void)state;
	open_both();
	for (unsigned port = 49152; port <= 65535; port += port > 50010 ? 97 : 1)
		for (unsigned family = 0; family < 2; family++) {
			bool owned = port == one || port == two;
			bool talking = port == (family ? two : one); // to its peer
			struct frame f = from_peer(family, (uint16_t)port);
			expect_frame(&f, owned ? STEER_TAKE_PEER : STEER_DROP_UNALLOCATED,
				talking ? STATS_DROP_COUNT
				: owned ? DROP_no_permission
					: DROP_no_allocation);
		}
	// One family of a dual allocation goes, then the rest.
	struct api_allocation_change end = {.allocation_id = 1, .family = NET_IPV6};
	assert_int_equal(install(0, API_ALLOCATION_REMOVE, &end, sizeof(end)), 0);
	struct frame v4 = from_peer(0, one), v6 = from_peer(1, one);
	expect_frame(&v4, STEER_TAKE_PEER, STATS_DROP_COUNT);
	expect_frame(&v6, STEER_DROP_UNALLOCATED, DROP_no_allocation);
	end.family = 0;
	assert_int_equal(install(0, API_ALLOCATION_REMOVE, &end, sizeof(end)), 0);
	expect_frame(&v4, STEER_DROP_UNALLOCATED, DROP_no_allocation);
	// All of them together, as at a drain's deadline.
	install_end_all(&world.workers[0]);
	for (size_t i = 0; i < 2 * STEER_PORT_WORDS; i++)
		assert_int_equal(guard.ports[i], 0);
	close_both();
}

static void a_standby_member_leaves_all_to_the_kernel(void **state)
{
	(void)state;
	open_both();
	struct frame f = from_peer(0, WORLD_RELAY_PORT + 2);
	steer_guard_standby(&guard, true);
	expect_frame(&f, STEER_PASS_STANDBY, STATS_DROP_COUNT);
	steer_guard_standby(&guard, false);
	expect_frame(&f, STEER_TAKE_PEER, STATS_DROP_COUNT);
	close_both();
}

// Random claims and releases of two workers leave the bits as the words are; a stale owner clears
// nothing.
static void bits_follow_the_owners(void **state)
{
	struct relay_port_owner owners[64] = {0};
	(void)state;
	open_both();
	srand(5);
	for (unsigned step = 0; step < 20000; step++) {
		unsigned i = (unsigned)rand() % 64, own = i & 1;
		uint16_t port = (uint16_t)(60000 + i / 2 * 3);
		struct relay_port_owner owner = {(uint16_t)(rand() & 1), 1, (uint32_t)(rand() & 3)};
		bool free = owners[i].slot == 0;
		if (rand() & 1) {
			int result = relay_ports_claim(world.relay_ports, own, port, &owner);
			assert_int_equal(result, free ? 0 : -EADDRINUSE);
			if (free)
				owners[i] = owner;
		} else {
			relay_ports_release(world.relay_ports, own, port, &owner);
			if (relay_ports_pack(&owners[i]) == relay_ports_pack(&owner))
				owners[i] = (struct relay_port_owner){0};
		}
		bool bit =
			*steer_guard_port_word(guard.ports, own, port) & steer_guard_port_bit(port);
		assert_int_equal(bit, owners[i].slot != 0);
	}
	close_both();
}

static void blocked_prefixes(void **state)
{
	uint8_t m[32];
	(void)state;
	open_both();
	size_t length = stun(m, 0x0001, 0);
	struct frame client[2], peer[2];
	for (unsigned family = 0; family < 2; family++) {
		client[family] = (struct frame){.source = endpoint(world_client[family], 40000),
			.destination = endpoint(world_server[family], 3478),
			.payload = m,
			.length = (uint16_t)length};
		peer[family] =
			from_peer(family, family ? WORLD_RELAY_PORT + 4 : WORLD_RELAY_PORT + 2);
	}
	rule("198.51.100.0", 24, STEER_RULE_NONE, STEER_RULE_BLOCK);
	expect_frame(&client[0], STEER_DROP_BLOCKED, DROP_blocked);
	expect_frame(&client[1], STEER_TAKE_CLIENT, STATS_DROP_COUNT);
	expect_frame(&peer[0], STEER_TAKE_PEER, DROP_to_blocked);
	// An exception within it; a narrower block within that; the exception alone.
	rule("198.51.100.10", 32, STEER_RULE_NONE, STEER_RULE_ALLOW);
	expect_frame(&client[0], STEER_TAKE_CLIENT, STATS_DROP_COUNT);
	rule("198.51.100.10", 32, STEER_RULE_ALLOW, STEER_RULE_BLOCK);
	expect_frame(&client[0], STEER_DROP_BLOCKED, DROP_blocked);
	rule("198.51.100.10", 32, STEER_RULE_BLOCK, STEER_RULE_NONE);
	expect_frame(&client[0], STEER_DROP_BLOCKED, DROP_blocked);
	rule("198.51.100.0", 24, STEER_RULE_BLOCK, STEER_RULE_ALLOW);
	rule("0.0.0.0", 0, STEER_RULE_NONE, STEER_RULE_BLOCK);
	expect_frame(&client[0], STEER_TAKE_CLIENT, STATS_DROP_COUNT);
	expect_frame(&peer[0], STEER_DROP_BLOCKED, DROP_blocked);
	// Families do not meet.
	expect_frame(&client[1], STEER_TAKE_CLIENT, STATS_DROP_COUNT);
	rule("2001:db8:c::", 48, STEER_RULE_NONE, STEER_RULE_BLOCK);
	expect_frame(&client[1], STEER_DROP_BLOCKED, DROP_blocked);
	expect_frame(&peer[1], STEER_TAKE_PEER, DROP_to_blocked);
	// What is not the relay's is not looked at.
	struct frame other = client[1];
	other.destination.port = 53;
	expect_frame(&other, STEER_PASS_OTHER_PORT, DROP_not_ours);
	rule("2001:db8:c::", 48, STEER_RULE_BLOCK, STEER_RULE_NONE);
	rule("0.0.0.0", 0, STEER_RULE_BLOCK, STEER_RULE_NONE);
	rule("198.51.100.0", 24, STEER_RULE_ALLOW, STEER_RULE_NONE);
	assert_int_equal(guard.settings->rules4 + guard.settings->rules6, 0);
	expect_frame(&client[0], STEER_TAKE_CLIENT, STATS_DROP_COUNT);
	close_both();
}

// All rules that there may be, each replaced once: the kernel's trie has room, and agrees with the
// table for random addresses.
static void as_many_rules_as_there_may_be(void **state)
{
	static struct net_prefix prefixes[GUARD_RULES_MAX];
	static uint8_t action[GUARD_RULES_MAX];
	uint8_t m[32], bytes[2048];
	unsigned count = 0, blocked = 0;
	(void)state;
	open_both();
	srand(6);
	while (count < GUARD_RULES_MAX) {
		uint8_t four[4] = {10, (uint8_t)(rand() & 3), (uint8_t)rand(), (uint8_t)rand()};
		struct net_address a = net_address_v4(four);
		struct net_prefix p = net_prefix_of(&a, 14 + (unsigned)rand() % 19);
		if (guard_rules_find(rules, &p))
			continue;
		action[count] = (uint8_t)(1 + (rand() & 1));
		rules->rules[rules->count++] =
			(struct api_guard_rule){p, action[count], API_GUARD_ADDED, 0};
		assert_int_equal(steer_guard_rule(&guard, &p, STEER_RULE_NONE,
					 (enum steer_rule)action[count]),
			0);
		prefixes[count++] = p;
	}
	for (unsigned i = 0; i < count; i += 7) {
		struct api_guard_rule *r = &rules->rules[i];
		r->action = (uint8_t)(3 - action[i]);
		assert_int_equal(steer_guard_rule(&guard, &prefixes[i], (enum steer_rule)action[i],
					 (enum steer_rule)r->action),
			0);
	}
	// The table is made of all of them once, not after each.
	assert_int_equal(guard_rules_set(rules, &rules->rules[0]), 0);
	use_rules();
	assert_int_equal(guard.settings->rules4, GUARD_RULES_MAX);
	size_t length = stun(m, 0x0016, 0);
	for (unsigned i = 0; i < 3000; i++) {
		uint8_t four[4] = {10, (uint8_t)(rand() & 3), (uint8_t)rand(), (uint8_t)rand()};
		struct frame f = {.source = {.address = net_address_v4(four), .port = 9},
			.destination = endpoint(world_server[0], 3478),
			.payload = m,
			.length = (uint16_t)length};
		uint32_t size = bytes_of(&f, bytes);
		bool drops = xdp(bytes, size) == STEER_DROP_BLOCKED;
		assert_int_equal(dataplane(bytes, size) == DROP_blocked, drops);
		blocked += drops;
	}
	assert_in_range(blocked, 500, 2500);
	close_both();
}

static void requests_have_a_wide_budget(void **state)
{
	enum { RATE = 200 };
	uint8_t m[32], bytes[2048], other[2048];
	(void)state;
	open_both();
	steer_guard_enable(&guard, RATE, 0x4FFF);
	size_t length = stun(m, 0x0003, 0);
	struct frame f = {.source = endpoint("203.0.113.77", 40000),
		.destination = endpoint(world_server[0], 3478),
		.payload = m,
		.length = (uint16_t)length};
	uint32_t size = bytes_of(&f, bytes);
	// Each CPU has its own budget, so this thread stays on one.
	cpu_set_t allowed, one;
	CPU_ZERO(&one);
	CPU_SET((size_t)sched_getcpu(), &one);
	assert_return_code(sched_getaffinity(0, sizeof(allowed), &allowed), errno);
	assert_return_code(sched_setaffinity(0, sizeof(one), &one), errno);
	struct timespec start, now;
	clock_gettime(CLOCK_MONOTONIC_COARSE, &start); // the XDP program's clock
	for (unsigned i = 0; i < RATE; i++)
		assert_int_equal(xdp(bytes, size), STEER_TAKE_CLIENT);
	// After that burst, only the time that has passed pays for requests.
	unsigned taken = 0;
	for (unsigned i = 0; i < 20 * RATE; i++)
		taken += xdp(bytes, size) == STEER_TAKE_CLIENT;
	clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
	double elapsed =
		(double)(now.tv_sec - start.tv_sec) + (double)(now.tv_nsec - start.tv_nsec) / 1e9;
	assert_in_range(taken, 0, (unsigned)(RATE * elapsed) + 1);
	// Another /24 is not concerned (unless it shares the slot: one in 8192; then the next is
	// not).
	unsigned free = 0;
	for (unsigned i = 0; i < 3; i++) {
		char text[32];
		snprintf(text, sizeof(text), "203.0.%u.77", 114 + i);
		f.source = endpoint(text, 40000);
		uint32_t other_size = bytes_of(&f, other);
		free += xdp(other, other_size) == STEER_TAKE_CLIENT;
	}
	assert_true(free >= 2);
	// Neither is what is no request.
	stun(m, 0x0016, 0);
	f.source = endpoint("203.0.113.77", 40000);
	size = bytes_of(&f, bytes);
	for (unsigned i = 0; i < 3 * RATE; i++)
		assert_int_equal(xdp(bytes, size), STEER_TAKE_CLIENT);
	assert_return_code(sched_setaffinity(0, sizeof(allowed), &allowed), errno);
	close_both();
}

// A million spoofed prefixes fill every slot of the hash again and again; what is not a request
// passes, and so do requests as soon as time has passed: nothing grows, nothing has to be removed.
static void a_flood_of_prefixes_leaves_nothing_behind(void **state)
{
	uint8_t m[32], bytes[2048];
	(void)state;
	open_both();
	size_t length = stun(m, 0x0003, 0);
	struct frame f = {.source = endpoint("11.0.0.1", 40000),
		.destination = endpoint(world_server[0], 3478),
		.payload = m,
		.length = (uint16_t)length};
	uint32_t size = bytes_of(&f, bytes);
	steer_guard_enable(&guard, 1, 0x4FFF);
	unsigned refused = 0;
	// Slots are shared, so most are refused. If this process is kept waiting, the budgets grow
	// meanwhile, and it tries again.
	for (unsigned i = 0; i < 20 * 30000 && refused <= 10000; i++) {
		uint32_t number = htonl((11u << 24) + (i % 30000 << 8));
		refused = i % 30000 ? refused : 0;
		memcpy(bytes + 14 + 12, &number, 4);
		LIBBPF_OPTS(bpf_test_run_opts, opts, .data_in = bytes, .data_size_in = size,
			.repeat = 1);
		assert_return_code(bpf_prog_test_run_opts(program, &opts), 0);
		refused += opts.retval == XDP_DROP;
	}
	assert_true(refused > 10000);
	steer_guard_enable(&guard, REQUESTS, 0x4FFF);
	struct timespec pause = {.tv_nsec = 20000000};
	for (unsigned i = 0; xdp(bytes, size) != STEER_TAKE_CLIENT; i++) {
		assert_true(i < 500);
		nanosleep(&pause, NULL);
	}
	close_both();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(ports_nobody_has),
		cmocka_unit_test(a_standby_member_leaves_all_to_the_kernel),
		cmocka_unit_test(bits_follow_the_owners),
		cmocka_unit_test(blocked_prefixes),
		cmocka_unit_test(as_many_rules_as_there_may_be),
		cmocka_unit_test(requests_have_a_wide_budget),
		cmocka_unit_test(a_flood_of_prefixes_leaves_nothing_behind),
	};

	if (geteuid() != 0) {
		puts("needs root to load BPF programs");
		return 77;
	}
	return cmocka_run_group_tests(tests, world_setup, NULL);
}
