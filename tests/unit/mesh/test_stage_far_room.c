// SPDX-License-Identifier: BSD-3-Clause
// A room with a member at another relay, packet by packet.
#include "dataplane/table/rooms.h"
#include "tests/unit/fixtures/far_call.h"

static struct native_handle seat_at_b(const struct api_handle_end *member, uint8_t open_id)
{
	const struct api_room_seat seat = {.enter = {.open_id = {open_id},
						   .member = *member,
						   .lifetime_ms = 60000,
						   .rooms_max = 1}};
	struct api_room_entered out;
	assert_int_equal(
		rooms_enter(relays[B].handles, &relays[B].addresses, &seat, false, world.now, &out),
		0);
	return (struct native_handle){out.generation, out.index};
}

// The room is at B. Side 0 has seat 0 through A, and side 1 has seat 1.
static void room_open(unsigned family)
{
	relays_open(family);
	call.client[0] = party(CALLER, family);
	call.client[1] = party(CALLEE, 0);
	call.far[B] = seat_at_b(&(struct api_handle_end){.client = in_trunk(B, NULL)}, 1);
	call.handle[1] = seat_at_b(
		&(struct api_handle_end){.client = call.client[1], .server = relay_at(B, 0)}, 2);
	const struct net_endpoint far = in_trunk(A, &call.far[B]);
	assert_int_equal(pair_install(A, &far), 0);
	assert_int_equal(join_b(&call.far[A]), 0);
	forget();
}

static void send_to_far_seat(void)
{
	static const uint8_t frame[ROOM_PAYLOAD_MAX] = {ROOM_FIRST, 0, 1, 1};
	send_to_relay(B, &call.client[1], message,
		data_make(message, &call.handle[1], frame, sizeof(frame)));
	network();
}

static void copies_change_workers_and_obey_the_limit_of_the_trunk(void **state)
{
	(void)state;
	for (unsigned family = 0; family < 2; family++) {
		room_open(family);
		struct worker *worker = &world.workers[B];
		struct trunk_line *line = trunks_line(relays[B].trunks, 1, relays[B].trunk.slot);
		line->key = NULL;
		line->sequence_spaces = 1;
		worker->id = 1;
		send_to_far_seat();
		assert_int_equal(world.handed_count, 1);
		worker->id = 0;
		pipeline_handed(worker, world.handed, 1, world.now);
		network();
		assert_int_equal(arrived_one(&call.client[0])->size,
			NATIVE_BY_HANDLE_HEADER + ROOM_PAYLOAD_MAX);
		forget();
		trunks_line(relays[B].trunks, 0, relays[B].trunk.slot)->flags = 0;
		relays[B].native.trunk_bytes = ROOM_PAYLOAD_MAX;
		send_to_far_seat();
		assert_only_dropped(B, trunk_budget);
		relays_close();
	}
}

static void the_relay_of_a_room_answers_each_measure_once(void **state)
{
	(void)state;
	room_open(1);
	uint8_t cookie[12];
	struct room_measured answer;
	const struct net_endpoint *from = &call.client[0];
	const struct cookie_holder holder = {from->address.bytes, from->port, from->address.family};
	cookie_make(&relays[A].native, &holder, world.now, cookie);
	const struct room_measure ask = {transaction, cookie, call.handle[0], 2, 1, true};
	send_to_relay(A, from, message, room_measure_build(message, sizeof(message), &ask));
	network();
	const struct arrived *a = arrived_one(from);
	assert_int_equal(room_measured_parse(a->payload, a->size, &answer), 0);
	assert_int_equal(answer.present, 3);
	answer = (struct room_measured){
		.transaction = transaction, .has_handle = true, .handle = call.far[A]};
	forget();
	say(B, room_measured_build(message, sizeof(message), &answer));
	assert_only_dropped(A, handle_unknown);
	relays_close();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(copies_change_workers_and_obey_the_limit_of_the_trunk),
		cmocka_unit_test(the_relay_of_a_room_answers_each_measure_once),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, world_setup, NULL);
}
