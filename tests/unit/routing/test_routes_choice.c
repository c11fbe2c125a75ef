// SPDX-License-Identifier: BSD-3-Clause
// Which of several routes the mirror tells: the one that the kernel would use. The events are as
// Linux 6.18 reports them for the `ip` command in each test's first line.
#include "dataplane/api/route_fields.h"
#include "tests/unit/fixtures/routes_bench.h"

static void expect_hops(struct bench *bench, const char *prefix, const char *hops)
{
	struct routes_event expected = route_event(prefix, 0, hops);
	flush(bench);
	const struct api_route *route = told_route(&bench->told, &expected.route.prefix);
	assert_non_null(route);
	assert_int_equal(route->count, expected.route.count);
	assert_memory_equal(
		route->hops, expected.route.hops, route->count * sizeof(route->hops[0]));
}

static void expect_none(struct bench *bench, const char *prefix)
{
	struct routes_event expected = route_event(prefix, 0, "");
	flush(bench);
	assert_null(told_route(&bench->told, &expected.route.prefix));
}

static struct routes_event first_event(const char *prefix, uint32_t metric, const char *hops)
{
	struct routes_event event = route_event(prefix, metric, hops);
	event.route.goes_first = true;
	return event;
}

static struct routes_event failed_event(uint32_t ifindex, const char *text)
{
	struct routes_event event = neighbour_event(ifindex, text, 0);
	event.neighbour.failed = true;
	return event;
}

// ip route prepend
static void test_prepended_route_wins(void **state)
{
	struct bench *bench = *state;
	apply(bench, route_event("10.0.0.0/8", 5, "192.0.2.1@2"));
	apply(bench, first_event("10.0.0.0/8", 5, "192.0.2.2@2"));
	expect_hops(bench, "10.0.0.0/8", "192.0.2.2@2");
	apply(bench, first_event("10.0.0.0/8", 5, "192.0.2.3@2"));
	apply(bench, route_event("10.0.0.0/8", 5, "192.0.2.4@2"));
	// Each that goes leaves the next in the kernel's order: 3, 2, 1, 4.
	const char *order[] = {"192.0.2.3@2", "192.0.2.2@2", "192.0.2.1@2", "192.0.2.4@2"};
	for (unsigned i = 0; i < 4; i++) {
		expect_hops(bench, "10.0.0.0/8", order[i]);
		assert_int_equal(apply_gone(bench, route_event("10.0.0.0/8", 5, order[i])), 0);
	}
	expect_none(bench, "10.0.0.0/8");
}

// ip route replace, with several of that metric
static void test_replacement_takes_the_first_place(void **state)
{
	struct bench *bench = *state;
	apply(bench, route_event("10.0.0.0/8", 5, "192.0.2.1@2"));
	apply(bench, route_event("10.0.0.0/8", 5, "192.0.2.2@2"));
	struct routes_event event = route_event("10.0.0.0/8", 5, "192.0.2.9@2");
	event.route.replaces = true;
	apply(bench, event);
	expect_hops(bench, "10.0.0.0/8", "192.0.2.9@2");
	apply_gone(bench, route_event("10.0.0.0/8", 5, "192.0.2.9@2"));
	expect_hops(bench, "10.0.0.0/8", "192.0.2.2@2");
}

// Two routes over one gateway with different sources
static void test_routes_that_look_alike(void **state)
{
	struct bench *bench = *state;
	struct routes_event duplicate = route_event("10.0.0.0/8", 5, "192.0.2.1@2");
	duplicate.route.identity = 7;
	apply(bench, route_event("10.0.0.0/8", 5, "192.0.2.1@2"));
	apply(bench, route_event("10.0.0.0/8", 5, "192.0.2.2@2"));
	apply(bench, duplicate);
	apply_gone(bench, duplicate);
	expect_hops(bench, "10.0.0.0/8", "192.0.2.1@2");
	apply_gone(bench, route_event("10.0.0.0/8", 5, "192.0.2.1@2"));
	expect_hops(bench, "10.0.0.0/8", "192.0.2.2@2");
}

