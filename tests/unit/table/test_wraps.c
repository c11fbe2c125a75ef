// SPDX-License-Identifier: BSD-3-Clause
// What only months bring: counters and clocks that wrap must not wrap into a wrong answer. The
// table has each of them that is narrower than 64 bits; the tests start one shortly before it
// wraps.
#include "controlplane/routing/routes_codec.h"
#include "dataplane/table/asked.h"
#include "dataplane/worker/command.h"
#include "dataplane/worker/event_ring.h"
#include "tests/unit/fixtures/native_world.h"

#include <stdio.h>

#define BITS(type, member) (8 * (unsigned)sizeof(((struct type *)0)->member))

enum { MINUTE = 60, HOUR = 3600, DAY = 24 * HOUR };

// A counter, how fast it runs at most, and the longest time over which two of its values are
// compared (0: only their difference counts, modulo the range, so that wrapping changes nothing).
static const struct counter {
	const char *name;
	unsigned bits;
	double per_second, compared_s;
} counters[] = {
	// Ticks: 2^22 cycles of a TSC of up to 5 GHz.
	{"deadline of an allocation", BITS(allocation, deadline), 1193,
		TICKS_LIFETIME_MAX / 1193.0},
	{"deadline of a channel", BITS(session, deadline), 1193, TICKS_LIFETIME_MAX / 1193.0},
	{"deadline of a handle", BITS(handle_fields, deadline), 1193, TICKS_LIFETIME_MAX / 1193.0},
	{"deadline of a lease", BITS(lease, deadline), 1193, TICKS_LIFETIME_MAX / 1193.0},
	{"time of a lease's message", BITS(lease, issued), 1193, TICKS_LIFETIME_MAX / 1193.0},
	// Changes of routes and neighbours: netlink tells 100,000 a second at the very most. An
	// allocation is refreshed at least once an hour.
	{"epoch of a next hop", BITS(allocation, hop_epoch), 100000, HOUR},
	{"epoch of a neighbour", BITS(next_hop, created), 100000, HOUR},
	// Seqlocks are compared over one packet.
	{"sequence of a next hop", BITS(next_hop, sequence), 1e6, MINUTE},
	{"sequence of a handle", BITS(handle, sequence), 1e6, MINUTE},
	{"sequence of a lease", BITS(lease, sequence), 1e6, MINUTE},
	// A handle's generation: an index is used again after half a minute at the earliest, and a
	// packet's life ends after two.
	{"generation of a handle", BITS(handle_fields, generation), 1 / 30.0, 2 * MINUTE},
	// Differences.
	{"events of a worker", BITS(event_ring, head), 1e6, 0},
	{"worker that tells of the end", 32, 1e6, 0},
	{"IPv4 identification", BITS(mappings, ipv4_identification), 1e7, 0},
	// Requests under way are answered within seconds; an id that is still in use is passed
	// over.
	{"request to the dataplane", BITS(api_header, id), 1e5, MINUTE},
	{"request to the kernel", 32, 1e5, MINUTE},
	// Dumps of the kernel's tables: only the last two are told apart.
	{"dump of routes", 32, 10, HOUR},
};

static void none_is_compared_after_it_wraps(void **state)
{
	(void)state;
	for (unsigned i = 0; i < RTE_DIM(counters); i++) {
		const struct counter *c = &counters[i];
		double wraps_s = (double)(1ull << c->bits) / c->per_second;
		printf("%-30s %2u bits, wraps after %10.0f s, compared over %8.0f s\n", c->name,
			c->bits, wraps_s, c->compared_s);
		// Half the range, because differences are signed.
		assert_true(c->compared_s < wraps_s / 2);
	}
}

// ---- routes ----

static void route_changes(unsigned i)
{
	struct api_route other = world_route("10.0.0.0", 8, "192.0.2.254");
	other.count = i & 1;
	assert_int_equal(next_hops_route_set(world.next_hops, &other), 0);
}

// As so many changes do; the last one is made.
static void changes_pass(uint32_t changes)
{
	static unsigned made;
	uint32_t epoch = atomic_load(&world.next_hops->epoch);
	atomic_store(&world.next_hops->epoch, epoch + changes - 1);
	route_changes(made++);
}

static void peer_sends(unsigned count)
{
	static uint8_t voice[160];
	struct frame f = {.source = endpoint(world_peer[0], 5000),
		.destination = relayed_of_id(0, 1),
		.payload = voice,
		.length = sizeof(voice)};
	world_clear();
	for (unsigned i = 0; i < count; i++)
		run(&f);
	assert_int_equal(world.frame_count, count);
}

static void a_gateway_lives_for_ever(void **state)
{
	(void)state;
	world_open();
	assert_int_equal(install_allocation_for(0, 0, 1), 0);
	assert_int_equal(install_channel(0, 1, 0x4001, world_peer[0], 5000), 0);
	for (unsigned i = 0; i < 24; i++) {
		peer_sends(2);
		changes_pass(1u << 28);
	}
	world_close();
}

