// SPDX-License-Identifier: BSD-3-Clause
// The main thread's work for one event, and in one turn, does not grow with its tables.
// wrap: pipeline_send
// wrap: pipeline_trunk_send
// wrap: install_addresses
// wrap: next_hops_mark
// wrap: dataplane_now_ms
// wrap: dataplane_now_tsc
#include "tests/unit/fixtures/far_bench.h"

#include "tests/unit/fixtures/cost.h"

#include "dataplane/stage/trunk.h"
#include "dataplane/table/circuits.h"
#include "dataplane/table/rooms.h"

enum { TRUNKS = 1000, CIRCUITS = 16384 };

static uint64_t now_ms = 1000000;
static unsigned made, chaff_of[TRUNKS];

uint64_t __wrap_dataplane_now_ms(void);
uint64_t __wrap_dataplane_now_ms(void)
{
	return now_ms;
}

// Stands still, so that nothing expires.
uint64_t __wrap_dataplane_now_tsc(void);
uint64_t __wrap_dataplane_now_tsc(void)
{
	return UINT64_C(1) << 40;
}

static struct api_circuit_made set_circuit(unsigned number)
{
	struct api_circuit_set set = {
		.client = place(200, 4000), .class = CELL_SMALL, .lifetime_ms = 60000};
	struct api_circuit_made out = {0};
	memcpy(set.client.address.bytes + 1, &number, 2);
	circuits_set(bench->dataplane.circuit.table, &set, 0, NET_IPV4, dataplane_now_tsc(), &out);
	return out;
}

static unsigned live_circuits(void)
{
	struct api_circuits counts;
	circuits_count(bench->dataplane.circuit.table, &counts);
	return counts.live[0];
}

static void add_circuits(unsigned count)
{
	for (; made < count; made++)
		set_circuit(made);
	assert_int_equal(live_circuits(), count);
}

static void set_last_circuit(void)
{
	set_circuit(made - 1);
}

static void a_circuit_is_found(void **state)
{
	struct circuit_ended ended;
	(void)state;
	cost_is_flat(add_circuits, set_last_circuit, CIRCUITS);
	// The table stays full, so only a circuit that is still in the index has a handle.
	for (unsigned i = 0; i < CIRCUITS; i++) {
		const struct api_circuit_made again = set_circuit(i * 7919 % CIRCUITS);
		assert_true(circuits_end(
			bench->dataplane.circuit.table, handles_far_decode(again.handle), &ended));
	}
}

static void circuits_are_swept_in_parts(void **state)
{
	unsigned turns = 0;
	(void)state;
	add_circuits(CIRCUITS);
	do {
		circuit_tick(&bench->dataplane, NULL);
		turns++;
	} while (bench->dataplane.circuit.position != 0);
	assert_int_equal(turns, 16);
	assert_int_equal(live_circuits(), CIRCUITS);
}

static struct handles *members;

// Gives a new member a seat in the room with this number.
static void enter(unsigned room)
{
	static unsigned member;
	struct api_room_seat seat = {
		.enter = {.key = {{1}, {2}}, .lifetime_ms = 60000, .rooms_max = ROOMS_MAX}};
	struct api_room_entered entered;
	member++;
	seat.enter.member.client = place(200, 4000);
	seat.enter.member.client.address.bytes[2] = (uint8_t)member;
	seat.enter.member.server = place(1, 3478);
	memcpy(seat.enter.open_id, &member, sizeof(member));
	for (unsigned i = 0; i < ROOM_KEYS; i++)
		memcpy(seat.enter.key[i] + 1, &room, sizeof(room));
	rooms_enter(members, &publish_current(&bench->dataplane)->addresses, &seat, false,
		dataplane_now_tsc(), &entered);
}

static void open_room(void)
{
	enter(made++);
}

static void add_rooms(unsigned count)
{
	while (made < count)
		open_room();
}