// A dump tells the order, whatever was known.
static void test_dump_tells_the_order(void **state)
{
	struct bench *bench = *state;
	const char *known[] = {"192.0.2.1@2", "192.0.2.2@2", "192.0.2.3@2"};
	const char *kernel[] = {"192.0.2.3@2", "192.0.2.4@2", "192.0.2.1@2"};
	for (unsigned i = 0; i < 3; i++)
		apply(bench, route_event("10.0.0.0/8", 5, known[i]));
	routes_mirror_dump_begin(bench->mirror, ROUTES_DUMP_ROUTES_V4);
	for (unsigned i = 0; i < 3; i++)
		apply_dumped(bench, route_event("10.0.0.0/8", 5, kernel[i]));
	routes_mirror_dump_end(bench->mirror, ROUTES_DUMP_ROUTES_V4);
	for (unsigned i = 0; i < 3; i++) {
		expect_hops(bench, "10.0.0.0/8", kernel[i]);
		apply_gone(bench, route_event("10.0.0.0/8", 5, kernel[i]));
	}
	expect_none(bench, "10.0.0.0/8");
}

// Two routers that advertise themselves, and one dies
static void test_dead_router_is_passed_over(void **state)
{
	struct bench *bench = *state;
	apply(bench, route_event("::/0", 1024, "fe80::1@2"));
	apply(bench, route_event("::/0", 1024, "fe80::2@2"));
	apply(bench, neighbour_event(PORT, "fe80::1", 1));
	apply(bench, neighbour_event(PORT, "fe80::2", 2));
	expect_hops(bench, "::/0", "fe80::1@2");
	apply(bench, failed_event(PORT, "fe80::1"));
	expect_hops(bench, "::/0", "fe80::2@2");
	// If none answers, the first one is as good as any.
	apply(bench, failed_event(PORT, "fe80::2"));
	expect_hops(bench, "::/0", "fe80::1@2");
	apply(bench, neighbour_event(PORT, "fe80::2", 2));
	expect_hops(bench, "::/0", "fe80::2@2");
	apply(bench, neighbour_event(PORT, "fe80::1", 1));
	expect_hops(bench, "::/0", "fe80::1@2");
}

// IPv6 goes on to routes of a higher metric, IPv4 does not.
static void test_dead_router_and_other_metrics(void **state)
{
	struct bench *bench = *state;
	apply(bench, route_event("::/0", 100, "fe80::1@2"));
	apply(bench, route_event("::/0", 200, "fe80::2@2"));
	apply(bench, route_event("0.0.0.0/0", 100, "192.0.2.1@2"));
	apply(bench, route_event("0.0.0.0/0", 200, "192.0.2.2@2"));
	flush(bench);
	apply(bench, failed_event(PORT, "fe80::1"));
	apply(bench, failed_event(PORT, "192.0.2.1"));
	expect_hops(bench, "::/0", "fe80::2@2");
	expect_hops(bench, "0.0.0.0/0", "192.0.2.1@2");
}

// RFC 4191
static void test_preferred_router(void **state)
{
	struct bench *bench = *state;
	struct routes_event high = route_event("::/0", 1024, "fe80::2@2");
	struct routes_event low = route_event("::/0", 1024, "fe80::3@2");
	high.route.preference = 2;
	apply(bench, low);
	apply(bench, high);
	expect_hops(bench, "::/0", "fe80::2@2");
	apply(bench, failed_event(PORT, "fe80::2"));
	expect_hops(bench, "::/0", "fe80::3@2");
}

