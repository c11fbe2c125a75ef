// SPDX-License-Identifier: BSD-3-Clause
// [node] bandwidth covers cells and chaff alike, and keeps a trunk's control messages.
#include "dataplane/stage/pipeline.h"
#include "dataplane/table/meters.h"
#include "lib/wire/trunk_forward.h"
#include "tests/unit/fixtures/circuit_world.h"

static struct meter_limits limits;

static void exhaust(unsigned relay)
{
	world.workers[relay].limits = &limits;
	meter_limit_set(&limits.node, 1000000, seconds(1));
	limits.node.full_at[METER_ALL] = world.now + seconds(2);
	world.workers[relay].mappings->meters->node_credit = -1;
}

static void each_relay_of_a_circuit_limits_cells(void **state)
{
	(void)state;
	const struct net_endpoint client = party(CALLER, 0);
	for (unsigned relay = 0; relay < RELAYS; relay++) {
		circuits_open(0);
		circuit_build(CELL_SMALL, RELAYS, &client);
		exhaust(relay);
		client_sends(&client, NULL, 0);
		network();
		assert_int_equal(arrived_count, 0);
		assert_int_equal(dropped(relay, DROP_node_bandwidth), 1);
		forget();
		world.now += seconds(2);
		client_sends(&client, NULL, 0);
		network();
		assert_int_equal(client_gets(&client), 0);
		circuits_close_all();
	}
}

static void only_control_messages_pass_a_full_trunk(void **state)
{
	static const uint8_t messages[][TRUNK_PING_SIZE] = {
		{NATIVE_FIRST_CONTROL, NATIVE_VERSION, TRUNK_PING},
		{NATIVE_FIRST_CONTROL, NATIVE_VERSION, TRUNK_FORWARD}, {TRUNK_CHAFF}};
	(void)state;
	circuits_open(0);
	exhaust(A);
	const struct api_trunk_send send = {.slot = circuit.trunk[A][B].slot,
		.generation = circuit.trunk[A][B].generation,
		.length = TRUNK_PING_SIZE};
	for (unsigned i = 0; i < 3; i++) {
		assert_int_equal(
			pipeline_trunk_send(&world.workers[A], &send, messages[i], world.now), 0);
		assert_int_equal(world.frame_count, 1);
		assert_int_equal(world.workers[A].stats.drop[DROP_node_bandwidth], i);
	}
	circuits_close_all();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_relay_of_a_circuit_limits_cells),
		cmocka_unit_test(only_control_messages_pass_a_full_trunk),
	};
	return cmocka_run_group_tests(tests, world_setup, NULL);
}