static void a_room_is_opened(void **state)
{
	(void)state;
	members = handles_create(8 * ROOMS_MAX, -1);
	assert_non_null(members);
	cost_is_flat(add_rooms, open_room, 4000);
	for (unsigned room = 0; room < made; room++)
		enter(room);
	assert_int_equal(rooms_used(members), made);
	assert_int_equal(rooms_seats(members), 2 * made);
	handles_free(members);
}

static void turn(void)
{
	trunk_tick(&bench->dataplane, NULL);
}

static void add_trunks(unsigned count)
{
	for (; made < count; made++) {
		struct api_trunk_set set = keys(9, 1);
		memcpy(set.relay_id + 1, &made, sizeof(made));
		set.receive_index = made + 1;
		const struct api_trunk_name name = set_keys(&set);
		trunks_receive(bench->dataplane.trunk.table, set.receive_index)->heard = true;
		turn();
		bench_work(64);
		bench->dataplane.trunk.care[name.slot].round_trip_us = 20000;
	}
}

static void tell_main(uint8_t kind)
{
	const struct trunk_event event = {
		.generation = bench->dataplane.trunk.table->trunks[0].generation, .kind = kind};
	trunk_told(&bench->dataplane, &event);
}

static void pong_comes(void)
{
	tell_main(TRUNK_EVENT_PONG);
	turn();
}

static void a_trunk_has_changed(void **state)
{
	(void)state;
	cost_is_flat(add_trunks, pong_comes, TRUNKS);
}

static void chaff_comes(void)
{
	for (unsigned i = 0; i < 16; i++) {
		tell_main(TRUNK_EVENT_CHAFF);
		bench->dataplane.trunk.chaff.answer_count = 0;
	}
	trunk_chaff_tick(&bench->dataplane);
}

static void chaff_is_answered(void **state)
{
	(void)state;
	cost_is_flat(add_trunks, chaff_comes, TRUNKS);
}

static void count_chaff(uint32_t slot, const uint8_t *message, size_t size)
{
	(void)message, (void)size;
	chaff_of[slot]++;
}

static void each_trunk_gets_chaff_and_pings(void **state)
{
	enum { EACH = 25 };
	unsigned sum = 0;
	(void)state;
	add_trunks(TRUNKS);
	chaff_goes = count_chaff;
	for (unsigned ms = 0; ms < EACH * TRUNK_CHAFF_MS; ms += 2, now_ms += 2) {
		turn();
		bench_work(COMMAND_SLOTS);
	}
	chaff_goes = NULL;
	for (unsigned slot = 0; slot < TRUNKS; slot++) {
		assert_in_range(chaff_of[slot], 1, 3 * EACH);
		assert_int_equal(bench->dataplane.trunk.care[slot].pings,
			1 + EACH * TRUNK_CHAFF_MS / TRUNK_SILENT_MS);
		sum += chaff_of[slot];
	}
	assert_in_range(sum, TRUNKS * EACH * 3 / 4, TRUNKS * EACH * 21 / 20);
}

static int begin(void **state)
{
	const struct api_mesh_settings mesh = {.relay_id = {1},
		.trunk_bytes = 1 << 20,
		.flags = API_MESH_SERVED,
		.trunks = TRUNKS};
	const struct api_circuit_settings onion = {.circuits = CIRCUITS};
	up(state);
	made = 0;
	assert_int_equal(ask(API_MESH_SETTINGS, &mesh, sizeof(mesh)).header.length, 0);
	assert_int_equal(ask(API_CIRCUIT_SETTINGS, &onion, sizeof(onion)).header.length, 0);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_circuit_is_found, begin, down),
		cmocka_unit_test_setup_teardown(circuits_are_swept_in_parts, begin, down),
		cmocka_unit_test_setup_teardown(a_trunk_has_changed, begin, down),
		cmocka_unit_test_setup_teardown(chaff_is_answered, begin, down),
		cmocka_unit_test_setup_teardown(each_trunk_gets_chaff_and_pings, begin, down),
		cmocka_unit_test_setup_teardown(a_room_is_opened, begin, down),
	};
	return cmocka_run_group_tests(tests, set_up, NULL);
}
