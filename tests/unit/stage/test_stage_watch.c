// SPDX-License-Identifier: BSD-3-Clause
// A worker counts the packets and drops of watched allocations, and leaves all others on the fast
// path. The counts are bounded, and end by themselves.
#include "dataplane/stage/watch_count.h"

#include "dataplane/api/guard_table.h"
#include "dataplane/stage/expiry.h"
#include "tests/unit/fixtures/relay_world.h"

#include <errno.h>

static struct worker *const worker = &world.workers[0];

static struct api_watch_reading reading_of(uint64_t id)
{
	struct api_watch_reading reading;
	assert_int_equal(watch_count_read(worker, id, world.now, &reading), 0);
	return reading;
}

static struct frame from_peer(unsigned family, uint64_t id)
{
	return (struct frame){.source = endpoint(world_peer[family], 5000),
		.destination = relayed_of_id(family, id),
		.payload = "sound",
		.length = 5};
}

// Relays a packet, and returns how many entries its allocation then has in the flow cache.
static uint32_t entries_after_packet(uint64_t id)
{
	const struct frame frame = from_peer(0, id);
	run(&frame);
	seen_one();
	world_clear();
	return worker->mappings->allocations[mappings_find_id(worker->mappings, id)].flows.count;
}

static void only_the_watched_allocation_leaves_the_fast_path(void **)
{
	world_open();
	for (unsigned id = 1; id <= 2; id++) {
		assert_int_equal(install_allocation_for(0, id - 1, id), 0);
		assert_int_equal(install_channel(0, id, 0x4000, world_peer[0], 5000), 0);
		assert_int_equal(entries_after_packet(id), 1);
	}
	assert_null(worker->watched);
	reading_of(1);
	assert_int_equal(entries_after_packet(1), 0);
	assert_int_equal(entries_after_packet(2), 1);
	assert_int_equal(reading_of(1).bytes[API_TO_CLIENT], 5);

	world.now += seconds(API_WATCH_LEASE_MS / 1000 + 1);
	expiry_scan(worker, world.now, 1);
	assert_null(worker->watched);
	assert_int_equal(worker->relay_ports->watching, 0);
	static const struct watched wiped;
	assert_memory_equal(&worker->mappings->meters->watched, &wiped, sizeof(wiped));
	assert_int_equal(entries_after_packet(1), 1);
	world_close();
}

// Drops a frame at the owner and at another worker. offset: how many bytes of the frame are cut
// off.
static void drop(const struct frame *frame, uint16_t offset)
{
	struct rte_mbuf *mbuf = frame_make(frame);
	rte_pktmbuf_adj(mbuf, offset);
	for (unsigned w = 0; w < 2; w++)
		watch_count_dropped(&world.workers[w], &mbuf, 1, DROP_no_route);
	rte_pktmbuf_free(mbuf);
}

static void a_drop_is_matched_in_each_form_of_its_packet(void **)
{
	world_open();
	for (unsigned family = 0; family < 2; family++) {
		const uint64_t id = family + 1;
		const struct api_allocation_install a = allocation_for(family, id);
		const struct frame peer = from_peer(family, id);
		const struct net_endpoint ends[][2] = {{a.client, a.server}, {a.server, a.client},
			{peer.source, peer.destination}, {peer.destination, peer.source}};
		assert_int_equal(install_allocation_for(0, family, id), 0);
		reading_of(id);
		for (unsigned i = 0; i < RTE_DIM(ends); i++) {
			struct frame frame = peer;
			frame.source = ends[i][0];
			frame.destination = ends[i][1];
			drop(&frame, 0);
			drop(&frame, HEADERS_ETHERNET_LENGTH);
			frame.vlan = 42;
			drop(&frame, 0);
			frame.source.port++;
			frame.destination.port++;
			drop(&frame, 0); // another client's
		}
		const struct api_watch_reading reading = reading_of(id);
		assert_string_equal(reading.drops[0].reason, "no_route");
		assert_int_equal(reading.drops[0].packets, 2 * 3 * RTE_DIM(ends));
	}
	world_close();
}

