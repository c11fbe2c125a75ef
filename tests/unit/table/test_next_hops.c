// SPDX-License-Identifier: BSD-3-Clause
// Routes, links and neighbours: longest prefix, replacement, equal cost, mark and sweep, and that a
// cached next hop is never used for another neighbour than the one it was found for.
#include "tests/unit/fixtures/relay_world.h"

#include <errno.h>

static const uint8_t mac_a[6] = {2, 0, 0, 0, 0, 0xA}, mac_b[6] = {2, 0, 0, 0, 0, 0xB};

struct answer {
	enum next_hop_verdict verdict;
	uint16_t index;
	uint32_t epoch;
	struct api_neighbour_wanted wanted;
	struct next_hop_view view;
};

static struct answer ask(const char *destination, uint32_t flow)
{
	struct answer a = {.index = NEXT_HOP_NONE};
	struct net_address to = address(destination);
	a.verdict = next_hops_resolve_path(
		world.next_hops, UINT8_MAX, &to, flow, 0, &a.index, &a.epoch, &a.wanted);
	if (a.verdict == NEXT_HOP_FOUND)
		assert_true(next_hop_read(world.next_hops, a.index, a.epoch, &a.view));
	return a;
}

static void set(struct api_route route)
{
	assert_int_equal(next_hops_route_set(world.next_hops, &route), 0);
}

static void longest_prefix_wins(void **state)
{
	(void)state;
	world_open();
	world_neighbour("192.0.2.10", mac_a);
	set(world_route("203.0.113.0", 24, "192.0.2.10"));
	assert_memory_equal(ask("203.0.113.77", 0).view.header, mac_a, 6);
	assert_memory_equal(ask("203.0.112.77", 0).view.header, world_gateway_mac, 6);
	// A blackhole inside it, a host route inside the blackhole.
	struct api_route hole = world_route("203.0.113.64", 26, NULL);
	hole.count = 0;
	set(hole);
	set(world_route("203.0.113.77", 32, "192.0.2.254"));
	assert_int_equal(ask("203.0.113.78", 0).verdict, NEXT_HOP_BLACKHOLE);
	assert_memory_equal(ask("203.0.113.77", 0).view.header, world_gateway_mac, 6);
	assert_int_equal(next_hops_route_delete(world.next_hops, &hole.prefix), 0);
	assert_int_equal(next_hops_route_delete(world.next_hops, &hole.prefix), -ENOENT);
	assert_memory_equal(ask("203.0.113.78", 0).view.header, mac_a, 6);
	// IPv6, and an IPv6 gateway of an IPv4 route (RFC 8950).
	set(world_route("2001:db8:d::", 48, "fe80::fe"));
	assert_int_equal(ask(world_peer[1], 0).verdict, NEXT_HOP_FOUND);
	set(world_route("203.0.113.0", 24, "fe80::fe"));
	assert_memory_equal(ask("203.0.113.77", 0).view.header, world_gateway_mac, 6);
	world_close();
}

static void no_route_and_malformed(void **state)
{
	(void)state;
	world_open();
	struct api_route all = world_route("0.0.0.0", 0, NULL);
	assert_int_equal(next_hops_route_delete(world.next_hops, &all.prefix), 0);
	assert_int_equal(ask("203.0.113.1", 0).verdict, NEXT_HOP_NO_ROUTE);
	struct api_route bad = world_route("203.0.113.1", 24, NULL);
	assert_int_equal(next_hops_route_set(world.next_hops, &bad), -EINVAL);
	bad = world_route("203.0.113.0", 33, NULL);
	assert_int_equal(next_hops_route_set(world.next_hops, &bad), -EINVAL);
	bad = world_route("203.0.113.0", 24, NULL);
	bad.count = API_NEXT_HOPS_MAX + 1;
	assert_int_equal(next_hops_route_set(world.next_hops, &bad), -EINVAL);
	world_close();
}

