// SPDX-License-Identifier: BSD-3-Clause
// The channel cache: a worker fills it, and the XDP program in the kernel relays from it. Each
// frame that the program sends is the frame that the worker sends, and no entry outlives its
// reason. Needs root.
#include "tests/unit/fixtures/guard_world.h"

#include "dataplane/stage/cache_upkeep.h"
#include "dataplane/table/cached_channels.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

enum { TEST_RUN_IFINDEX = 1, ROUNDS = 20000, FRESH = -3600000 };

static struct steer_cache table;
static struct steer_cache_program fast;
static struct cached_channels *cached;
static int64_t clock_offset;

struct outcome {
	uint32_t action, length;
	uint8_t bytes[2048];
};

// Makes the leases that are written from now on look so many ms old to the kernel. FRESH ones last
// through any pause of the machine.
static void age_leases(int64_t ms)
{
	table.clock_offset = clock_offset + ms * 1000000;
}

static int open_cache(void **state)
{
	(void)state;
	open_both();
	assert_int_equal(steer_cache_open(&table), 0);
	clock_offset = table.clock_offset;
	age_leases(FRESH);
	assert_int_equal(steer_cache_load(&table, &kept, &fast), 0);
	assert_int_equal(steer_cache_switch(&fast, true), 0);
	for (uint16_t w = 0; w < WORLD_WORKERS; w++) {
		struct mappings *m = world.workers[w].mappings;
		m->cached = cached_channels_create(&table, w, m->session_pool.size);
		assert_non_null(m->cached);
		m->cached->exits[0].ifindex = TEST_RUN_IFINDEX;
	}
	cached = world.workers[0].mappings->cached;
	return 0;
}

static int close_cache(void **state)
{
	(void)state;
	steer_cache_unload(&fast);
	for (unsigned w = 0; w < WORLD_WORKERS; w++)
		cached_channels_free(world.workers[w].mappings->cached);
	steer_cache_close(&table);
	close_both();
	return 0;
}

static void turn(void)
{
	for (unsigned w = 0; w < WORLD_WORKERS; w++)
		cache_upkeep(&world.workers[w], world.now, steer_cache_now(&table));
}

// Lets time pass in the steps of a worker that sleeps.
static void wait_ms(unsigned ms)
{
	for (unsigned done = 0; done < ms; done += 10) {
		world.now += seconds(1) / 100;
		turn();
	}
}

static struct outcome kernel(const uint8_t *bytes, uint32_t length)
{
	struct outcome out;
	LIBBPF_OPTS(bpf_test_run_opts, opts, .data_in = bytes, .data_size_in = length,
		.data_out = out.bytes, .data_size_out = sizeof(out.bytes), .repeat = 1);
	assert_return_code(bpf_prog_test_run_opts(program, &opts), 0);
	out.action = opts.retval;
	out.length = opts.data_size_out;
	return out;
}

static uint8_t payload[1600];

static struct frame from_side(unsigned family, bool client, unsigned length)
{
	if (!client)
		return (struct frame){.source = endpoint(world_peer[family], 5000),
			.destination = relayed_of_id(family, family + 1),
			.payload = payload + CHANNEL_DATA_HEADER_LENGTH,
			.length = (uint16_t)length};
	channel_data_write_header(payload, CHANNEL, (uint16_t)length);
	return (struct frame){.source = endpoint(world_client[family], 40000),
		.destination = endpoint(world_server[family], 3478),
		.payload = payload,
		.length = (uint16_t)(length + CHANNEL_DATA_HEADER_LENGTH)};
}

// Tells if the program relays the frame. If it does, the worker sends the same bytes but for IPv4's
// identification. If not, the frame is as it came.
static bool both_relay(const uint8_t *bytes, uint32_t length)
{
	struct outcome out = kernel(bytes, length);
	if (out.action != XDP_TX) {
		assert_int_equal(out.length, length);
		assert_memory_equal(out.bytes, bytes, length);
		return false;
	}
	assert_int_equal(dataplane(bytes, length), STATS_DROP_COUNT);
	assert_int_equal(world.frame_count, 1);
	if (out.bytes[14] == 0x45) {
		assert_int_equal(checksum_fold(checksum_sum(out.bytes + 14, 20)), 0xFFFF);
		memcpy(out.bytes + 18, world.frames[0].bytes + 18, 2);
		memcpy(out.bytes + 24, world.frames[0].bytes + 24, 2);
	}
	assert_int_equal(out.length, world.frames[0].length);
	assert_memory_equal(out.bytes, world.frames[0].bytes, out.length);
	return true;
}

