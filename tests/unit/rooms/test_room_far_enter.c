// SPDX-License-Identifier: BSD-3-Clause
// An endpoint's ENTER passes the registration cores of two relays. The test plays their dataplanes.
//
//     member -- home ==trunk== host
#include "endpoint/core/room_seat.h"
#include "lib/wire/room.h"
#include "tests/unit/fixtures/endpoint_world.h"
#include "tests/unit/fixtures/registration_desk.h"

static struct world world;
static struct world_client *member;
static struct desk *home, *host;
static struct desk_client source;
static uint64_t seat;
static unsigned enters;

// The world's relay only gives the lease.
static bool divert(struct world *unused, bool to_relay, const uint8_t *data, size_t size)
{
	struct room_measure measure;
	(void)unused;
	if (room_measure_parse(data, size, &measure) == 0) {
		assert_true(measure.far);
		return false;
	}
	if (!to_relay || data[2] != NATIVE_ENTER)
		return true;
	memcpy(home->message, data, size);
	home->size = size;
	enters++;
	return false;
}

static int setup(void **state)
{
	static const uint8_t seed[ENDPOINT_KEY_SIZE] = "the room";
	(void)state;
	world_begin(&world, 1);
	world.look = divert;
	home = desk_open("");
	host = desk_open("");
	memcpy(home->key.secret, world.relay.secret, NATIVE_KEY_SIZE);
	memcpy(home->key.public_key, world.relay.public_key, NATIVE_KEY_SIZE);
	home->flags = API_NATIVE_PUNT_HERE;
	home->trunk = host->trunk = (struct api_trunk_name){7, 3, 0};
	desk_restart(home);
	source = desk_client(1);
	member = world_client_make(&world, 0);
	enters = 0;
	endpoint_register(member->endpoint, world_time(member));
	assert_int_equal(room_seat_enter(member->endpoint, seed, host->key.public_key, &seat,
				 world_time(member)),
		0);
	world_run(&world, 300);
	assert_int_equal(enters, 1);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	world_end(&world);
	desk_close(home);
	desk_close(host);
	return 0;
}

// Delivers a relay's last message, as if the relay with this id had sent it.
static void deliver(struct desk *from, struct desk *to, const uint8_t *id)
{
	const struct desk_install *sent = desk_last(from);
	const size_t head = sizeof(struct api_trunk_send);
	assert_int_equal(sent->type, API_TRUNK_SEND);
	registration_core_relay(to->core, id, &to->trunk, sent->payload + head, sent->size - head,
		to->now_ms, to->wall_s);
}

static void tell_member(const uint8_t *message, size_t size)
{
	endpoint_receive(member->endpoint, &world_relay_address, message, size, world_time(member));
}

// Takes the member's last ENTER up to JOIN, which gets lost.
static void pass_enter(void)
{
	const struct api_room_entered entered = {.index = 4, .generation = 9, .seat = 5};
	const struct api_handles_installed pair = {.generation = {1, 1}, .index = {2, 3}};
	assert_int_equal(desk_punt(home, &source), 0);
	deliver(home, host, home->key.public_key);
	assert_int_equal(desk_last(host)->type, API_ROOM_SEAT);
	desk_answer_with(host, 0, &entered, sizeof(entered));
	deliver(host, home, host->key.public_key);
	assert_int_equal(desk_answer_with(home, 0, &pair, sizeof(pair)), 1);
	assert_int_equal(desk_last(home)->payload[sizeof(struct api_trunk_send) + 2], TRUNK_JOIN);
	tell_member(desk_reply(home, 0)->message, desk_reply(home, 0)->head.length);
}

static void a_member_repeats_enter_after_a_lost_join(void **state)
{
	struct room_enter again;
	(void)state;
	pass_enter();
	assert_non_null(world_wait(&world, member, 0, ENDPOINT_OPENED, 10));
	for (unsigned asked = 1; asked <= 2; asked++) {
		room_seat_measure(member->endpoint, seat, 1, 0, world_time(member));
		world_run(&world, 250);
		assert_int_equal(enters, asked);
	}
	assert_int_equal(room_enter_parse(home->message, home->size, &again), 0);
	assert_true(again.again);
	assert_memory_equal(again.address, "\6\0\0\1\0\0\0\2", NATIVE_HANDLE_SIZE);
	pass_enter();
}

static void the_trunk_carries_no_address_and_no_cookie(void **state)
{
	struct room_enter enter;
	(void)state;
	assert_int_equal(room_enter_parse(home->message, home->size, &enter), 0);
	desk_punt(home, &source);
	const struct desk_install *call = desk_last(home);
	assert_non_null(memmem(call->payload, call->size, enter.key[0], NATIVE_KEY_SIZE));
	assert_null(memmem(call->payload, call->size, source.endpoint.address.bytes, 4));
	assert_null(memmem(call->payload, call->size, enter.address, 8));
	assert_null(memmem(call->payload, call->size, enter.cookie, NATIVE_COOKIE_SIZE));
	assert_null(memmem(call->payload, call->size, enter.transaction, NATIVE_TRANSACTION_SIZE));
}

static void an_altered_or_replayed_enter_gets_no_seat(void **state)
{
	(void)state;
	for (size_t i = 0; i < home->size; i++) {
		home->message[i] ^= 1;
		desk_punt(home, &source);
		home->message[i] ^= 1;
	}
	assert_int_equal(home->installed, 0);
	desk_punt(home, &source);
	struct desk_install *call = desk_last(home);
	for (size_t i = call->size - ROOM_ENTER_FAR_SIZE; i < call->size; i++) {
		call->payload[i] ^= 1;
		deliver(home, host, home->key.public_key);
		call->payload[i] ^= 1;
	}
	deliver(home, host, (const uint8_t *)"a third relay's id");
	deliver(home, home, home->key.public_key);
	assert_int_equal(host->installed, 0);
	assert_int_equal(home->installed, 1);
}

static void a_caller_cannot_name_the_holder_of_a_seat(void **state)
{
	const struct desk_client room = {.address = "Blindrelay room"};
	uint32_t detail;
	(void)state;
	desk_build_open_at(home, &source, &room, host->key.public_key, "an ENTER");
	assert_int_equal(desk_punt(home, &source), 1);
	assert_int_equal(desk_refusal(home, &source, &detail), NATIVE_REFUSED_NO_ADDRESS);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
		TEST(a_member_repeats_enter_after_a_lost_join),
		TEST(the_trunk_carries_no_address_and_no_cookie),
		TEST(an_altered_or_replayed_enter_gets_no_seat),
		TEST(a_caller_cannot_name_the_holder_of_a_seat),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
