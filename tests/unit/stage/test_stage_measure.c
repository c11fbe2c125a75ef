// SPDX-License-Identifier: BSD-3-Clause
// MEASURE: what the relay counts and for whom, how often it tells, and that nothing of it stays.
#include "dataplane/table/tallies.h"
#include "tests/unit/fixtures/native_world.h"

static uint8_t message[2048];
static const uint8_t voice[160] = {0x80, 0x60, 1, 2, 3};

static void measure(const struct net_endpoint *from, const struct native_handle *handle)
{
	uint8_t cookie[12];
	cookie_of(from, cookie);
	const struct native_measure m = {transaction, cookie, *handle};
	send_from(from, message, native_measure_build(message, sizeof(message), &m));
}

static struct native_measured measured(
	const struct net_endpoint *from, const struct native_handle *handle)
{
	struct native_measured m;
	measure(from, handle);
	assert_int_equal(world.workers[0].stats.event[EVENT_measured], 1);
	struct seen s = answer_to(from);
	assert_int_equal(native_measured_parse(s.payload, s.h.payload_length, &m), 0);
	assert_memory_equal(m.transaction, transaction, 8);
	world_clear();
	return m;
}

static void assert_measured(const struct net_endpoint *from, const struct native_handle *handle,
	uint32_t ms, uint32_t in, uint32_t out)
{
	const struct native_measured m = measured(from, handle);
	assert_int_equal(m.in, in);
	assert_int_equal(m.out, out);
	assert_in_range(m.time + 5, ms, ms + 10);
}

static void send_data(const struct net_endpoint *from, const struct native_handle *handle,
	unsigned count, enum frame_checksum checksum)
{
	for (unsigned i = 0; i < count; i++) {
		struct frame f = native_frame(
			from, message, data_make(message, handle, voice, sizeof(voice)));
		f.checksum = checksum;
		run(&f);
	}
	world_clear();
}

// Between all families, by the general way and the usual one.
static void both_ways_are_counted(void **state)
{
	(void)state;
	native_open();
	for (unsigned way = 0; way < 4; way++) {
		struct net_endpoint ends[2] = {party(CALLER, way & 1), party(CALLEE, way >> 1)};
		struct pair pair = pair_open(&ends[0], &ends[1]);
		send_data(&ends[0], &pair.handle[0], 3, FRAME_WHOLE); // nobody has asked yet
		assert_measured(&ends[0], &pair.handle[0], 0, 0, 0);
		send_data(&ends[0], &pair.handle[0], 5, FRAME_WHOLE);
		send_data(&ends[1], &pair.handle[1], 7, FRAME_PARTIAL);
		world.now += seconds(1);
		assert_measured(&ends[0], &pair.handle[0], 1000, 5, 7);
		assert_measured(&ends[1], &pair.handle[1], 1000, 7, 5);
	}
	world_close();
}

// What the relay itself cannot pass on has come, and has not gone.
static void drops_show(void **state)
{
	(void)state;
	native_open();
	struct net_endpoint ends[2] = {party(CALLER, 0), party(CALLEE, 0)};
	struct pair pair = pair_open(&ends[0], &ends[1]);
	assert_measured(&ends[0], &pair.handle[0], 0, 0, 0);
	send_data(&ends[0], &pair.handle[0], 2, FRAME_WHOLE);
	struct frame f = native_frame(
		&ends[0], message, data_make(message, &pair.handle[0], voice, sizeof(voice)));
	f.ttl = 1;
	run(&f);
	assert_int_equal(world.workers[0].stats.drop[DROP_hop_limit], 1);
	world_clear();
	struct net_endpoint stranger = moved(ends[0]); // counts for nobody
	send_data(&stranger, &pair.handle[0], 4, FRAME_WHOLE);
	world.now += seconds(1);
	assert_measured(&ends[0], &pair.handle[0], 1000, 3, 0);
	assert_measured(&ends[1], &pair.handle[1], 1000, 0, 2);
	world_close();
}