static bool is_cached(struct frame f)
{
	uint8_t bytes[2048];
	return both_relay(bytes, bytes_of(&f, bytes));
}

static void by_worker(struct frame f)
{
	world_clear();
	run(&f);
	turn();
}

static void warm(void)
{
	for (unsigned i = 0; i < 4; i++) {
		by_worker(from_side(i & 1, i & 2, 100));
		assert_true(is_cached(from_side(i & 1, i & 2, 100)));
	}
	assert_int_equal(cached->count, 4);
}

static void assert_wiped(void)
{
	for (unsigned i = 0; i < CACHE_ENTRIES; i++) {
		const uint8_t *entry =
			(const uint8_t *)&table.sets[i / CACHE_WAYS].ways[i % CACHE_WAYS];
		const size_t sequence = offsetof(struct cache_entry, owner);
		assert_true(
			sodium_is_zero(entry + sequence, sizeof(struct cache_entry) - sequence));
	}
	assert_int_equal(cached->count, 0);
}

static void refresh(uint64_t id, uint32_t lifetime_ms)
{
	const struct api_allocation_change change = {
		.allocation_id = id, .lifetime_ms = lifetime_ms};
	assert_int_equal(install(0, lifetime_ms ? API_ALLOCATION_REFRESH : API_ALLOCATION_REMOVE,
				 &change, sizeof(change)),
		0);
}

// ---- frames ----

static void the_first_packet_fills_its_direction(void **state)
{
	(void)state;
	assert_false(is_cached(from_side(0, true, 100)));
	by_worker(from_side(0, true, 100));
	assert_true(is_cached(from_side(0, true, 100)));
	assert_false(is_cached(from_side(0, false, 100)));
	assert_false(is_cached(from_side(1, true, 100)));
	assert_int_equal(steer_cache_switch(&fast, false), 0);
	assert_false(is_cached(from_side(0, true, 100)));
}

static void every_length_up_to_the_mtu(void **state)
{
	(void)state;
	randombytes_buf(payload, sizeof(payload));
	warm();
	for (unsigned i = 0; i < 4; i++) {
		const unsigned family = i & 1, client = i & 2;
		const unsigned headers = (family ? 48u : 28u) + (client ? 0u : 4u);
		for (unsigned length = 4; length + headers <= 1504; length++) {
			struct frame f = from_side(family, client, length);
			f.length = (uint16_t)(f.length + (client ? length / 4 % 4 : 0)); // padding
			f.checksum = length % 3 ? FRAME_WHOLE : FRAME_PARTIAL;
			assert_int_equal(is_cached(f),
				14 + headers + length >= 60 && headers + length <= 1500);
		}
	}
}

static void what_is_not_plain_goes_to_the_worker(void **state)
{
	(void)state;
	warm();
	for (unsigned i = 0; i < 4; i++) {
		const struct frame plain = from_side(i & 1, i & 2, 100);
		struct frame odd[] = {plain, plain, plain, plain};
		odd[0].ttl = 1;
		odd[1].vlan = 7;
		odd[2].udp_options = 4;
		odd[3].source.port++;
		for (unsigned n = 0; n < sizeof(odd) / sizeof(*odd); n++)
			assert_false(is_cached(odd[n]));
		struct frame unsummed = plain;
		unsummed.checksum = FRAME_ABSENT;
		assert_int_equal(is_cached(unsummed), !(i & 1));
	}
}

// Changes random bytes of the headers, and cuts or lengthens frames.
static void both_agree_on_any_frame(void **state)
{
	unsigned relayed = 0, seed = 1;
	(void)state;
	warm();
	for (unsigned round = 0; round < ROUNDS; round++) {
		uint8_t bytes[2048] = {0};
		const unsigned family = round & 1;
		struct frame f = from_side(family, round & 2, (unsigned)rand_r(&seed) % 200);
		f.tos = (uint8_t)rand_r(&seed);
		f.ttl = (uint8_t)rand_r(&seed);
		f.dont_fragment = rand_r(&seed) & 1;
		f.flow_label = (uint32_t)rand_r(&seed) & 0xFFFFF;
		uint32_t length = bytes_of(&f, bytes);
		for (int n = rand_r(&seed) % 3; n > 0; n--)
			bytes[rand_r(&seed) % (family ? 66 : 46)] ^=
				(uint8_t)(1 << rand_r(&seed) % 8);
		if (family == 0 && rand_r(&seed) % 4) {
			memset(bytes + 24, 0, 2);
			const uint16_t sum = (uint16_t)~checksum_fold(checksum_sum(bytes + 14, 20));
			memcpy(bytes + 24, &sum, 2);
		}
		if (rand_r(&seed) % 4 == 0)
			length = length - 2 + (unsigned)rand_r(&seed) % 20;
		relayed += both_relay(bytes, length);
	}
	assert_in_range(relayed, ROUNDS / 4, ROUNDS * 3 / 4);
}

