// SPDX-License-Identifier: BSD-3-Clause
// Path MTUs: a router on the way to a client, or to a peer, says that a packet of ours was too big.
// Larger ones are then cut or refused, for ten minutes at most. Forged errors change nothing beyond
// the floor. And the MTU that a route has of its own.
#include "dataplane/table/narrow.h"
#include "tests/unit/fixtures/native_world.h"
#include "tests/unit/fixtures/too_big.h"

static uint8_t data[1480];

static void too_big(unsigned index, unsigned mtu, unsigned quoted)
{
	struct rte_mbuf *mbuf = too_big_make(&world.frames[index], mtu, quoted);
	world_clear();
	run_on(0, mbuf);
}

// What the peer sends to the relayed port becomes an IP packet of 4 bytes of ChannelData more.
static void peer_sends(unsigned c, unsigned p, unsigned ip_length, bool df)
{
	struct frame f = {
		.source = endpoint(world_peer[p], 5000),
		.destination = relayed_of_id(p, 1),
		.payload = data,
		.length = (uint16_t)(ip_length - ip_of(c) - 8 - 4),
		.dont_fragment = df,
	};
	world_clear();
	run(&f);
}

static void open_channel(unsigned c, unsigned p)
{
	world_open();
	assert_int_equal(install_allocation_for(0, c, 1), 0);
	assert_int_equal(install_channel(0, 1, 0x4001, world_peer[p], 5000), 0);
}

static void assert_arrives(unsigned ip_length)
{
	assert_int_equal(world.frame_count, 1);
	assert_int_equal(world.frames[0].length, 14 + ip_length);
	assert_int_equal(world.dropped, 0);
}

// Its sender hears of it: less than it has sent, by what the packet grows.
static void assert_refused(unsigned family, unsigned mtu)
{
	assert_int_equal(world.workers[0].stats.drop[DROP_too_big], 1);
	assert_int_equal(world.frame_count, 1);
	const uint8_t *icmp = world.frames[0].bytes + 14 + ip_of(family);
	assert_int_equal(icmp[0], family ? 2 : 3);
	assert_int_equal(icmp[6] << 8 | icmp[7], mtu);
}

static void assert_cut(unsigned mtu)
{
	assert_true(world.frame_count >= 2);
	for (unsigned i = 0; i < world.frame_count; i++)
		assert_true(world.frames[i].length <= 14 + mtu);
	assert_int_equal(world.dropped, 0);
}

static void time_passes(unsigned s)
{
	static uint64_t ms = 1000;
	narrow_tick(world.next_hops, ms);
	ms += s * 1000;
	narrow_tick(world.next_hops, ms);
}

static void a_client_behind_a_smaller_path(void **state)
{
	(void)state;
	for (unsigned family = 0; family < 2; family++) {
		for (unsigned quoted = ip_of(family) + 8; quoted < 600; quoted += 500) {
			open_channel(family, family);
			peer_sends(family, family, 1420, true);
			assert_arrives(1420);
			too_big(0, 1300, quoted);
			assert_int_equal(world.dropped + world.frame_count, 0);
			for (unsigned i = 0; i < 3; i++) {
				peer_sends(family, family, 1420, true);
				assert_refused(family, 1296);
				peer_sends(family, family, 1300, true);
				assert_arrives(1300);
			}
			if (family == 0) {
				peer_sends(0, 0, 1420, false);
				assert_cut(1300);
			}
			// As Data indications, and by a channel that is bound later.
			assert_int_equal(install_permission(0, 1, world_peer[!family]), 0);
			peer_sends(family, !family, 1420, true);
			assert_int_equal(world.workers[0].stats.drop[DROP_too_big], 1);
			assert_int_equal(
				install_channel(0, 1, 0x4002, world_peer[!family], 5000), 0);
			peer_sends(family, !family, 1420, true);
			assert_int_equal(world.workers[0].stats.drop[DROP_too_big], 1);
			world_close();
		}
	}
}

