// SPDX-License-Identifier: BSD-3-Clause
// The life of the flow cache's entries: who makes them, how many there are, and that they are
// wiped. test_flow_cache.c compares what they relay with the general path.
#include "dataplane/stage/expiry.h"
#include "dataplane/table/receiver.h"
#include "tests/unit/fixtures/relay_world.h"
#include "tests/unit/fixtures/single_step.h"

enum { ALICE = 1, BOB = 2, CHANNEL = 0x4001, PEER_PORT = 5000 };

static const char *const bob = "198.51.100.77";
static uint8_t data[1480];

static struct flow_cache *cache_of(unsigned worker)
{
	return &world.workers[worker].mappings->flows;
}

static void allocate_bob(const char *client, uint16_t port)
{
	struct api_allocation_install a = allocation_for(0, BOB);
	a.client = endpoint(client, port);
	a.worker = 1;
	assert_int_equal(install(1, API_ALLOCATION_INSTALL, &a, sizeof(a)), 0);
	assert_int_equal(
		install_channel(1, BOB, CHANNEL, world_server[0], relayed_of_id(0, ALICE).port), 0);
}

static void end_allocation(unsigned worker, uint64_t id)
{
	const struct api_allocation_change change = {.allocation_id = id};
	assert_int_equal(install(worker, API_ALLOCATION_REMOVE, &change, sizeof(change)), 0);
}

// Alice at the first worker has a channel to Bob at the second.
static int open_call(void **state)
{
	world_open_with(false, *state != nullptr ? *(const unsigned *)*state : 16);
	assert_int_equal(install_allocation_for(0, 0, ALICE), 0);
	assert_int_equal(
		install_channel(0, ALICE, CHANNEL, world_server[0], relayed_of_id(0, BOB).port), 0);
	allocate_bob(bob, 40000);
	world_clear();
	return 0;
}

static int close_call(void **state)
{
	(void)state;
	world_close();
	return 0;
}

static struct rte_mbuf *from_alice(const void *payload, size_t length)
{
	const struct api_allocation_install a = allocation_for(0, ALICE);
	return frame_make(&(struct frame){.source = a.client,
		.destination = a.server,
		.payload = payload,
		.length = (uint16_t)length});
}

static void alice_speaks(void)
{
	channel_data_write_header(data, CHANNEL, 100);
	run_on(0, from_alice(data, 104));
}

static struct rte_mbuf *send_to(const char *address, uint16_t port, unsigned length)
{
	uint8_t message[1600];
	const struct net_endpoint peer = endpoint(address, port);
	struct stun_builder b =
		stun_begin(message, sizeof(message), STUN_SEND, STUN_INDICATION, data);
	stun_add_xor_address(&b, STUN_XOR_PEER_ADDRESS, &peer);
	stun_add(&b, STUN_DATA_ATTRIBUTE, data, length);
	return from_alice(message, (size_t)stun_finish(&b));
}

static void assert_goes_to(unsigned frame, const char *address, uint16_t port)
{
	const struct net_endpoint to = endpoint(address, port);
	const struct seen s = seen_at(frame);
	assert_endpoint(&s.destination, &to);
}

// Tells if Alice's Send indication with a FINGERPRINT reaches a peer.
static bool passes(bool is_right, enum frame_checksum checksum)
{
	uint8_t message[200];
	const struct api_allocation_install a = allocation_for(0, ALICE);
	const struct net_endpoint peer = endpoint(world_peer[0], PEER_PORT);
	struct stun_builder b =
		stun_begin(message, sizeof(message), STUN_SEND, STUN_INDICATION, data);
	stun_add_xor_address(&b, STUN_XOR_PEER_ADDRESS, &peer);
	stun_add(&b, STUN_DATA_ATTRIBUTE, data, 100);
	stun_add_fingerprint(&b);
	message[b.length - 1] ^= !is_right;
	world_clear();
	run_on(0, frame_make(&(struct frame){.source = a.client,
			  .destination = a.server,
			  .payload = message,
			  .length = (uint16_t)stun_finish(&b),
			  .checksum = checksum}));
	return world.frame_count == 1;
}

static void an_entry_and_a_udp_checksum_replace_the_fingerprint(void **state)
{
	(void)state;
	assert_int_equal(install_channel(0, ALICE, CHANNEL + 1, world_peer[0], PEER_PORT), 0);
	assert_false(passes(false, FRAME_WHOLE));
	assert_true(passes(true, FRAME_WHOLE));
	assert_true(passes(false, FRAME_WHOLE));
	assert_false(passes(false, FRAME_ABSENT));
	assert_true(passes(true, FRAME_ABSENT));
	assert_true(passes(false, FRAME_WRONG));
	assert_int_equal(seen_at(0).checksum, SEEN_WRONG);
}