static void the_guard_comes_first(void **state)
{
	uint8_t bytes[2048];
	(void)state;
	warm();
	rule(world_client[0], 32, STEER_RULE_NONE, STEER_RULE_BLOCK);
	const struct frame f = from_side(0, true, 100);
	assert_int_equal(xdp(bytes, bytes_of(&f, bytes)), STEER_DROP_BLOCKED);
	rule(world_client[0], 32, STEER_RULE_BLOCK, STEER_RULE_NONE);
	assert_true(is_cached(f));
}

static struct cache_tally tally(uint32_t key)
{
	struct cache_tally sum = {0};
	assert_int_equal(steer_cache_tally(&fast, key, &sum), 0);
	return sum;
}

static void each_packet_is_counted_once(void **state)
{
	uint64_t counters[STEER_COUNTERS];
	(void)state;
	cached->exits[0].tally = 3;
	warm();
	assert_true(is_cached(from_side(0, true, 50)));
	assert_return_code(steer_counters(maps.counters, counters), 0);
	assert_int_equal(counters[STEER_CACHED], 5);
	assert_int_equal(counters[STEER_TAKE_CLIENT] + counters[STEER_TAKE_PEER], 0);
	assert_int_equal(tally(cache_tally_relayed(0, CACHE_TO_PEER)).bytes, 250);
	assert_int_equal(tally(cache_tally_relayed(0, CACHE_TO_CLIENT)).packets, 2);
	assert_int_equal(tally(CACHE_TALLY_RECEIVED).bytes, 450 + 3 * 42 + 2 * 62 + 3 * 4);
	assert_int_equal(tally(CACHE_TALLY_SENT + 3).bytes, 450 + 3 * 42 + 2 * 62 + 2 * 4);
}

static void another_port_only_if_allowed(void **state)
{
	uint8_t bytes[2048];
	(void)state;
	warm();
	const struct frame f = from_side(0, true, 100);
	const uint32_t length = bytes_of(&f, bytes);
	cached->exits[0].ifindex = TEST_RUN_IFINDEX + 1;
	wait_ms(2 * CACHE_SWEEP_MS);
	assert_int_equal(kernel(bytes, length).length, length);
	cached->exits[0].redirects = true;
	wait_ms(2 * CACHE_SWEEP_MS);
	const struct outcome out = kernel(bytes, length);
	assert_int_equal(out.action, XDP_REDIRECT);
	assert_int_equal(out.length, length - CHANNEL_DATA_HEADER_LENGTH);
	cached->exits[0].ifindex = 0;
	wait_ms(2 * CACHE_SWEEP_MS);
	assert_wiped();
}

static void translation_and_hairpin_stay_with_the_worker(void **state)
{
	(void)state;
	assert_int_equal(install_channel(0, 1, CHANNEL + 1, world_peer[1], 6000), 0);
	assert_int_equal(
		install_channel(0, 1, CHANNEL + 2, world_server[0], relayed_of_id(0, 2).port), 0);
	assert_int_equal(install_permission(0, 2, world_server[0]), 0);
	for (uint16_t channel = CHANNEL + 1; channel <= CHANNEL + 2; channel++) {
		const struct frame f = from_side(0, true, 100);
		channel_data_write_header(payload, channel, 100);
		by_worker(f);
		assert_int_equal(world.frame_count, 1);
	}
	assert_wiped();
}

// ---- lifetimes ----

static void an_entry_is_wiped_with_its_allocation(void **state)
{
	(void)state;
	warm();
	refresh(1, 0);
	assert_false(is_cached(from_side(0, true, 100)));
	assert_false(is_cached(from_side(0, false, 100)));
	assert_true(is_cached(from_side(1, false, 100)));
	refresh(2, 0);
	assert_wiped();
	turn(); // with notes of sessions that have ended
	assert_wiped();
}