static void on_link(void **state)
{
	(void)state;
	world_open();
	set(world_route("192.0.2.0", 24, NULL));
	struct answer a = ask("192.0.2.77", 0);
	assert_int_equal(a.verdict, NEXT_HOP_UNRESOLVED);
	struct net_address want = address("192.0.2.77");
	assert_memory_equal(&a.wanted.address, &want, sizeof(want));
	assert_int_equal(a.wanted.ifindex, WORLD_IFINDEX);
	world_neighbour("192.0.2.77", mac_a);
	assert_memory_equal(ask("192.0.2.77", 0).view.header, mac_a, 6);
	world_close();
}

static void equal_cost(void **state)
{
	(void)state;
	world_open();
	world_neighbour("192.0.2.10", mac_a);
	world_neighbour("192.0.2.11", mac_b);
	struct api_route route = world_route("203.0.113.0", 24, "192.0.2.10");
	route.count = 2;
	route.hops[1] = (struct api_next_hop){WORLD_IFINDEX, address("192.0.2.11")};
	set(route);
	unsigned a = 0, b = 0;
	for (uint32_t i = 0; i < 256; i++) {
		uint32_t flow = i << 24;
		struct answer first = ask("203.0.113.1", flow), again = ask("203.0.113.1", flow);
		assert_int_equal(first.index, again.index);
		a += memcmp(first.view.header, mac_a, 6) == 0;
		b += memcmp(first.view.header, mac_b, 6) == 0;
	}
	assert_int_equal(a, 128);
	assert_int_equal(b, 128);
	// One of the two links goes away: all flows take the other.
	route.hops[1].ifindex = 99;
	set(route);
	for (uint32_t i = 0; i < 256; i++)
		assert_memory_equal(ask("203.0.113.1", i << 24).view.header, mac_a, 6);
	world_close();
}

static bool is_fresh(const char *destination, uint32_t epoch)
{
	const struct net_address to = address(destination);
	return next_hops_fresh(world.next_hops, to.family, to.bytes, epoch);
}

static void links(void **state)
{
	(void)state;
	world_open();
	struct answer before = ask("203.0.113.1", 0);
	assert_int_equal(before.view.header_length, 12);
	world_link(42, 1400, true);
	// In the cached line at once; the routes count as changed.
	struct next_hop_view view;
	assert_true(next_hop_read(world.next_hops, before.index, before.epoch, &view));
	assert_int_equal(view.header_length, 16);
	assert_int_equal(((const uint8_t *)view.header)[15], 42);
	assert_int_equal(view.mtu, 1400);
	assert_false(is_fresh("203.0.113.1", before.epoch));
	assert_true(is_fresh("203.0.113.1", ask("203.0.113.1", 0).epoch));
	world_link(42, 1400, false);
	assert_int_equal(ask("203.0.113.1", 0).verdict, NEXT_HOP_LINK_DOWN);
	world_link(0, 1500, true);
	assert_int_equal(next_hops_link_delete(world.next_hops, WORLD_IFINDEX), 0);
	assert_int_equal(next_hops_link_delete(world.next_hops, WORLD_IFINDEX), -ENOENT);
	assert_int_equal(ask("203.0.113.1", 0).verdict, NEXT_HOP_LINK_DOWN);
	// A link that is up and has no port is the kernel's.
	struct api_link_set other = {.ifindex = WORLD_IFINDEX, .mtu = 1500, .up = 1};
	strcpy(other.port_interface, "eth-other");
	assert_int_equal(next_hops_link_set(world.next_hops, &other), 0);
	assert_int_equal(ask("203.0.113.1", 0).verdict, NEXT_HOP_LOCAL);
	world_close();
}

enum { BOND_FLOWS = 4000 };

// Makes the world's link a VLAN on a bond. The ports in `members`, a bit for each, send for it.
static void bond_sends_by(unsigned members)
{
	struct api_link_set link = {.ifindex = WORLD_IFINDEX,
		.port_interface = "bond0",
		.vlan = 7,
		.mtu = 1500,
		.up = 1};
	memcpy(link.mac, world_mac, 6);
	assert_int_equal(next_hops_link_set(world.next_hops, &link), 0);
	for (uint16_t port = 0; port < PORTS_MAX; port++)
		next_hops_port_bond(world.next_hops, port, members >> port & 1 ? "bond0" : "");
}

