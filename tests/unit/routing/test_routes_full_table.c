// SPDX-License-Identifier: BSD-3-Clause
// The mirror with a table of the whole Internet behind one gateway: what one event costs, and how
// long one turn of the event loop takes. Steps are counted, not timed; times are printed.
#include "controlplane/routing/routes_prefixes.h"
#include "tests/unit/fixtures/routes_bench.h"

#include <stdio.h>
#include <time.h>

enum { ONE = 11, OTHER_OBJECT = 12 };
#ifdef __SANITIZE_ADDRESS__
enum { PREFIXES = 50000 };
#else
enum { PREFIXES = 950000 };
#endif

struct full {
	struct routes_mirror *mirror;
	size_t sets, deletes, room;
	struct api_route last;
	double worst_ms;
	unsigned turns;
};

// Of our own work, whatever else the machine does.
static double now_ms(void)
{
	struct timespec now;
	clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now);
	return (double)now.tv_sec * 1e3 + (double)now.tv_nsec / 1e6;
}

static bool take(void *context, enum api_type type, const void *payload, uint32_t size)
{
	struct full *full = context;
	if (!full->room)
		return false;
	full->room--;
	if (type == API_ROUTE_SET || type == API_ROUTE_DELETE) {
		assert_int_equal(size, sizeof(full->last));
		memcpy(&full->last, payload, sizeof(full->last));
		full->sets += type == API_ROUTE_SET;
		full->deletes += type == API_ROUTE_DELETE;
	}
	return true;
}

// Turn by turn, until all is told.
static void turn_all(struct full *full)
{
	full->sets = full->deletes = full->turns = 0;
	full->worst_ms = 0;
	for (bool done = false; !done; full->turns++) {
		double begin = now_ms();
		full->room = SIZE_MAX;
		size_t before = full->sets + full->deletes;
		done = routes_mirror_flush(full->mirror, take, full);
		assert_true(done || routes_mirror_in_part(full->mirror));
		assert_true(full->sets + full->deletes - before <= ROUTES_FLUSH_PART);
		if (now_ms() - begin > full->worst_ms)
			full->worst_ms = now_ms() - begin;
	}
}

static struct routes_event prefix_event(unsigned i, uint32_t object)
{
	struct routes_event event = {.kind = ROUTES_ROUTE};
	const uint8_t bytes[4] = {(uint8_t)(1 + (i >> 16)), (uint8_t)(i >> 8), (uint8_t)i};
	struct net_address base = net_address_v4(bytes);
	event.route.prefix = net_prefix_of(&base, 24);
	event.route.table = RT_TABLE_MAIN;
	event.route.nexthop_id = object;
	return event;
}

static struct routes_event object_event(uint32_t id, uint8_t last)
{
	struct routes_event event = {.kind = ROUTES_NEXTHOP, .nexthop = {.id = id}};
	const uint8_t gateway[4] = {192, 0, 2, last};
	event.nexthop.hop = (struct api_next_hop){PORT, net_address_v4(gateway)};
	return event;
}

static void give(struct full *full, struct routes_event event, bool gone)
{
	event.gone = gone;
	assert_int_equal(routes_mirror_apply(full->mirror, &event, false), 0);
}

static int fill(void **state)
{
	struct full *full = calloc(1, sizeof(*full));
	assert_non_null(full);
	full->mirror = routes_mirror_create();
	assert_non_null(full->mirror);
	routes_mirror_ports(full->mirror, &(const char[ROUTES_NAME_SIZE]){"r0"}, 1);
	give(full, link_event(PORT, "r0"), false);
	give(full, object_event(ONE, 1), false);
	give(full, object_event(OTHER_OBJECT, 2), false);
	double begin = now_ms();
	for (unsigned i = 0; i < PREFIXES; i++)
		give(full, prefix_event(i, i == 7 ? OTHER_OBJECT : ONE), false);
	printf("%d routes read in %.0f ms\n", PREFIXES, now_ms() - begin);
	turn_all(full);
	assert_int_equal(full->sets, PREFIXES);
	printf("told in %u turns, the longest %.1f ms\n", full->turns, full->worst_ms);
	*state = full;
	return 0;
}

static int empty(void **state)
{
	struct full *full = *state;
	routes_mirror_free(full->mirror);
	free(full);
	return 0;
}

static void test_event_of_an_object_costs_its_users(void **state)
{
	struct full *full = *state;
	give(full, object_event(OTHER_OBJECT, 3), false);
	turn_all(full);
	assert_int_equal(full->sets, 1);
	assert_int_equal(full->turns, 1);
	assert_int_equal(full->last.hops[0].gateway.bytes[3], 3);
	printf("an object with one user: %.2f ms\n", full->worst_ms);
}

static void test_object_of_all_takes_many_short_turns(void **state)
{
	struct full *full = *state;
	give(full, object_event(ONE, 4), false);
	turn_all(full);
	assert_int_equal(full->sets, PREFIXES - 1);
	assert_true(full->turns >= PREFIXES / ROUTES_FLUSH_PART);
	printf("an object with %d users: %u turns, the longest %.1f ms\n", PREFIXES - 1,
		full->turns, full->worst_ms);
}