static void no_packet_of_a_call_changes_worker(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 3; i++) {
		alice_speaks();
		assert_goes_to(i, bob, 40000);
	}
	assert_int_equal(world.handed_count, 0);
	assert_int_equal(cache_of(0)->table.used, 1);
}

static bool holds(const void *memory, size_t size, const char *text)
{
	const struct net_address a = address(text);
	return memmem(memory, size, a.bytes, 4) != NULL;
}

static bool cache_holds(unsigned worker, const char *text)
{
	return holds(
		cache_of(worker)->flows, cache_of(worker)->size * sizeof(struct flow_entry), text);
}

// Lets a worker idle as its loop does.
static void idle(unsigned worker, unsigned ms)
{
	for (unsigned i = 0; i < ms / 10; i++)
		expiry_scan(&world.workers[worker], world.now += seconds(1) / 100, 64);
}

static void entries_end_with_their_allocation(void **state)
{
	(void)state;
	static const struct flow_pair wiped;
	alice_speaks();
	assert_true(cache_holds(0, world_client[0]));
	end_allocation(0, ALICE);
	assert_false(cache_holds(0, world_client[0]) || cache_holds(0, bob));
	assert_memory_equal(&cache_of(0)->pairs[1], &wiped, sizeof(wiped));
	assert_int_equal(cache_of(0)->table.used, 0);
}

static void the_receivers_address_is_wiped_within_a_second(void **state)
{
	(void)state;
	alice_speaks();
	idle(0, 3000);
	assert_true(cache_holds(0, bob));
	end_allocation(1, BOB);
	idle(0, 1020);
	assert_false(cache_holds(0, bob));
}

static void a_client_that_names_many_ports_takes_few_entries(void **state)
{
	(void)state;
	assert_int_equal(install_permission(0, ALICE, world_peer[0]), 0);
	for (uint16_t port = 1; port <= 200; port++) {
		run_on(0, send_to(world_peer[0], port, 20));
		assert_goes_to(port - 1u, world_peer[0], port);
		assert_in_range(cache_of(0)->table.used, 1, 38);
	}
}

static void a_full_cache_still_relays(void **state)
{
	(void)state;
	char text[32];
	for (unsigned i = 0; i < 48; i++) {
		snprintf(text, sizeof(text), "203.0.113.%u", i + 1);
		assert_int_equal(install_permission(0, ALICE, text), 0);
	}
	for (uint16_t n = 0; n < 2 * 130; n++) {
		run_on(0, send_to(text, (uint16_t)(1 + n % 130), 20));
		assert_goes_to(n, text, (uint16_t)(1 + n % 130));
	}
	assert_int_equal(cache_of(0)->table.used, cache_of(0)->table.capacity);
}

// The halves of both addresses have one sum, so the two flows have one hash.
static void peers_with_one_hash_stay_apart(void **state)
{
	(void)state;
	const char *permitted = "2001:db8:d:1::2", *other = "2001:db8:d:2::1";
	assert_int_equal(install_permission(0, ALICE, permitted), 0);
	run_on(0, send_to(permitted, PEER_PORT, 20));
	assert_goes_to(0, permitted, PEER_PORT);
	world_clear();
	run_on(0, send_to(other, PEER_PORT, 20));
	assert_dropped(no_permission);
	assert_int_equal(install_permission(0, ALICE, other), 0);
	for (unsigned i = 0; i < 4; i++) {
		run_on(0, send_to(i % 2 ? other : permitted, PEER_PORT, 20));
		assert_goes_to(i, i % 2 ? other : permitted, PEER_PORT);
	}
}

static void no_packet_overtakes_one_that_is_fragmented(void **state)
{
	(void)state;
	assert_int_equal(install_permission(0, ALICE, world_peer[0]), 0);
	world_link(0, 1000, true);
	run_on(0, send_to(world_peer[0], PEER_PORT, 20));
	world_clear();
	struct rte_mbuf *mbufs[] = {send_to(world_peer[0], PEER_PORT, 20),
		send_to(world_peer[0], PEER_PORT, 1200), send_to(world_peer[0], PEER_PORT, 30),
		send_to(world_peer[0], PEER_PORT, 40)};
	pipeline_run(&world.workers[0], 0, mbufs, RTE_DIM(mbufs), world.now);
	assert_int_equal(world.frame_count, 5);
	assert_int_equal(seen_at(0).h.payload_length, 20);
	assert_int_equal(seen_at(3).h.payload_length, 30);
	assert_int_equal(seen_at(4).h.payload_length, 40);
}

static void no_packet_overtakes_one_that_is_hairpinned(void **state)
{
	(void)state;
	const uint16_t own = relayed_of_id(0, ALICE).port;
	world_link(0, 1000, true);
	run_on(0, send_to(world_server[0], own, 20));
	world_clear();
	struct rte_mbuf *mbufs[] = {
		send_to(world_server[0], own, 1200), send_to(world_server[0], own, 20)};
	pipeline_run(&world.workers[0], 0, mbufs, RTE_DIM(mbufs), world.now);
	assert_int_equal(world.frame_count, 3);
	assert_int_equal(seen_at(2).h.payload_length, 36 + 20);
}