static void test_dead_hop_of_a_group(void **state)
{
	struct bench *bench = *state;
	apply(bench, route_event("10.0.0.0/8", 0, "192.0.2.1@2 192.0.2.2@2 @3"));
	expect_hops(bench, "10.0.0.0/8", "192.0.2.1@2 192.0.2.2@2 @3");
	apply(bench, failed_event(PORT, "192.0.2.1"));
	expect_hops(bench, "10.0.0.0/8", "192.0.2.2@2 @3");
	apply(bench, neighbour_event(PORT, "192.0.2.1", 1));
	expect_hops(bench, "10.0.0.0/8", "192.0.2.1@2 192.0.2.2@2 @3");
}

// ip link set r0 down, up: the kernel drops objects over it without a word, and the group that had
// them goes on with the rest.
static void test_group_after_a_link_flap(void **state)
{
	struct bench *bench = *state;
	struct routes_event one = {.kind = ROUTES_NEXTHOP, .nexthop = {.id = 11}};
	struct routes_event two = {.kind = ROUTES_NEXTHOP, .nexthop = {.id = 12}};
	struct routes_event group = {.kind = ROUTES_NEXTHOP, .nexthop = {.id = 20}};
	one.nexthop.hop = (struct api_next_hop){PORT, address("192.0.2.1")};
	two.nexthop.hop = (struct api_next_hop){VLAN, address("198.51.100.1")};
	group.nexthop.member_count = 2;
	group.nexthop.members[0] = 11;
	group.nexthop.members[1] = 12;
	struct routes_event route = route_event("10.0.0.0/8", 0, "");
	route.route.blackhole = false;
	route.route.nexthop_id = 20;
	apply(bench, one);
	apply(bench, two);
	apply(bench, group);
	apply(bench, route);
	expect_hops(bench, "10.0.0.0/8", "192.0.2.1@2 198.51.100.1@3");
	struct routes_event down = link_event(PORT, "r0");
	down.link.up = false;
	assert_true(apply(bench, down) & 1u << ROUTES_DUMP_NEXTHOPS);
	group.nexthop.member_count = 1;
	group.nexthop.members[0] = 12;
	group.nexthop.members[1] = 0;
	routes_mirror_dump_begin(bench->mirror, ROUTES_DUMP_NEXTHOPS);
	apply_dumped(bench, two);
	apply_dumped(bench, group);
	routes_mirror_dump_end(bench->mirror, ROUTES_DUMP_NEXTHOPS);
	apply(bench, link_event(PORT, "r0"));
	expect_hops(bench, "10.0.0.0/8", "198.51.100.1@3");
}

// ip nexthop delete, and a new one with the same number
static void test_routes_go_with_their_object(void **state)
{
	struct bench *bench = *state;
	struct routes_event object = {.kind = ROUTES_NEXTHOP, .nexthop = {.id = 11}};
	object.nexthop.hop = (struct api_next_hop){PORT, address("192.0.2.1")};
	struct routes_event route = route_event("10.0.0.0/8", 0, "");
	route.route.blackhole = false;
	route.route.nexthop_id = 11;
	apply(bench, object);
	apply(bench, route);
	expect_hops(bench, "10.0.0.0/8", "192.0.2.1@2");
	assert_int_equal(apply_gone(bench, object), 0);
	apply(bench, object);
	expect_none(bench, "10.0.0.0/8");
	apply(bench, route);
	expect_hops(bench, "10.0.0.0/8", "192.0.2.1@2");
}

// ip route add ... mtu 1300
static void test_mtu_of_a_route(void **state)
{
	struct bench *bench = *state;
	struct routes_event event = route_event("10.0.0.0/8", 5, "192.0.2.1@2");
	event.route.mtu = 1300;
	apply(bench, event);
	expect_hops(bench, "10.0.0.0/8", "192.0.2.1@2");
	const struct api_route *told = told_route(&bench->told, &event.route.prefix);
	assert_int_equal(told->reserved[API_ROUTE_MTU], 1300);
	assert_int_equal(told->reserved[API_ROUTE_MTU_LOCKED], 0);
	event.route.mtu_locked = event.route.replaces = true;
	apply(bench, event);
	flush(bench);
	assert_int_equal(bench->told.messages, 1);
	told = told_route(&bench->told, &event.route.prefix);
	assert_int_equal(told->reserved[API_ROUTE_MTU_LOCKED], 1);
}

