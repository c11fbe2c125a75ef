// SPDX-License-Identifier: BSD-3-Clause
// At [node] bandwidth, a room's copies are one heavy flow, although each member gets less than a
// call. Virtual clock.
#include "dataplane/table/meters.h"
#include "dataplane/table/rooms.h"
#include "tests/unit/fixtures/native_world.h"

enum { MEMBERS = 24, ROUNDS = 300, RATE = 1000000 };

static struct native_handle enter(uint8_t seat)
{
	struct worker *worker = &world.workers[0];
	struct api_room_seat in = {
		.enter = {.lifetime_ms = 60000,
			.rooms_max = 1,
			.open_id = {seat, 7},
			.member = {.client = party(CALLER, 0), .server = server_of(0)}}};
	struct api_room_entered entered;
	struct room_measured measured;

	in.enter.member.client.port += seat;
	memset(in.enter.key, 1, sizeof(in.enter.key));
	assert_int_equal(
		rooms_enter(worker->handles, worker->addresses, &in, false, world.now, &entered),
		0);
	rooms_measure(worker->handles, &worker->handles->lines[entered.index].fields,
		&(struct room_measure){.want = UINT32_MAX}, world.now, &measured);
	return (struct native_handle){entered.generation, entered.index};
}

// Returns the number of frames that leave.
static unsigned speak(const struct native_handle *handle, size_t size)
{
	static const uint8_t voice[200] = {ROOM_FIRST, 1};
	const struct net_endpoint from = party(CALLER, 0);
	uint8_t message[256];

	world.frame_count = 0;
	send_from(&from, message, data_make(message, handle, voice, size));
	return world.frame_count;
}

static void a_call_loses_nothing_beside_a_large_room(void **state)
{
	(void)state;
	static struct meter_limits limits;
	const struct net_endpoint caller = party(CALLER, 0), callee = party(CALLEE, 0);
	unsigned frames = 0;
	native_open();
	const struct pair call = pair_open(&caller, &callee);
	const struct native_handle speaker = enter(0);
	for (unsigned seat = 1; seat < MEMBERS; seat++)
		enter((uint8_t)seat);
	world.workers[0].limits = &limits;
	meter_limit_set(&limits.node, RATE, seconds(1));
	for (unsigned i = 0; i < ROUNDS; i++, world.now += seconds(1) / 50) {
		const unsigned copies = speak(&speaker, 150);
		assert_true(copies == 0 || copies == MEMBERS - 1);
		frames += copies > 0;
		assert_int_equal(speak(&call.handle[0], 200), 1);
	}
	assert_in_range(frames, ROUNDS / 2, ROUNDS * 6 / 10);
	assert_int_equal(world.workers[0].stats.drop[DROP_node_bandwidth],
		(ROUNDS - frames) * (MEMBERS - 1));
	world_close();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_call_loses_nothing_beside_a_large_room),
	};
	return cmocka_run_group_tests(tests, world_setup, NULL);
}