static struct api_guard_rule rule_for(
	const struct net_address *address, unsigned length, enum api_guard_origin origin)
{
	return (struct api_guard_rule){.prefix = net_prefix_of(address, length),
		.action = API_GUARD_BLOCK,
		.origin = origin};
}

static void a_reading_has_the_longest_rule_and_hides_a_narrow_prefix(void **)
{
	world_open();
	for (unsigned family = 0; family < 2; family++) {
		const uint64_t id = family + 1;
		const unsigned shown = family ? 48 : 24;
		const struct net_address client = allocation_for(family, id).client.address;
		const struct net_address peer = address(world_peer[family]);
		struct api_guard_rule rules[] = {rule_for(&client, shown + 1, API_GUARD_ADDED),
			rule_for(&peer, shown, API_GUARD_CONFIGURED),
			rule_for(&peer, 0, API_GUARD_CONFIGURED)};
		struct guard_table *table = guard_table_create(rules, RTE_DIM(rules));
		assert_int_equal(install_allocation_for(0, family, id), 0);
		assert_int_equal(install_permission(0, id, world_peer[family]), 0);
		worker->blocked = table;
		memset(rules[0].prefix.address.bytes, 0, sizeof(rules[0].prefix.address.bytes));
		const struct api_watch_reading reading = reading_of(id);
		assert_memory_equal(reading.blocks, rules, sizeof(reading.blocks));
		worker->blocked = nullptr;
		guard_table_free(table);
		assert_int_equal(reading_of(id).blocks[API_WATCH_CLIENT].action, 0);
	}
	world_close();
}

static void the_last_counts_outlast_the_allocation_and_do_not_pass_to_the_next(void **)
{
	const struct api_allocation_change end = {.allocation_id = 1};
	world_open();
	assert_int_equal(install_allocation_for(0, 0, 1), 0);
	assert_int_equal(install_permission(0, 1, world_peer[0]), 0);
	assert_int_not_equal(reading_of(1).remaining_ms, 0);
	entries_after_packet(1);
	assert_int_equal(install(0, API_ALLOCATION_REMOVE, &end, sizeof(end)), 0);
	assert_int_equal(install_allocation_for(0, 0, 2), 0);
	assert_int_equal(install_permission(0, 2, world_peer[0]), 0);
	assert_int_equal(entries_after_packet(2), 1);
	assert_int_equal(reading_of(1).packets[API_TO_CLIENT], 1);
	assert_int_equal(reading_of(1).remaining_ms, 0);
	world_close();
}

static void a_worker_refuses_unknown_allocations_and_too_many(void **)
{
	struct api_watch_reading reading;
	world_open();
	assert_int_equal(watch_count_read(worker, 0, world.now, &reading), -ENOENT);
	for (uint16_t id = 1; id <= API_WATCHED_MAX + 1; id++) {
		const struct api_allocation_change end = {.allocation_id = id};
		struct api_allocation_install a = allocation_for(0, 1);
		a.allocation_id = id;
		assert_int_equal(watch_count_read(worker, id, world.now, &reading), -ENOENT);
		assert_int_equal(install(0, API_ALLOCATION_INSTALL, &a, sizeof(a)), 0);
		assert_int_equal(watch_count_read(worker, id, world.now, &reading),
			id <= API_WATCHED_MAX ? 0 : -ENOSPC);
		assert_int_equal(install(0, API_ALLOCATION_REMOVE, &end, sizeof(end)), 0);
	}
	world_close();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_the_watched_allocation_leaves_the_fast_path),
		cmocka_unit_test(a_drop_is_matched_in_each_form_of_its_packet),
		cmocka_unit_test(a_reading_has_the_longest_rule_and_hides_a_narrow_prefix),
		cmocka_unit_test(
			the_last_counts_outlast_the_allocation_and_do_not_pass_to_the_next),
		cmocka_unit_test(a_worker_refuses_unknown_allocations_and_too_many),
	};
	return cmocka_run_group_tests(tests, world_setup, nullptr);
}