// Nothing is sent for months but refreshes; meanwhile the gateway's line has gone to another
// neighbour.
static void a_silent_client_finds_its_gateway(void **state)
{
	(void)state;
	static const uint8_t other[6] = {2, 0, 0, 0, 0, 0x66};
	for (unsigned steps = 1; steps <= 16; steps++) {
		world_open();
		assert_int_equal(install_allocation_for(0, 0, 1), 0);
		assert_int_equal(install_channel(0, 1, 0x4001, world_peer[0], 5000), 0);
		peer_sends(1);
		struct api_neighbour gone = {
			.ifindex = WORLD_IFINDEX, .address = address("192.0.2.254")};
		assert_int_equal(next_hops_neighbour_delete(world.next_hops, &gone), 0);
		world_neighbour("192.0.2.66", other);
		world_neighbour("192.0.2.254", world_gateway_mac);
		for (unsigned i = 0; i < steps; i++) {
			changes_pass(1u << 28);
			assert_int_equal(install_channel(0, 1, 0x4001, world_peer[0], 5000), 0);
		}
		peer_sends(1);
		assert_memory_equal(world.frames[0].bytes, world_gateway_mac, 6);
		world_close();
	}
}

// ---- handles ----

static struct client_key key_at(const struct net_endpoint *client)
{
	struct client_key key;
	client_key_set(&key, client->address.bytes, client->address.family, client->port, 0, 0);
	return key;
}

// A conversation that is kept alive for so many ticks.
static uint32_t carry(
	struct native_handle handle, const struct client_key *at, uint32_t tick, uint32_t ticks)
{
	uint32_t left;
	for (uint32_t gone = 0; gone < ticks;) {
		assert_int_equal(
			handles_keepalive(world.handles, handle, at, tick, &left), HANDLE_HERE);
		uint32_t step = ticks - gone < left / 2 ? ticks - gone : left / 2;
		gone += step;
		tick += step;
	}
	return tick;
}

// Its client may change its address whenever it wants, and as often.
static void a_client_moves_after_months(void **state)
{
	(void)state;
	static const uint32_t later[] = {
		100000, 0x7FFFFFF0, 0x80000010, 0xC0000000, 0xFFFFF000, 0xFFFFFFFF};
	for (unsigned i = 0; i < RTE_DIM(later); i++) {
		native_open();
		struct net_endpoint caller = party(CALLER, 0), callee = party(CALLEE, 0);
		struct net_endpoint second = moved(caller), third = moved(second);
		struct native_handle handle = pair_open(&caller, &callee).handle[0];
		struct client_key to2 = key_at(&second), to3 = key_at(&third);
		struct handles *handles = world.handles;
		uint32_t left, tick = ticks_of(world.now);
		assert_int_equal(
			handles_move(handles, &world.addresses, handle, &to2, tick, tick, &left),
			HANDLE_HERE);
		// An older token is refused as long as there can be one.
		assert_int_equal(handles_move(handles, &world.addresses, handle, &to3, tick - 1,
					 tick + 1, &left),
			HANDLE_ELSEWHERE);
		// Main looks at each pair once a second.
		unsigned budget = handles->count / 2;
		struct handles_ended ended;
		assert_false(handles_expire(handles, world.now + seconds(20), &budget, &ended));
		tick = carry(handle, &to2, tick, later[i]);
		assert_int_equal(
			handles_move(handles, &world.addresses, handle, &to3, tick, tick, &left),
			HANDLE_HERE);
		world_close();
	}
}

// ---- clocks ----

// tests/arm64 runs this with a counter of 25 MHz.
static void a_tick_lasts_less_than_5_ms(void **state)
{
	(void)state;
	assert_true(ticks_of(tsc_hz()) > 200);
}

// A TSC may run at 5 GHz, and a lifetime be as long as it wants.
static void no_lifetime_is_over_at_once(void **state)
{
	(void)state;
	for (uint64_t hz = 1000000000; hz <= 6000000000; hz += 500000000)
		for (uint64_t now = 0; now < 1ull << 55; now += 0x123456789ABCD) {
			uint32_t deadline = ticks_deadline(now, UINT32_MAX, hz);
			assert_false(ticks_passed(deadline, ticks_of(now)));
			assert_false(ticks_passed(deadline, ticks_of(now + 10ull * DAY * hz)));
		}
}

// A worker that had no neighbour to ask for in months asks at once.
static void a_question_after_months(void **state)
{
	(void)state;
	struct asked asked;
	struct api_neighbour_wanted wanted = {.ifindex = 5, .address = address("192.0.2.9")};
	const uint64_t hz = 2700000000;
	bool vain;
	asked_open(&asked);
	uint64_t now = 1000 * hz;
	for (unsigned days = 0; days < 200; days += 3) {
		now += (uint64_t)days * DAY * hz;
		assert_true(asked_next(&asked, &wanted, false, now, hz, &vain));
		assert_false(vain);
		assert_false(asked_next(&asked, &wanted, false, now + 1, hz, &vain));
		now += 2 * hz;
	}
}

// ---- requests to the kernel ----

// The kernel's own notices have number 0, and would count as answers.
static void no_request_has_the_number_of_notices(void **state)
{
	(void)state;
	uint32_t sequence = UINT32_MAX - 2, before;
	for (unsigned i = 0; i < 6; i++) {
		before = sequence;
		sequence = routes_sequence_after(sequence);
		assert_int_not_equal(sequence, 0);
		assert_int_not_equal(sequence, before);
	}
	assert_int_equal(sequence, 4);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(none_is_compared_after_it_wraps),
		cmocka_unit_test(a_gateway_lives_for_ever),
		cmocka_unit_test(a_silent_client_finds_its_gateway),
		cmocka_unit_test(a_client_moves_after_months),
		cmocka_unit_test(a_tick_lasts_less_than_5_ms),
		cmocka_unit_test(no_lifetime_is_over_at_once),
		cmocka_unit_test(a_question_after_months),
		cmocka_unit_test(no_request_has_the_number_of_notices),
	};
	return cmocka_run_group_tests(tests, world_setup, NULL);
}