static void others_keep_their_size(void **state)
{
	(void)state;
	open_channel(0, 0);
	struct api_allocation_install other = allocation_for(0, 2);
	other.client.port++;
	assert_int_equal(install(0, API_ALLOCATION_INSTALL, &other, sizeof(other)), 0);
	assert_int_equal(install_channel(0, 2, 0x4001, world_peer[0], 5000), 0);
	peer_sends(0, 0, 1420, true);
	too_big(0, 1300, 28);
	struct frame f = {
		.source = endpoint(world_peer[0], 5000),
		.destination = relayed_of_id(0, 2),
		.payload = data,
		.length = 1420 - 32,
		.dont_fragment = true,
	};
	world_clear();
	run(&f);
	assert_arrives(1420);
	world_close();
}

// Changes of routes, of the gateway's MAC and of the other direction's next hop keep what was
// learnt; ten minutes end it.
static void it_lasts_ten_minutes(void **state)
{
	(void)state;
	open_channel(0, 0);
	time_passes(0);
	peer_sends(0, 0, 1420, true);
	too_big(0, 1300, 28);
	for (unsigned i = 0; i < 4; i++) {
		struct api_route other = world_route("10.0.0.0", 8, "192.0.2.254");
		other.count = i & 1;
		assert_int_equal(next_hops_route_set(world.next_hops, &other), 0);
		uint8_t channel_data[8] = {0x40, 1, 0, 4};
		struct frame f = {
			.source = endpoint(world_client[0], 40000),
			.destination = endpoint(world_server[0], 3478),
			.payload = channel_data,
			.length = 8,
		};
		run(&f);
		peer_sends(0, 0, 1420, true);
		assert_refused(0, 1296);
	}
	world_neighbour("192.0.2.254", router_mac);
	peer_sends(0, 0, 1300, true);
	assert_memory_equal(world.frames[0].bytes, router_mac, 6);
	time_passes(5 * 60);
	peer_sends(0, 0, 1420, true);
	assert_refused(0, 1296);
	time_passes(5 * 60);
	peer_sends(0, 0, 1420, true);
	assert_arrives(1420);
	// And again.
	too_big(0, 1400, 28);
	peer_sends(0, 0, 1420, true);
	assert_refused(0, 1396);
	time_passes(5 * 60);
	time_passes(5 * 60);
	peer_sends(0, 0, 1420, true);
	assert_arrives(1420);
	world_close();
}

static void test_attack_path_mtu(void **state)
{
	(void)state;
	static const unsigned floors[2] = {576, 1280};
	for (unsigned family = 0; family < 2; family++) {
		open_channel(family, family);
		peer_sends(family, family, 1420, true);
		struct world_frame sent = world.frames[0];
		uint8_t *udp = world.frames[0].bytes + 14 + ip_of(family);
		// About another port of the client, and from a port that no client talks to.
		udp[3] ^= 1;
		too_big(0, 600, 28 + 20 * family);
		assert_dropped(icmp_unmatched);
		world.frames[0] = sent;
		udp[1] ^= 1;
		too_big(0, 600, 28 + 20 * family);
		assert_dropped(icmp_unmatched);
		// An MTU that the quoted packet would have met.
		world.frames[0] = sent;
		too_big(0, 1420, 28 + 20 * family);
		assert_dropped(icmp_unmatched);
		peer_sends(family, family, 1420, true);
		assert_arrives(1420);
		// One who knows everything gets no further than the floor, whatever he says, and
		// takes nothing from what fits.
		too_big(0, 1, 28 + 20 * family);
		peer_sends(family, family, floors[family], true);
		assert_arrives(floors[family]);
		peer_sends(family, family, 1420, true);
		// (RFC 4443 3.2: no less than 1280 is ever told.)
		assert_refused(family, family ? 1280 : 576 - 4);
		time_passes(10 * 60);
		time_passes(10 * 60);
		peer_sends(family, family, 1420, true);
		assert_arrives(1420);
		// Nor does a flood of them take more than 32 lines.
		uint32_t end = world.next_hops->copies_end;
		for (unsigned i = 0; i < 2000; i++) {
			world.frames[0] = sent;
			too_big(0, 1419 - i % 1400, 28 + 20 * family);
			peer_sends(family, family, 1300, true);
		}
		assert_true(world.next_hops->copies_end - end <= 32);
		// The client is gone.
		struct api_allocation_change gone = {.allocation_id = 1};
		assert_int_equal(install(0, API_ALLOCATION_REMOVE, &gone, sizeof(gone)), 0);
		world.frames[0] = sent;
		too_big(0, 600, 28 + 20 * family);
		assert_dropped(icmp_unmatched);
		world_close();
	}
}