// Asks for each flow's port, and checks that just the members have flows, in equal shares. Flows
// differ in their low bits only, as do those of one equal-cost hop.
static void spread_over(unsigned members, uint16_t ports[static BOND_FLOWS])
{
	const unsigned mean = BOND_FLOWS / (unsigned)__builtin_popcount(members);
	unsigned counts[PORTS_MAX] = {0};
	bond_sends_by(members);
	for (uint32_t flow = 0; flow < BOND_FLOWS; flow++) {
		const struct answer a = ask("203.0.113.1", flow);
		assert_int_equal(a.verdict, NEXT_HOP_FOUND);
		assert_true(a.view.up);
		assert_memory_equal(a.view.header, world_gateway_mac, 6);
		assert_memory_equal((const uint8_t *)a.view.header + 6, world_mac, 6);
		assert_int_equal(((const uint8_t *)a.view.header)[15], 7);
		counts[ports[flow] = a.view.port]++;
	}
	for (unsigned port = 0; port < PORTS_MAX; port++) {
		const unsigned share = members >> port & 1 ? mean : 0;
		assert_in_range(counts[port], share * 9 / 10, share * 11 / 10);
	}
}

static void only_the_flows_of_a_lost_member_move(void **state)
{
	(void)state;
	static const unsigned all = 0x8007;
	static uint16_t before[BOND_FLOWS], after[BOND_FLOWS];
	world_open();
	spread_over(all, before);
	for (unsigned lost = 0; lost < 3; lost++) {
		const uint32_t epoch = ask("203.0.113.1", 0).epoch;
		spread_over(all & ~(1u << lost), after);
		assert_false(is_fresh("203.0.113.1", epoch));
		for (unsigned flow = 0; flow < BOND_FLOWS; flow++)
			assert_true(after[flow] == before[flow] || before[flow] == lost);
		spread_over(all, after);
		assert_memory_equal(after, before, sizeof(after));
	}
	const uint32_t epoch = ask("203.0.113.1", 0).epoch;
	bond_sends_by(all); // as at each poll
	assert_true(is_fresh("203.0.113.1", epoch));
	spread_over(0x4, after);
	bond_sends_by(0);
	assert_int_equal(ask("203.0.113.1", 0).verdict, NEXT_HOP_LOCAL);
	world_close();
}

static void each_member_follows_the_neighbour_and_the_routes_mtu(void **state)
{
	(void)state;
	struct answer cached[32];
	struct api_route route = world_route("198.51.100.0", 24, "192.0.2.254");
	route.reserved[API_ROUTE_MTU] = 1300;
	world_open();
	set(route);
	bond_sends_by(0x3);
	for (uint32_t flow = 0; flow < RTE_DIM(cached); flow++) {
		const struct answer narrow = ask("198.51.100.1", flow);
		cached[flow] = ask("203.0.113.1", flow);
		assert_int_equal(narrow.view.port, cached[flow].view.port);
		assert_int_equal(narrow.view.mtu, 1300);
		assert_int_equal(cached[flow].view.mtu, 1500);
	}
	world_neighbour("192.0.2.254", mac_a);
	for (const struct answer *a = cached; a < cached + RTE_DIM(cached); a++) {
		struct next_hop_view view;
		assert_true(next_hop_read(world.next_hops, a->index, a->epoch, &view));
		assert_memory_equal(view.header, mac_a, 6);
		assert_int_equal(view.port, a->view.port);
	}
	world_close();
}

