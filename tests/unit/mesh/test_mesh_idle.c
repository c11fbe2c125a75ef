// SPDX-License-Identifier: BSD-3-Clause
// When a trunk ends that a relay has dialled for its clients: five minutes after the last use, of
// which only the dataplane knows. Cores on a virtual clock (mesh_world.h).
#include "tests/unit/fixtures/mesh_world.h"

#define OPEN    "mode = open\nprivate = yes\n"
#define MINUTES 60000

static struct played_trunk *trunk_of_a(void)
{
	for (unsigned i = 0; i < TRUNKS; i++)
		if (world.relays[0].trunks[i].live)
			return &world.relays[0].trunks[i];
	return NULL;
}

static bool both_up(void)
{
	return status_of(0, 1).up && status_of(1, 0).up;
}

static bool both_down(void)
{
	return live_trunks(0) + live_trunks(1) == 0;
}

// Chooses no neighbours and no anchors, which would keep the trunk.
static void alone(unsigned relay)
{
	world.relays[relay].core->neighbours.next_ms = UINT64_MAX;
	world.relays[relay].core->anchors.choose_ms = UINT64_MAX;
}

static void call_b(void)
{
	struct api_trunk_name name;
	struct mesh_core *core = world.relays[0].core;
	// The core dates a call by its last tick, which the control plane gives it every second.
	mesh_core_tick(core, world.now_ms, world.now_ms + core->wall_offset_ms);
	assert_int_equal(mesh_core_reach(core, world.relays[1].key.public_key, &name), 0);
}

static void connect(void)
{
	start(0, OPEN "seed = %b 192.0.1.1\n");
	start(1, OPEN);
	alone(0);
	alone(1);
	run(1000, NULL);
	assert_true(both_down());
	call_b();
	assert_true(run(2000, both_up));
}

static void ends_five_minutes_after_the_last_call(void **state)
{
	(void)state;
	connect();
	trunk_of_a()->called = true;
	assert_false(run(20 * MINUTES, both_down));
	trunk_of_a()->called = false;
	trunk_of_a()->used_ms = world.now_ms;
	assert_false(run(5 * MINUTES - 100, both_down));
	assert_true(run(2000, both_down));
	assert_true(mesh_core_counter(world.relays[1].core, MESH_COUNTER_byes_received) == 1);
	run(10 * MINUTES, NULL);
	assert_true(both_down());
	// It is there again as soon as somebody calls.
	call_b();
	assert_true(run(2000, both_up));
}

static void a_call_that_rings_keeps_it(void **state)
{
	(void)state;
	connect();
	assert_false(run(4 * MINUTES, both_down));
	call_b();
	assert_false(run(5 * MINUTES - 100, both_down));
	assert_true(run(2000, both_down));
}

static void a_new_control_plane_ends_it_as_well(void **state)
{
	(void)state;
	connect();
	trunk_of_a()->used_ms = world.now_ms;
	stop_core(0);
	run(1000, NULL);
	start_core(0);
	alone(0);
	assert_false(run(5 * MINUTES - 1100, both_down));
	assert_true(run(3000, both_down));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, make_world, end_world)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(ends_five_minutes_after_the_last_call),
		TEST(a_call_that_rings_keeps_it),
		TEST(a_new_control_plane_ends_it_as_well),
	};
	return cmocka_run_group_tests(tests, sodium, NULL);
}