// The client gets no indication by default. It hears of the MTU by ICMP about its next packet.
static void a_peer_behind_a_smaller_path(void **state)
{
	(void)state;
	for (unsigned family = 0; family < 2; family++) {
		open_channel(family, family);
		uint8_t message[1400] = {0x40, 1, 1396 >> 8, 1396 & 0xFF};
		struct frame f = {
			.source = endpoint(world_client[family], 40000),
			.destination = endpoint(world_server[family], 3478),
			.payload = message,
			.length = sizeof(message),
			.dont_fragment = true,
		};
		world_clear();
		run(&f);
		assert_arrives(ip_of(family) + 8 + 1396);
		too_big(0, 1340, 28 + 20 * family);
		assert_dropped(icmp_errors_off);
		world_clear();
		run(&f);
		assert_refused(family, 1344);
		world_close();
	}
}

static void native_clients(void **state)
{
	(void)state;
	for (unsigned family = 0; family < 2; family++) {
		native_open();
		struct net_endpoint ends[2] = {party(CALLER, family), party(CALLEE, family)};
		struct pair pair = pair_open(&ends[0], &ends[1]);
		uint8_t message[2048];
		struct frame f = native_frame(&ends[0], message,
			data_make(message, &pair.handle[0], data, 1420 - ip_of(family) - 16));
		f.dont_fragment = true;
		run(&f);
		assert_arrives(1420);
		too_big(0, 1300, 548);
		assert_int_equal(world.dropped, 0);
		for (unsigned i = 0; i < 2; i++) {
			world_clear();
			run(&f);
			assert_refused(family, 1300);
		}
		// The other way is another path.
		f = native_frame(&ends[1], message,
			data_make(message, &pair.handle[1], data, 1420 - ip_of(family) - 16));
		world_clear();
		run(&f);
		assert_arrives(1420);
		world_close();
	}
}

static void native_devices(void **state)
{
	(void)state;
	native_open();
	struct net_endpoint from = party(CALLER, 0), to = party(CALLEE, 0);
	lease(1, 1, &to);
	uint8_t cookie[12], target[32], message[2048];
	cookie_of(&from, cookie);
	address_of(1, target);
	struct native_by_address d = {.hops = 3,
		.cookie = cookie,
		.address = target,
		.payload = data,
		.payload_size = 1350};
	size_t size = native_by_address_build(message, sizeof(message), &d);
	struct frame f = native_frame(&from, message, size);
	f.dont_fragment = true;
	run(&f);
	assert_int_equal(world.frame_count, 1);
	assert_int_equal(world.dropped, 0);
	too_big(0, 1300, 548);
	assert_int_equal(world.dropped, 0);
	run(&f);
	assert_int_equal(world.workers[0].stats.drop[DROP_too_big], 1);
	world_close();
}