// 1,000 changes of one of two routes with the same metric read no table again (give asserts it).
static void test_two_routes_of_one_metric(void **state)
{
	struct full *full = *state;
	struct routes_event one = prefix_event(9, 0), two = prefix_event(9, 0);
	one.route.count = two.route.count = 1;
	one.route.metric = two.route.metric = 5;
	one.route.hops[0] = (struct api_next_hop){PORT, address("192.0.2.5")};
	two.route.hops[0] = (struct api_next_hop){PORT, address("192.0.2.6")};
	give(full, one, false);
	double begin = now_ms();
	for (unsigned i = 0; i < 1000; i++) {
		give(full, two, false);
		give(full, two, true);
		turn_all(full);
		assert_int_equal(full->turns, 1);
	}
	printf("1000 changes beside another route of the metric: %.1f ms\n", now_ms() - begin);
	give(full, one, true);
	turn_all(full);
}

struct asked {
	unsigned gateway, others;
};

static void ask(void *context, uint32_t ifindex, const struct net_address *wanted)
{
	struct asked *asked = context;
	assert_int_equal(ifindex, PORT);
	if (wanted->bytes[3] < 10)
		asked->gateway++;
	else
		asked->others++;
}

// A gateway that is down is asked for once a round, whatever is behind it, and takes nothing from
// the neighbours that are to be confirmed. All of those get their turn.
static void test_dead_gateway_is_asked_for_once(void **state)
{
	struct full *full = *state;
	struct asked asked = {0};
	double begin = now_ms();
	routes_mirror_for_each_gateway(full->mirror, ask, &asked);
	printf("gateways looked at in %.2f ms\n", now_ms() - begin);
	assert_int_equal(asked.gateway, 2);
	for (unsigned i = 10; i < 250; i++) {
		struct routes_event stale = neighbour_event(PORT, "192.0.2.1", 1);
		stale.neighbour.address.bytes[3] = (uint8_t)i;
		stale.neighbour.stale = true;
		give(full, stale, false);
	}
	for (unsigned round = 0; round < 8; round++)
		routes_mirror_for_each_stale(full->mirror, 40, ask, &asked);
	assert_true(asked.others >= 240 && asked.others < 8 * 60);
}

static void test_new_dataplane(void **state)
{
	struct full *full = *state;
	double begin = now_ms();
	routes_mirror_forget_sent(full->mirror);
	double forgotten = now_ms() - begin;
	turn_all(full);
	assert_int_equal(full->sets, PREFIXES);
	assert_int_equal(full->deletes, 0);
	printf("a new dataplane: %.2f ms, then %u turns, the longest %.1f ms\n", forgotten,
		full->turns, full->worst_ms);
}

// What a full dataplane refused is offered again when asked for, and never taken for sent.
static void test_refused_routes_are_offered_again(void **state)
{
	struct full *full = *state;
	struct routes_mirror_counts counts;
	for (unsigned i = 0; i < 1000; i++) {
		struct api_route refused = {.prefix = prefix_event(i, 0).route.prefix};
		routes_mirror_refused(full->mirror, API_ROUTE_SET, &refused);
	}
	routes_mirror_count(full->mirror, &counts);
	assert_int_equal(counts.refused, 1000);
	assert_int_equal(counts.prefixes, PREFIXES - 1000);
	turn_all(full);
	assert_int_equal(full->sets, 0);
	routes_mirror_retry(full->mirror, 10);
	turn_all(full);
	assert_int_equal(full->sets, 10);
	// One that goes while it is refused: an older route of it may be there.
	give(full, prefix_event(500, ONE), true);
	turn_all(full);
	assert_int_equal(full->deletes, 1);
	give(full, prefix_event(500, ONE), false);
	routes_mirror_retry(full->mirror, SIZE_MAX);
	turn_all(full);
	assert_int_equal(full->sets, 990);
	routes_mirror_count(full->mirror, &counts);
	assert_int_equal(counts.refused, 0);
	assert_int_equal(counts.prefixes, PREFIXES);
}

// A dump that found only a few routes left: the others go, turn by turn.
static void test_sweep_takes_many_short_turns(void **state)
{
	struct full *full = *state;
	routes_mirror_dump_begin(full->mirror, ROUTES_DUMP_ROUTES_V4);
	for (unsigned i = 0; i < 5; i++) {
		struct routes_event event = prefix_event(i, ONE);
		assert_int_equal(routes_mirror_apply(full->mirror, &event, true), 0);
	}
	double begin = now_ms();
	routes_mirror_dump_end(full->mirror, ROUTES_DUMP_ROUTES_V4);
	double ended = now_ms() - begin;
	turn_all(full);
	assert_int_equal(full->deletes, PREFIXES - 5);
	printf("a dump without them: %.2f ms, then %u turns, the longest %.1f ms\n", ended,
		full->turns, full->worst_ms);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_event_of_an_object_costs_its_users),
		cmocka_unit_test(test_object_of_all_takes_many_short_turns),
		cmocka_unit_test(test_two_routes_of_one_metric),
		cmocka_unit_test(test_dead_gateway_is_asked_for_once),
		cmocka_unit_test(test_new_dataplane),
		cmocka_unit_test(test_refused_routes_are_offered_again),
		cmocka_unit_test(test_sweep_takes_many_short_turns),
	};
	return cmocka_run_group_tests(tests, fill, empty);
}