static void keeps_the_handle(void **state)
{
	(void)state;
	native_open();
	struct net_endpoint ends[2] = {party(CALLER, 0), party(CALLEE, 0)};
	struct pair pair = pair_open(&ends[0], &ends[1]);
	for (unsigned i = 0; i < 4; i++) {
		world.now += seconds(50);
		assert_measured(&ends[0], &pair.handle[0], i * 50000, 0, 0);
	}
	world.now += seconds(61);
	measure(&ends[0], &pair.handle[0]);
	struct seen s = answer_to(&ends[0]);
	struct native_alive alive;
	assert_int_equal(native_alive_parse(s.payload, s.h.payload_length, &alive), 0);
	assert_int_equal(alive.left, 0);
	world_close();
}

static void five_times_a_second(void **state)
{
	(void)state;
	native_open();
	struct net_endpoint ends[2] = {party(CALLER, 0), party(CALLEE, 0)};
	struct pair pair = pair_open(&ends[0], &ends[1]);
	unsigned answers[2] = {0, 0};
	for (unsigned i = 0; i < 1000; i++) {
		for (unsigned side = 0; side < 2; side++) {
			measure(&ends[side], &pair.handle[side]);
			answers[side] += world.frame_count;
			assert_int_equal(world.workers[0].stats.drop[DROP_measure_budget],
				!world.frame_count);
			world_clear();
		}
		world.now += seconds(1) / 500;
	}
	assert_in_range(answers[0], 9, 2 * TALLIES_A_SECOND + 1);
	assert_int_equal(answers[1], answers[0]);
	world_close();
}

// A client that has shown nothing causes no tally and learns nothing.
static void strangers(void **state)
{
	(void)state;
	static const uint8_t no_cookie[12];
	native_open();
	struct net_endpoint ends[2] = {party(CALLER, 0), party(CALLEE, 0)};
	struct pair pair = pair_open(&ends[0], &ends[1]);
	const struct handle *lines = world.handles->lines;
	const struct native_measure m = {transaction, no_cookie, pair.handle[0]};
	send_from(&ends[0], message, native_measure_build(message, sizeof(message), &m));
	assert_challenged(&ends[0], transaction);
	struct net_endpoint elsewhere = moved(ends[0]);
	measure(&elsewhere, &pair.handle[0]);
	assert_int_equal(world.workers[0].stats.event[EVENT_path_challenges], 1);
	world_clear();
	assert_int_equal(lines[pair.handle[0].index].fields.flags & HANDLE_COUNTED, 0);
	message[47] = 1;
	send_from(&ends[0], message, 48);
	assert_dropped(native_malformed);
	world_close();
}

static void wiped_with_the_pair(void **state)
{
	(void)state;
	static const struct tally nothing;
	native_open();
	struct net_endpoint ends[2] = {party(CALLER, 0), party(CALLEE, 0)};
	struct pair pair = pair_open(&ends[0], &ends[1]);
	const struct tally *tally = &world.handles->tallies[pair.handle[0].index];
	measured(&ends[0], &pair.handle[0]);
	send_data(&ends[0], &pair.handle[0], 5, FRAME_WHOLE);
	assert_memory_not_equal(tally, &nothing, sizeof(nothing));
	struct handles_ended ended;
	assert_int_equal(handles_close(world.handles, pair.handle[0], ticks_of(world.now), &ended),
		HANDLE_HERE);
	assert_memory_equal(&tally[0], &nothing, sizeof(nothing));
	assert_memory_equal(&tally[1], &nothing, sizeof(nothing));
	// Another worker had it in its burst.
	tally_came(world.handles, pair.handle[1].index);
	assert_memory_not_equal(&tally[1], &nothing, sizeof(nothing));
	world.now += seconds(HANDLES_CLOSED_S + 1);
	unsigned budget = world.handles->count;
	assert_false(handles_expire(world.handles, world.now, &budget, &ended));
	assert_memory_equal(&tally[1], &nothing, sizeof(nothing));
	assert_int_equal(world.handles->lines[pair.handle[0].index].fields.flags, 0);
	world_close();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(both_ways_are_counted),
		cmocka_unit_test(drops_show),
		cmocka_unit_test(keeps_the_handle),
		cmocka_unit_test(five_times_a_second),
		cmocka_unit_test(strangers),
		cmocka_unit_test(wiped_with_the_pair),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, world_setup, NULL);
}