static void a_lease_ends_before_the_allocation(void **state)
{
	(void)state;
	warm();
	age_leases(1000);
	refresh(1, 1000);
	turn();
	age_leases(FRESH);
	assert_int_equal(cached->count, 4);
	assert_false(is_cached(from_side(0, true, 100)));
	assert_false(is_cached(from_side(0, false, 100)));
	assert_true(is_cached(from_side(1, true, 100)));
}

static void a_worker_that_hangs_relays_no_longer(void **state)
{
	(void)state;
	warm();
	age_leases(CACHE_LEASE_MS);
	wait_ms(2 * CACHE_SWEEP_MS);
	age_leases(FRESH);
	assert_false(is_cached(from_side(0, true, 100)));
	wait_ms(2 * CACHE_SWEEP_MS);
	assert_true(is_cached(from_side(0, true, 100)));
}

static void only_the_peer_needs_a_permission(void **state)
{
	(void)state;
	warm();
	for (unsigned s = 1; s <= 602; s++) {
		wait_ms(1000);
		if (s < 300 || s > 301)
			assert_int_equal(is_cached(from_side(0, false, 100)), s < 300);
		if (s < 600 || s > 601)
			assert_int_equal(is_cached(from_side(0, true, 100)), s < 600);
	}
	assert_wiped();
}

static void idle_entries_make_room(void **state)
{
	(void)state;
	warm();
	wait_ms(CACHE_IDLE_MS - 1000);
	assert_int_equal(cached->count, 4);
	wait_ms(1000 + 3 * CACHE_SWEEP_MS);
	assert_wiped();
	warm();
}

// ---- next hops ----

static void entries_follow_the_next_hop(void **state)
{
	const uint8_t other[6] = {2, 0, 0, 0, 0, 0x77};
	(void)state;
	warm();
	wait_ms(CACHE_SWEEP_MS);
	world_neighbour("192.0.2.254", other);
	wait_ms(10);
	assert_true(is_cached(from_side(0, true, 100)));
	assert_memory_equal(world.frames[0].bytes, other, 6);
	world_link(0, 1300, true);
	wait_ms(10);
	assert_true(is_cached(from_side(0, true, 1272)));
	assert_false(is_cached(from_side(0, true, 1273)));
	world_link(9, 1500, true);
	wait_ms(10);
	assert_wiped();
	world_link(0, 1500, true);
	warm();
	world_link(0, 1500, false);
	wait_ms(10);
	assert_wiped();
}

static void a_full_set_keeps_its_entries(void **state)
{
	const union cache_flow flow = {.family = 4};
	struct cached_channels *second = world.workers[1].mappings->cached;
	(void)state;
	for (uint32_t i = 0; i < CACHE_WAYS; i++)
		assert_non_null(
			cached_channels_add(i & 1 ? second : cached, i, CACHE_TO_PEER, &flow));
	assert_null(cached_channels_add(cached, 9, CACHE_TO_PEER, &flow));
	cached_channels_end(second, 1);
	assert_null(cached_channels_find(second, 1, CACHE_TO_PEER));
	assert_int_equal(cached_channels_find(second, 3, CACHE_TO_PEER)->session, 3);
	assert_non_null(cached_channels_add(cached, 9, CACHE_TO_PEER, &flow));
}

#define cache_test(name) cmocka_unit_test_setup_teardown(name, open_cache, close_cache)

int main(void)
{
	const struct CMUnitTest tests[] = {
		cache_test(the_first_packet_fills_its_direction),
		cache_test(every_length_up_to_the_mtu),
		cache_test(what_is_not_plain_goes_to_the_worker),
		cache_test(both_agree_on_any_frame),
		cache_test(the_guard_comes_first),
		cache_test(each_packet_is_counted_once),
		cache_test(another_port_only_if_allowed),
		cache_test(translation_and_hairpin_stay_with_the_worker),
		cache_test(an_entry_is_wiped_with_its_allocation),
		cache_test(a_lease_ends_before_the_allocation),
		cache_test(a_worker_that_hangs_relays_no_longer),
		cache_test(only_the_peer_needs_a_permission),
		cache_test(idle_entries_make_room),
		cache_test(entries_follow_the_next_hop),
		cache_test(a_full_set_keeps_its_entries),
	};

	if (geteuid() != 0) {
		puts("needs root to load BPF programs");
		return 77;
	}
	return cmocka_run_group_tests(tests, world_setup, NULL);
}