// Her address and port by TLS are another client's than by UDP.
static void an_entry_serves_only_the_way_that_made_it(void **state)
{
	(void)state;
	alice_speaks();
	world_clear();
	pipeline_front(
		&world.workers[0], 1, &(struct rte_mbuf *){from_alice(data, 104)}, 1, world.now);
	assert_dropped(no_allocation);
}

static void a_receiver_that_is_changing_gets_packets_by_its_own_worker(void **state)
{
	(void)state;
	allocation_change_begin(world.workers[1].mappings, 0);
	alice_speaks();
	allocation_change_end(world.workers[1].mappings, 0);
	assert_int_equal(cache_of(0)->table.used, 0);
	assert_int_equal(world.handed_count, 1);
	pipeline_handed(&world.workers[1], world.handed, 1, world.now);
	assert_goes_to(0, bob, 40000);
}

// The reader's walk ends before Alice's channel. Bob must not get a Data indication instead.
static void a_receiver_with_many_channels_gets_packets_on_the_right_one(void **state)
{
	(void)state;
	for (unsigned i = 1; i <= MAPPINGS_PEERS_USUAL; i++)
		assert_int_equal(install_channel(1, BOB, (uint16_t)(CHANNEL + i), world_peer[0],
					 (uint16_t)i),
			0);
	alice_speaks();
	pipeline_handed(&world.workers[1], world.handed, (uint16_t)world.handed_count, world.now);
	assert_goes_to(0, bob, 40000);
	assert_memory_equal(seen_at(0).payload, data, 104);
}

#ifdef SINGLE_STEP
static struct receiver found;
static bool is_found;

static void find_bob(void)
{
	struct peer_key from;
	const struct net_endpoint alice = relayed_of_id(0, ALICE);
	peer_key_set(
		&from, world.addresses.listen[0].bytes, NET_IPV4, alice.port, alice.port + 2u, 0);
	is_found = receiver_find(world.relay_ports, &from, NET_IPV4, ticks_of(world.now), &found);
}

// Another client gets Bob's slot and his relayed port.
static void replace_bob(void)
{
	end_allocation(1, BOB);
	allocate_bob("198.51.100.88", 50001);
}

// Whenever its owner changes the allocation, a reader gets one client whole, or none.
static void a_reader_never_mixes_two_clients(void **state)
{
	(void)state;
	const unsigned steps = step_through(find_bob, NULL, 0);
	unsigned refused = 0;
	assert_true(is_found);
	for (unsigned at = 1; at < steps; at++) {
		end_allocation(1, BOB);
		allocate_bob(bob, 40000);
		step_through(find_bob, &(struct step_change){at, replace_bob}, 1);
		refused += !is_found;
		if (!is_found)
			continue;
		const bool is_bob = holds(found.client, 4, bob);
		assert_int_equal(found.client_port, is_bob ? 40000 : 50001);
		assert_int_equal(found.channel, CHANNEL);
		assert_int_equal(
			found.meters->allocations[found.slot].stamp != found.stamp, is_bob);
	}
	assert_true(refused > 0);
}
#endif

#define WITH_A_CALL(test) cmocka_unit_test_setup_teardown(test, open_call, close_call)

int main(void)
{
	static unsigned many_allocations = 64;
	const struct CMUnitTest tests[] = {
		WITH_A_CALL(no_packet_of_a_call_changes_worker),
		WITH_A_CALL(an_entry_and_a_udp_checksum_replace_the_fingerprint),
		WITH_A_CALL(entries_end_with_their_allocation),
		WITH_A_CALL(the_receivers_address_is_wiped_within_a_second),
		WITH_A_CALL(a_client_that_names_many_ports_takes_few_entries),
		WITH_A_CALL(a_full_cache_still_relays),
		WITH_A_CALL(peers_with_one_hash_stay_apart),
		WITH_A_CALL(no_packet_overtakes_one_that_is_fragmented),
		WITH_A_CALL(no_packet_overtakes_one_that_is_hairpinned),
		WITH_A_CALL(an_entry_serves_only_the_way_that_made_it),
		WITH_A_CALL(a_receiver_that_is_changing_gets_packets_by_its_own_worker),
		cmocka_unit_test_prestate_setup_teardown(
			a_receiver_with_many_channels_gets_packets_on_the_right_one, open_call,
			close_call, &many_allocations),
#ifdef SINGLE_STEP
		WITH_A_CALL(a_reader_never_mixes_two_clients),
#endif
	};
	return cmocka_run_group_tests(tests, world_setup, NULL);
}