// A neighbour is deleted and its slot given to another: who has cached the first must not send to
// the second.
static void a_slot_changes_hands(void **state)
{
	(void)state;
	world_open();
	set(world_route("192.0.2.0", 24, NULL));
	world_neighbour("192.0.2.77", mac_a);
	struct answer cached = ask("192.0.2.77", 0);
	struct api_neighbour gone = {.ifindex = WORLD_IFINDEX, .address = address("192.0.2.77")};
	assert_int_equal(next_hops_neighbour_delete(world.next_hops, &gone), 0);
	struct next_hop_view view;
	assert_false(next_hop_read(world.next_hops, cached.index, cached.epoch, &view));
	world_neighbour("192.0.2.78", mac_b);
	assert_int_equal(ask("192.0.2.78", 0).index, cached.index);
	assert_true(is_fresh("192.0.2.77", cached.epoch));
	assert_false(next_hop_read(world.next_hops, cached.index, cached.epoch, &view));
	// A new MAC for the same neighbour needs no new look-up.
	cached = ask("192.0.2.78", 0);
	world_neighbour("192.0.2.78", mac_a);
	assert_true(next_hop_read(world.next_hops, cached.index, cached.epoch, &view));
	assert_memory_equal(view.header, mac_a, 6);
	world_close();
}

static void mark_and_sweep(void **state)
{
	(void)state;
	world_open();
	set(world_route("203.0.113.0", 24, "192.0.2.254"));
	world_neighbour("192.0.2.10", mac_a);
	struct answer before = ask("198.51.100.1", 0);
	next_hops_mark(world.next_hops);
	// The same again but the /24 and one neighbour: nothing that stays counts as changed.
	world_link(0, 1500, true);
	world_routes();
	assert_true(is_fresh("198.51.100.1", before.epoch));
	next_hops_sweep(world.next_hops);
	assert_int_equal(ask("203.0.113.1", 0).index, before.index);
	struct api_route gone = world_route("203.0.113.0", 24, NULL);
	assert_int_equal(next_hops_route_delete(world.next_hops, &gone.prefix), -ENOENT);
	struct api_neighbour neighbour = {
		.ifindex = WORLD_IFINDEX, .address = address("192.0.2.10")};
	assert_int_equal(next_hops_neighbour_delete(world.next_hops, &neighbour), -ENOENT);
	next_hops_mark(world.next_hops);
	next_hops_sweep(world.next_hops);
	assert_int_equal(ask("203.0.113.1", 0).verdict, NEXT_HOP_NO_ROUTE);
	world_close();
}

// While main writes nobody waits.
static void busy_is_an_answer(void **state)
{
	(void)state;
	world_open();
	rte_rwlock_write_lock(&world.next_hops->lock);
	assert_int_equal(ask("203.0.113.1", 0).verdict, NEXT_HOP_BUSY);
	rte_rwlock_write_unlock(&world.next_hops->lock);
	assert_int_equal(ask("203.0.113.1", 0).verdict, NEXT_HOP_FOUND);
	world_close();
}

static void many_routes(void **state)
{
	(void)state;
	world_open();
	for (unsigned i = 0; i < 50000; i++) {
		struct api_route route = world_route("10.0.0.0", 24, "192.0.2.254");
		route.prefix.address.bytes[1] = (uint8_t)(i >> 8);
		route.prefix.address.bytes[2] = (uint8_t)i;
		route.prefix.address.bytes[0] = (uint8_t)(10 + (i >> 16));
		set(route);
	}
	assert_int_equal(ask("10.9.9.9", 0).verdict, NEXT_HOP_FOUND);
	next_hops_mark(world.next_hops);
	next_hops_sweep(world.next_hops);
	assert_int_equal(ask("10.9.9.9", 0).verdict, NEXT_HOP_NO_ROUTE);
	world_close();
}

// [dataplane] routes. What does not fit is refused until another one goes.
static void as_many_routes_as_configured(void **state)
{
	(void)state;
	enum { ROUTES = 200000 };
	world_open();
	struct next_hops *n = next_hops_create_for(ROUTES);
	assert_non_null(n);
	struct api_route route = world_route("10.0.0.0", 32, "192.0.2.254");
	for (unsigned i = 0; i <= ROUTES; i++) {
		const uint8_t bytes[4] = {(uint8_t)(10 + (i >> 16)), (uint8_t)(i >> 8), (uint8_t)i};
		route.prefix.address = net_address_v4(bytes);
		assert_int_equal(next_hops_route_set(n, &route), i < ROUTES ? 0 : -ENOSPC);
	}
	struct api_route first = world_route("10.0.0.0", 32, "192.0.2.254");
	assert_int_equal(next_hops_route_delete(n, &first.prefix), 0);
	assert_int_equal(next_hops_route_set(n, &route), 0);
	next_hops_free(n);
	world_close();
}

