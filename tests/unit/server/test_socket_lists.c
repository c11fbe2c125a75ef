// SPDX-License-Identifier: BSD-3-Clause
// Lists that the dataplane's socket tells, and its figures: all of it arrives, however long it is.
// wrap: mappings_snapshot
// wrap: mappings_usage
// wrap: next_hops_mark

#include "tests/unit/fixtures/socket_bench.h"

enum { LIVE = 60 }; // allocations of each worker

unsigned __wrap_mappings_snapshot(const struct mappings *mappings, uint32_t *position,
	struct api_snapshot_item *items, unsigned max, uint64_t now);
unsigned __wrap_mappings_snapshot(const struct mappings *mappings, uint32_t *position,
	struct api_snapshot_item *items, unsigned max, uint64_t now)
{
	(void)mappings, (void)now;
	unsigned count = 0;
	for (; count < max && *position < LIVE; count++, (*position)++)
		items[count] = (struct api_snapshot_item){.allocation_id = *position + 1};
	return count;
}

void __wrap_mappings_usage(const struct mappings *mappings, struct mappings_usage *out);
void __wrap_mappings_usage(const struct mappings *mappings, struct mappings_usage *out)
{
	(void)mappings;
	*out = (struct mappings_usage){.allocations = 7, .allocations_max = 1024};
}

void __wrap_next_hops_mark(struct next_hops *next_hops);
void __wrap_next_hops_mark(struct next_hops *next_hops)
{
	(void)next_hops;
}

static void snapshot_tells_every_worker_and_ends(void **state)
{
	(void)state;
	struct connection *control = bench_connection(API_ROLE_CONTROL);
	struct bench_reader reader = {.connection = control};
	struct api_frame frame = {.size = 1};
	unsigned items = 0;
	assert_int_equal(bench_request(control, 77, API_SNAPSHOT, NULL, 0), 0);
	for (unsigned turns = 0; frame.size && turns < 1000; turns++) {
		bench_work(32);
		assert_int_equal(connection_work(control), 0);
		while (bench_next(&reader, &frame) && frame.size) {
			assert_int_equal(frame.header.id, 77);
			assert_int_equal(frame.size, sizeof(struct api_snapshot_item));
			struct api_snapshot_item item;
			memcpy(&item, frame.payload, sizeof(item));
			assert_int_equal(item.allocation_id, items % LIVE + 1);
			items++;
		}
	}
	assert_int_equal(frame.size, 0);
	assert_int_equal(items, 2 * LIVE);
	assert_true(connection_wants_input(control));
}

// 64 workers' counters are far more than an observer's queue holds at once.
static void long_lists_go_on_when_there_is_room(void **state)
{
	(void)state;
	struct connection *observer = bench_connection(API_ROLE_OBSERVER);
	unsigned counters = bench_list(observer, API_COUNTERS, sizeof(struct api_counter));
	assert_true(counters >= 64 * (STATS_STAGE_COUNT + STATS_DROP_COUNT + STATS_EVENT_COUNT));
	assert_int_equal(bench_list(observer, API_WORKERS, sizeof(struct api_worker)), 64);
	assert_int_equal(bench_list(observer, API_PORTS, sizeof(struct api_port)), 0);
	assert_int_equal(bench_list(observer, API_STEERING, sizeof(struct api_steering)), 0);
	bench->dataplane.homes[0].known = bench->dataplane.homes[1].known = true;
	assert_int_equal(bench_list(observer, API_STEERING, sizeof(struct api_steering)), 64);
}

// Every pair once, of the families that are steered.
static void steering_is_told_by_pairs(void **state)
{
	(void)state;
	struct connection *observer = bench_connection(API_ROLE_OBSERVER);
	struct bench_reader reader = {.connection = observer};
	struct steering_homes *homes = &bench->dataplane.homes[1];
	struct api_frame frame = {.size = 1};
	unsigned told = 0;
	homes->known = true;
	for (unsigned i = 0; i < STEERING_PAIRS; i++)
		homes->worker[i] = (uint8_t)(i * 7 % 251);
	assert_int_equal(bench_request(observer, 5, API_STEERING, NULL, 0), 0);
	for (unsigned turns = 0; frame.size && turns < 1000; turns++) {
		while (bench_next(&reader, &frame) && frame.size) {
			struct api_steering item;
			assert_int_equal(frame.size, sizeof(item));
			memcpy(&item, frame.payload, sizeof(item));
			assert_int_equal(item.family, NET_IPV6);
			assert_int_equal(item.first_port, 2 * told);
			assert_int_equal(item.workers, bench->dataplane.worker_count);
			assert_in_range(item.pairs, 1, API_STEERING_PAIRS);
			for (unsigned i = 0; i < item.pairs; i++)
				assert_int_equal(
					item.worker[i], homes->worker[item.first_port / 2 + i]);
			told += item.pairs;
		}
		assert_int_equal(connection_work(observer), 0);
	}
	assert_int_equal(frame.size, 0);
	assert_int_equal(told, STEERING_PAIRS);
}

static int up_many(void **state)
{
	return bench_up_workers(state, 64);
}

static void gauges_sum_over_workers(void **state)
{
	(void)state;
	struct connection *observer = bench_connection(API_ROLE_OBSERVER);
	struct api_gauges gauges;
	bench->dataplane.workers[0]->stats.drop[DROP_no_route] = 3;
	bench->dataplane.workers[1]->stats.drop[DROP_too_big] = 4;
	assert_int_equal(bench_request(observer, 5, API_GAUGES, NULL, 0), 0);
	struct api_frame frame = bench_answer(observer);
	assert_int_equal(frame.size, sizeof(gauges));
	memcpy(&gauges, frame.payload, sizeof(gauges));
	assert_int_equal(gauges.allocations, 14);
	assert_int_equal(gauges.drops, 7);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, bench_up, bench_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(snapshot_tells_every_worker_and_ends),
		cmocka_unit_test_setup_teardown(
			long_lists_go_on_when_there_is_room, up_many, bench_down),
		TEST(steering_is_told_by_pairs),
		TEST(gauges_sum_over_workers),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
