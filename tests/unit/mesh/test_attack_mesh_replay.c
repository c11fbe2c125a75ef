// SPDX-License-Identifier: BSD-3-Clause
// Boxes that somebody has recorded and sends again: to the relay where they came first, to one in
// the middle, after minutes, after a restart of the control plane, and after its clock was set
// back. None is opened twice. Handshakes, frames and cells have their windows tested beside them:
// test_mesh_handshake, test_trunk_frames, test_cell.
#include "tests/unit/fixtures/onion_boxes.h"

enum { MINUTE_MS = 60000, RECORDER = 1 };

static unsigned delivered(void)
{
	box_settle();
	return world.relays[2].delivered;
}

static void a_box_works_once(void **state)
{
	uint8_t box[BOX_SIZE];
	(void)state;
	box_to(2, "hello", box);
	box_send(0, box);
	assert_int_equal(delivered(), 1);
	for (unsigned i = 0; i < 15; i++) {
		box_send(0, box);
		assert_int_equal(delivered(), 1);
		world.now_ms += MINUTE_MS;
	}
	const uint64_t seen = box_count(0, ONION_COUNTER_boxes_seen);
	const uint64_t stale = box_count(0, ONION_COUNTER_boxes_stale);
	assert_int_equal(seen + stale, 15);
	assert_in_range(seen, 10, 12);
}

// The first relay is the attacker's: it sends the box for the second one as often as it likes.
static void the_relay_before_repeats_it(void **state)
{
	uint8_t box[BOX_SIZE];
	struct box_relay relays[2];
	const struct api_trunk_name trunk = {0, 1, 0};
	(void)state;
	box_relay_of(RECORDER, 0, &relays[0]);
	box_relay_of(2, 0, &relays[1]);
	box_make(relays, 2, 1, "hello", box);
	for (unsigned i = 0; i < 3; i++)
		onion_core_relay(world.relays[RECORDER].core, world.relays[0].key.public_key, false,
			&trunk, box, sizeof(box), world.now_ms);
	assert_int_equal(delivered(), 1);
	assert_int_equal(box_count(RECORDER, ONION_COUNTER_boxes_seen), 2);
}

static void a_restart_forgets_no_box(void **state)
{
	uint8_t box[BOX_SIZE];
	(void)state;
	box_to(2, "hello", box);
	box_send(0, box);
	assert_int_equal(delivered(), 1);
	for (unsigned i = 0; i < 3; i++) {
		onion_core_free(world.relays[i].core);
		start_core(&world.relays[i]);
		box_send(0, box);
		assert_int_equal(delivered(), 1);
	}
	assert_int_equal(box_count(0, ONION_COUNTER_boxes_not_opened), 3);
	// A new one has to wait for nothing.
	box_to(2, "hello again", box);
	box_send(0, box);
	assert_int_equal(delivered(), 2);
}

static void a_clock_that_is_set_back(void **state)
{
	uint8_t box[BOX_SIZE];
	(void)state;
	box_to(2, "hello", box);
	box_send(0, box);
	assert_int_equal(delivered(), 1);
	world.now_ms += 30 * MINUTE_MS;
	world.wall_offset_ms -= 30 * MINUTE_MS;
	box_send(0, box);
	assert_int_equal(delivered(), 1);
	assert_int_equal(box_count(0, ONION_COUNTER_boxes_not_opened), 1);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, make_world, end_world)
	const struct CMUnitTest tests[] = {
		TEST(a_box_works_once),
		TEST(the_relay_before_repeats_it),
		TEST(a_restart_forgets_no_box),
		TEST(a_clock_that_is_set_back),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