static struct answer ask_from(unsigned from, const char *destination)
{
	struct answer a = {.index = NEXT_HOP_NONE};
	struct net_address to = address(destination);
	a.verdict = next_hops_resolve_path(
		world.next_hops, from, &to, 0, 0, &a.index, &a.epoch, &a.wanted);
	if (a.verdict == NEXT_HOP_FOUND)
		assert_true(next_hop_read(world.next_hops, a.index, a.epoch, &a.view));
	return a;
}

// ip rule from the second listen address: two gateways
static void an_address_has_routes_of_its_own(void **state)
{
	(void)state;
	world_open();
	world_neighbour("192.0.2.10", mac_a);
	struct api_route own = world_route("0.0.0.0", 0, "192.0.2.10");
	own.prefix.reserved[API_PREFIX_TABLE] = 2;
	set(own);
	assert_memory_equal(ask_from(0, "203.0.113.77").view.header, world_gateway_mac, 6);
	assert_memory_equal(ask_from(1, "203.0.113.77").view.header, mac_a, 6);
	assert_memory_equal(ask("203.0.113.77", 0).view.header, world_gateway_mac, 6);
	// "throw" sends back to the routes of all.
	struct api_route back = world_route("203.0.113.0", 24, NULL);
	back.count = 0;
	back.prefix.reserved[API_PREFIX_TABLE] = 2;
	back.prefix.reserved[API_PREFIX_BACK] = 1;
	set(back);
	assert_memory_equal(ask_from(1, "203.0.113.77").view.header, world_gateway_mac, 6);
	assert_memory_equal(ask_from(1, "203.0.112.77").view.header, mac_a, 6);
	// What it does not know is looked up there as well.
	assert_int_equal(next_hops_route_delete(world.next_hops, &back.prefix), 0);
	assert_int_equal(next_hops_route_delete(world.next_hops, &own.prefix), 0);
	assert_memory_equal(ask_from(1, "203.0.113.77").view.header, world_gateway_mac, 6);
	own.prefix.reserved[API_PREFIX_TABLE] = API_TABLES;
	assert_int_equal(next_hops_route_set(world.next_hops, &own), -EINVAL);
	world_close();
}

// ip route ... mtu 1300
static void a_route_with_a_smaller_mtu(void **state)
{
	(void)state;
	world_open();
	uint16_t whole = ask("203.0.113.77", 0).view.mtu;
	struct api_route route = world_route("203.0.113.0", 24, "192.0.2.254");
	route.reserved[API_ROUTE_MTU] = 1300;
	set(route);
	assert_int_equal(ask("203.0.113.77", 0).view.mtu, 1300);
	assert_int_equal(ask("203.0.112.77", 0).view.mtu, whole);
	route.reserved[API_ROUTE_MTU] = 0;
	set(route);
	assert_int_equal(ask("203.0.113.77", 0).view.mtu, whole);
	world_close();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(longest_prefix_wins),
		cmocka_unit_test(no_route_and_malformed),
		cmocka_unit_test(on_link),
		cmocka_unit_test(equal_cost),
		cmocka_unit_test(links),
		cmocka_unit_test(only_the_flows_of_a_lost_member_move),
		cmocka_unit_test(each_member_follows_the_neighbour_and_the_routes_mtu),
		cmocka_unit_test(a_slot_changes_hands),
		cmocka_unit_test(mark_and_sweep),
		cmocka_unit_test(busy_is_an_answer),
		cmocka_unit_test(many_routes),
		cmocka_unit_test(as_many_routes_as_configured),
		cmocka_unit_test(an_address_has_routes_of_its_own),
		cmocka_unit_test(a_route_with_a_smaller_mtu),
	};
	return cmocka_run_group_tests(tests, world_setup, NULL);
}
