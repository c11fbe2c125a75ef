// SPDX-License-Identifier: BSD-3-Clause
// The mirror of the kernel's routing without memory: each allocation of memory fails once. What the
// mirror could not keep it asks for again, and then the dataplane knows everything.
//
// wrap: malloc wrap: calloc wrap: realloc wrap: reallocarray wrap: strdup wrap: strndup
// wrap: aligned_alloc wrap: posix_memalign wrap: open_memstream
#include "tests/unit/fixtures/routes_bench.h"
#include "tests/unit/fixtures/scarce_memory.h"

enum { GATEWAYS = 20, EVENTS = 128 };

static struct routes_event events[EVENTS];
static size_t event_count;

static void add(struct routes_event event)
{
	assert_true(event_count < EVENTS);
	events[event_count++] = event;
}

// A host with all kinds of things, in the order in which the kernel tells them.
static void describe_host(void)
{
	char text[64], hop[64];
	event_count = 0;
	add(link_event(PORT, "r0"));
	add(vlan_event(VLAN, "r0.7", PORT, 7));
	for (unsigned i = 0; i < GATEWAYS; i++) {
		struct routes_event own = {.kind = ROUTES_ADDRESS};
		snprintf(text, sizeof(text), "198.51.100.%u", i + 1);
		own.address = (struct routes_address){PORT, address(text)};
		add(own);
	}
	struct routes_event object = {.kind = ROUTES_NEXTHOP};
	object.nexthop.id = 7;
	object.nexthop.hop =
		(struct api_next_hop){.ifindex = PORT, .gateway = address("192.0.2.77")};
	add(object);
	for (unsigned i = 0; i < 9; i++) { // more than the list of rules begins with
		struct routes_event rule = {.kind = ROUTES_RULE};
		assert_int_equal(net_prefix_parse("0.0.0.0/0", &rule.rule.source), 0);
		rule.rule.priority = i;
		rule.rule.table = i < 8 ? RT_TABLE_LOCAL : 100;
		add(rule);
	}
	for (unsigned i = 0; i < GATEWAYS; i++) {
		snprintf(text, sizeof(text), "203.0.%u.0/24", i);
		snprintf(hop, sizeof(hop), "192.0.2.%u@%d", i + 1, PORT);
		add(route_event(text, 0, hop));
	}
	struct routes_event by_object = route_event("203.1.0.0/16", 0, "");
	by_object.route.blackhole = false;
	by_object.route.nexthop_id = 7;
	add(by_object);
	struct routes_event elsewhere = route_event("203.2.0.0/16", 0, "192.0.2.1@2");
	elsewhere.route.table = 100;
	add(elsewhere);
	for (unsigned i = 0; i < GATEWAYS; i++) {
		snprintf(text, sizeof(text), "192.0.2.%u", i + 1);
		add(neighbour_event(PORT, text, (uint8_t)(i + 1)));
	}
}

static enum routes_dump dump_of(const struct routes_event *event)
{
	switch (event->kind) {
	case ROUTES_LINK:
		return ROUTES_DUMP_LINKS;
	case ROUTES_ADDRESS:
		return ROUTES_DUMP_ADDRESSES;
	case ROUTES_NEXTHOP:
		return ROUTES_DUMP_NEXTHOPS;
	case ROUTES_RULE:
		return ROUTES_DUMP_RULES;
	case ROUTES_NEIGHBOUR:
		return ROUTES_DUMP_NEIGHBOURS;
	default:
		return ROUTES_DUMP_ROUTES_V4;
	}
}

// Reads the kernel's state as often as the mirror asks for some of it.
static void read_again(struct routes_mirror *mirror, unsigned due)
{
	for (unsigned rounds = 0; due; rounds++) {
		assert_true(rounds < 16);
		enum routes_dump dump = (enum routes_dump)__builtin_ctz(due);
		due &= ~(1u << dump);
		routes_mirror_dump_begin(mirror, dump);
		for (size_t i = 0; i < event_count; i++)
			if (dump_of(&events[i]) == dump)
				due |= routes_mirror_apply(mirror, &events[i], true);
		due |= routes_mirror_dump_end(mirror, dump);
	}
}

static void ask(void *context, uint32_t ifindex, const struct net_address *neighbour)
{
	(void)context;
	(void)ifindex;
	(void)neighbour;
}

static void assert_all_known(struct bench *bench)
{
	const struct net_address gateway = address("192.0.2.77");
	struct routes_mirror_counts counts;
	routes_mirror_for_each_gateway(bench->mirror, ask, NULL);
	flush(bench);
	routes_mirror_count(bench->mirror, &counts);
	assert_int_equal(counts.links, 2);
	assert_int_equal(counts.neighbours, GATEWAYS);
	assert_int_equal(counts.prefixes, GATEWAYS + 2);
	assert_int_equal(bench->told.link_count, 2);
	assert_int_equal(bench->told.neighbour_count, GATEWAYS);
	assert_int_equal(bench->told.route_count, GATEWAYS + 2);
	struct net_address own[2 * GATEWAYS];
	assert_int_equal(routes_mirror_addresses(bench->mirror, own, 2 * GATEWAYS), GATEWAYS);
	assert_int_equal(routes_mirror_lookup(bench->mirror, 0).table, 100);
	assert_int_equal(
		routes_mirror_wanted(bench->mirror, PORT, &gateway), ROUTES_WANTED_GATEWAY);
}

static void live(bool dumped)
{
	struct bench *bench = calloc(1, sizeof(*bench));
	const struct net_address listen = address("198.51.100.1");
	const unsigned all = (1u << ROUTES_DUMPS) - 1;
	assert_non_null(bench);
	scarce_begin();
	bench->mirror = routes_mirror_create();
	if (!bench->mirror) {
		assert_true(scarce_end());
		free(bench);
		return;
	}
	routes_mirror_ports(bench->mirror, &(const char[ROUTES_NAME_SIZE]){"r0"}, 1);
	unsigned due = routes_mirror_listen(bench->mirror, &listen, 1);
	if (dumped)
		read_again(bench->mirror, due | all);
	else
		for (size_t i = 0; i < event_count; i++)
			due |= routes_mirror_apply(bench->mirror, &events[i], false);
	told_reset_log(&bench->told);
	told_flush(&bench->told, bench->mirror);
	scarce_end();
	if (!dumped)
		read_again(bench->mirror, due);
	assert_all_known(bench);
	routes_mirror_free(bench->mirror);
	free(bench);
}

static void live_by_events(void)
{
	live(false);
}

static void live_by_dumps(void)
{
	live(true);
}

static void test_what_came_without_memory_is_read_again(void **state)
{
	(void)state;
	describe_host();
	scarce_each(live_by_events, 100);
}

static void test_a_reading_without_memory_is_repeated(void **state)
{
	(void)state;
	describe_host();
	scarce_each(live_by_dumps, 100);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_what_came_without_memory_is_read_again),
		cmocka_unit_test(test_a_reading_without_memory_is_repeated),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