static void a_route_has_its_own(void **state)
{
	(void)state;
	for (unsigned family = 0; family < 2; family++) {
		open_channel(family, family);
		peer_sends(family, family, 1420, true);
		assert_arrives(1420);
		struct api_route route = world_route(family ? "2001:db8:c::" : "198.51.100.0",
			family ? 48 : 24, family ? "fe80::fe" : "192.0.2.254");
		route.reserved[API_ROUTE_MTU] = 1333;
		assert_int_equal(next_hops_route_set(world.next_hops, &route), 0);
		peer_sends(family, family, 1420, true);
		assert_refused(family, 1329);
		peer_sends(family, family, 1333, true);
		assert_arrives(1333);
		// A path's may be smaller still, unless the route's is locked.
		too_big(0, 1300, 548);
		peer_sends(family, family, 1333, true);
		assert_refused(family, 1296);
		route.reserved[API_ROUTE_MTU_LOCKED] = 1;
		assert_int_equal(next_hops_route_set(world.next_hops, &route), 0);
		peer_sends(family, family, 1333, true);
		assert_arrives(1333);
		// It never enlarges a link's.
		route.reserved[API_ROUTE_MTU] = 9000;
		assert_int_equal(next_hops_route_set(world.next_hops, &route), 0);
		world_link(0, 1400, true);
		peer_sends(family, family, 1420, true);
		assert_refused(family, 1396);
		world_close();
	}
}

static void a_path_counts_to_the_byte(void **state)
{
	(void)state;
	static const unsigned sizes[] = {1451, 1260, 1006, 577};
	open_channel(0, 0);
	for (unsigned i = 0; i < sizeof(sizes) / sizeof(*sizes); i++) {
		peer_sends(0, 0, sizes[i] + 1, true);
		too_big(0, sizes[i], 28);
		peer_sends(0, 0, sizes[i], true);
		assert_arrives(sizes[i]);
		peer_sends(0, 0, sizes[i] + 1, true);
		assert_refused(0, sizes[i] - 4);
	}
	world_close();
}

static void forged_sizes_take_few_lines(void **state)
{
	(void)state;
	open_channel(0, 0);
	const uint32_t before = world.next_hops->copies_end;
	peer_sends(0, 0, 1500, true);
	const __typeof__(world.frames[0]) large = world.frames[0];
	for (unsigned mtu = 1480; mtu > 576; mtu--) {
		world.frames[0] = large;
		too_big(0, mtu, 28);
		peer_sends(0, 0, 576, true);
		assert_arrives(576);
	}
	assert_in_range(world.next_hops->copies_end - before, NARROW_EXACT, NARROW_EXACT + 16);
	world_close();
}

// RFC 7915 section 4.
static void from_ipv4_without_df_to_ipv6(void **state)
{
	(void)state;
	open_channel(1, 0);
	peer_sends(1, 0, 1280, false);
	assert_arrives(1280);
	peer_sends(1, 0, 1281, false);
	assert_cut(1280);
	peer_sends(1, 0, 1281, true);
	assert_arrives(1281);
	peer_sends(1, 0, 1510, false); // above the link's MTU
	assert_cut(1280);
	world_close();
}

// RFC 7915 section 5.1: an IPv6 sender goes no lower than 1,280 bytes, whatever a packet grows by
// here.
static void from_ipv6_to_ipv4(void **state)
{
	(void)state;
	open_channel(0, 1);
	for (unsigned received = 1280; received <= 1281; received++) {
		peer_sends(0, 1, received - 20 + 4, true);
		assert_arrives(received - 20 + 4);
		assert_int_equal(world.frames[0].bytes[14 + 6] & 0x40, received > 1280 ? 0x40 : 0);
	}
	too_big(0, 1000, 28);
	peer_sends(0, 1, 1280 - 20 + 4, true);
	assert_cut(1000);
	world_close();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_client_behind_a_smaller_path),
		cmocka_unit_test(others_keep_their_size),
		cmocka_unit_test(it_lasts_ten_minutes),
		cmocka_unit_test(test_attack_path_mtu),
		cmocka_unit_test(a_peer_behind_a_smaller_path),
		cmocka_unit_test(native_clients),
		cmocka_unit_test(native_devices),
		cmocka_unit_test(a_route_has_its_own),
		cmocka_unit_test(a_path_counts_to_the_byte),
		cmocka_unit_test(forged_sizes_take_few_lines),
		cmocka_unit_test(from_ipv4_without_df_to_ipv6),
		cmocka_unit_test(from_ipv6_to_ipv4),
	};
	return cmocka_run_group_tests(tests, world_setup, NULL);
}
