// SPDX-License-Identifier: BSD-3-Clause
// Circuits on the main lcore: what the control plane asks for, and how they end, of which both
// neighbours on the path hear.
// wrap: pipeline_send
// wrap: pipeline_trunk_send
// wrap: install_addresses
// wrap: next_hops_mark
#include "tests/unit/fixtures/far_bench.h"

#include "dataplane/table/circuits.h"

static void serve_circuits(uint32_t count)
{
	const struct api_circuit_settings settings = {.circuits = count};
	assert_int_equal(ask(API_CIRCUIT_SETTINGS, &settings, sizeof(settings)).header.length, 0);
}

static struct api_circuit_set of_client(uint8_t id)
{
	return (struct api_circuit_set){
		.client = place(200, (uint16_t)(4000 + id)),
		.server = place(1, 3478),
		.path_key = {id},
		.key_away = {id},
		.lifetime_ms = 3600000,
		.class = CELL_SMALL,
	};
}

static struct api_circuit_set of_relay(const struct api_trunk_name *trunk)
{
	struct api_circuit_set set = {
		.key_away = {99}, .lifetime_ms = 3600000, .class = CELL_LARGE};
	struct api_trunk_place there = {.slot = trunk->slot, .generation = trunk->generation};
	native_handle_write(there.far_handle, &far_handle);
	set.client.address.family = NET_TRUNK;
	memcpy(set.client.address.bytes, &there, sizeof(there));
	return set;
}

static int refused_circuit(const struct api_circuit_set *set)
{
	return ask(API_CIRCUIT_SET, set, sizeof(*set)).header.length;
}

static struct api_circuit_made make(const struct api_circuit_set *set)
{
	struct api_circuit_made made;
	const struct api_frame frame = ask(API_CIRCUIT_SET, set, sizeof(*set));
	assert_int_equal(frame.header.length, sizeof(made));
	memcpy(&made, frame.payload, sizeof(made));
	return made;
}

static struct api_circuits counts(void)
{
	struct api_circuits out;
	const struct api_frame frame = ask(API_CIRCUITS, NULL, 0);
	assert_int_equal(frame.header.length, sizeof(out));
	memcpy(&out, frame.payload, sizeof(out));
	return out;
}

static int join_next(const struct api_circuit_made *made, const struct api_trunk_name *trunk)
{
	struct api_handles_join in = {.slot = trunk->slot, .generation = trunk->generation};
	memcpy(in.handle, made->next, sizeof(in.handle));
	native_handle_write(in.far_handle, &far_handle);
	return join(&in);
}

static void look(void)
{
	bench->dataplane.circuit.looked_ms = 0;
	circuit_tick(&bench->dataplane, control);
	bench_work(64);
}

static void only_good_ones_are_made(void **state)
{
	(void)state;
	struct api_circuit_set set = of_client(1);
	assert_int_equal(refused_circuit(&set), -EOPNOTSUPP);
	assert_int_equal(counts().most, 0);
	serve_trunks();
	serve_circuits(8);
	const struct api_trunk_name trunk = trunk_to(9), none = {3, 1, 0};
	set.class = 3;
	assert_int_equal(refused_circuit(&set), -EINVAL);
	set = of_client(1);
	set.lifetime_ms = 0;
	assert_int_equal(refused_circuit(&set), -EINVAL);
	set = of_client(1);
	set.server = place(7, 3478);
	assert_int_equal(refused_circuit(&set), -EINVAL);
	set = of_relay(&none);
	assert_int_equal(refused_circuit(&set), -ENOENT);
	set = of_relay(&trunk);
	set.path_key[0] = 1;
	assert_int_equal(refused_circuit(&set), -EINVAL);
	set = of_client(1);
	const struct api_circuit_made made = make(&set), again = make(&set);
	assert_memory_equal(&made, &again, sizeof(made));
	assert_true(api_circuit_place(&made.place.address));
	// A client cannot be behind another circuit of this relay.
	set = of_client(2);
	set.client = made.place;
	assert_int_equal(refused_circuit(&set), -EINVAL);
	set = of_relay(&trunk);
	make(&set);
	assert_int_equal(counts().most, 8);
	assert_int_equal(counts().live[0], 1);
	assert_int_equal(counts().live[1], 1);
	serve_circuits(0);
	set = of_client(3);
	assert_int_equal(refused_circuit(&set), -ENOSPC);
	assert_int_equal(counts().live[0], 1);
}

static void both_neighbours_hear_of_the_end(void **state)
{
	(void)state;
	serve_trunks();
	serve_circuits(8);
	const struct api_trunk_name before = trunk_to(8), next = trunk_to(9);
	const struct api_circuit_set client = of_client(1), relay = of_relay(&before);
	struct api_circuit_made made = make(&client);
	struct api_circuit_name name;
	assert_int_equal(join_next(&made, &next), 0);
	assert_int_equal(join_next(&made, &next), 0);
	assert_int_equal(join_next(&made, &before), -EALREADY);
	memcpy(name.handle, made.handle, sizeof(name.handle));
	assert_int_equal(ask(API_CIRCUIT_END, &name, sizeof(name)).header.length, 0);
	bench_work(64);
	assert_told(1, NATIVE_CLOSED_BY_PEER);
	assert_int_equal(said_count, 1);
	assert_said(0, &next, NATIVE_CLOSED_BY_PEER);
	assert_int_equal(ask(API_CIRCUIT_END, &name, sizeof(name)).header.length, 0);
	assert_int_equal(join_next(&made, &next), -ENOENT);
	assert_said(1, &next, NATIVE_CLOSED_PEER_SILENT);
	// The next relay's trunk is lost: the one before hears of it, and the control plane.
	made = make(&relay);
	assert_int_equal(join_next(&made, &next), 0);
	look();
	assert_int_equal(said_count, 2);
	assert_int_equal(ask(API_TRUNK_END, &next, sizeof(next)).header.length, 0);
	look();
	assert_int_equal(said_count, 3);
	assert_said(2, &before, NATIVE_CLOSED_PEER_SILENT);
	const struct api_frame event = bench_answer(control);
	assert_int_equal(event.header.type, API_CIRCUIT_ENDED);
	assert_memory_equal(event.payload, made.handle, sizeof(made.handle));
	assert_int_equal(counts().live[1], 0);
}

// While circuits are served, a trunk's round trip is measured although it is never silent.
static void trunks_are_measured(void **state)
{
	(void)state;
	serve_trunks();
	const struct api_trunk_name trunk = trunk_to(9);
	struct trunk_server *server = &bench->dataplane.trunk;
	struct trunk_care *care = &server->care[trunk.slot];
	trunks_receive(server->table, keys(9, 1).receive_index)->heard = true;
	trunks_line(server->table, 0, trunk.slot)->heard_tick = ticks_of(dataplane_now_tsc());
	for (unsigned served = 0; served < 2; served++) {
		care->pinged_ms = 0;
		server->looked_ms = 0;
		const unsigned pings = care->pings;
		trunk_tick(&bench->dataplane, control);
		bench_work(64);
		assert_int_equal(care->pings - pings, served);
		serve_circuits(8);
	}
}

#define CIRCUIT_TEST(name) cmocka_unit_test_setup_teardown(name, up, down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		CIRCUIT_TEST(only_good_ones_are_made),
		CIRCUIT_TEST(both_neighbours_hear_of_the_end),
		CIRCUIT_TEST(trunks_are_measured),
	};
	return cmocka_run_group_tests(tests, set_up, NULL);
}