static struct routes_event table_event(const char *prefix, uint32_t table, const char *hops)
{
	struct routes_event event = route_event(prefix, 0, hops);
	event.route.table = table;
	return event;
}

static void dump_rules(struct bench *bench, const struct routes_rule *rules, size_t count)
{
	routes_mirror_dump_begin(bench->mirror, ROUTES_DUMP_RULES);
	for (size_t i = 0; i < count; i++)
		apply_dumped(bench, (struct routes_event){.kind = ROUTES_RULE, .rule = rules[i]});
	assert_int_equal(routes_mirror_dump_end(bench->mirror, ROUTES_DUMP_RULES),
		1u << ROUTES_DUMP_ROUTES_V4 | 1u << ROUTES_DUMP_ROUTES_V6);
}

// ip rule from ADDRESS lookup 100: two gateways
static void test_an_address_with_a_table_of_its_own(void **state)
{
	struct bench *bench = *state;
	const struct net_address listen[] = {address("192.0.2.5"), address("198.51.100.5")};
	const struct routes_rule rules[] = {
		{.source = net_prefix_of(&listen[1], 32), .priority = 100, .table = 100},
		{.source.address.family = NET_IPV4, .priority = 32766, .table = RT_TABLE_MAIN},
	};
	routes_mirror_listen(bench->mirror, listen, 2);
	dump_rules(bench, rules, 2);
	assert_int_equal(routes_mirror_lookup(bench->mirror, 0).table, 0);
	assert_int_equal(routes_mirror_lookup(bench->mirror, 1).table, 100);
	assert_true(routes_mirror_leads_elsewhere(bench->mirror));
	apply(bench, table_event("0.0.0.0/0", RT_TABLE_MAIN, "192.0.2.1@2"));
	apply(bench, table_event("0.0.0.0/0", 100, "198.51.100.1@3"));
	apply(bench, table_event("0.0.0.0/0", 200, "198.51.100.2@3")); // leads nobody
	flush(bench);
	assert_int_equal(bench->told.route_count, 2);
	struct net_prefix any = {.address.family = NET_IPV4};
	assert_int_equal(told_route(&bench->told, &any)->hops[0].ifindex, PORT);
	any.reserved[API_PREFIX_TABLE] = 2;
	assert_int_equal(told_route(&bench->told, &any)->hops[0].ifindex, VLAN);
	// The rule goes, and what it led to with the next reading.
	dump_rules(bench, &rules[1], 1);
	routes_mirror_dump_begin(bench->mirror, ROUTES_DUMP_ROUTES_V4);
	apply_dumped(bench, table_event("0.0.0.0/0", RT_TABLE_MAIN, "192.0.2.1@2"));
	apply_dumped(bench, table_event("0.0.0.0/0", 100, "198.51.100.1@3"));
	routes_mirror_dump_end(bench->mirror, ROUTES_DUMP_ROUTES_V4);
	flush(bench);
	assert_int_equal(bench->told.route_count, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
		TEST(test_prepended_route_wins),
		TEST(test_replacement_takes_the_first_place),
		TEST(test_routes_that_look_alike),
		TEST(test_dump_tells_the_order),
		TEST(test_dead_router_is_passed_over),
		TEST(test_dead_router_and_other_metrics),
		TEST(test_preferred_router),
		TEST(test_dead_hop_of_a_group),
		TEST(test_group_after_a_link_flap),
		TEST(test_routes_go_with_their_object),
		TEST(test_mtu_of_a_route),
		TEST(test_an_address_with_a_table_of_its_own),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
