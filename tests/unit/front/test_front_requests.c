// SPDX-License-Identifier: BSD-3-Clause
// The front repeats a TURN client's requests, and passes one answer on. The test plays the worker.
#include "lib/wire/stun.h"

#include <sys/socket.h>

#include "tests/unit/fixtures/front_world.h"

enum { KEPT = 128 };

static struct front *front;
static struct client *client;
static struct front_ring to_worker;

static int set_up(void **state)
{
	front_set_up(state);
	front = *state;
	client = clients_add(front,
		&(struct client){
			.fd = socket(AF_UNIX, SOCK_STREAM, 0), .port = 1, .state = CLIENT_OPEN});
	const int memory = memfd_create("rings", 0);
	assert_int_equal(ftruncate(memory, FRONT_MEMORY), 0);
	assert_int_equal(front_map(memory, &front->links.worker[0].rings), 0);
	front->links.workers = 1;
	to_worker = front->links.worker[0].rings.ring[FRONT_TO_WORKER];
	return close(memory);
}

static int tear_down(void **state)
{
	front_unmap(&front->links.worker[0].rings);
	front->links.workers = 0;
	return front_tear_down(state);
}

static const uint8_t *message(uint16_t method, enum stun_class class, uint8_t id)
{
	static uint8_t bytes[STUN_HEADER_LENGTH];
	const uint8_t transaction[STUN_TRANSACTION_LENGTH] = {id};
	struct stun_builder builder = stun_begin(bytes, sizeof(bytes), method, class, transaction);
	assert_int_equal(stun_finish(&builder), sizeof(bytes));
	return bytes;
}

// Returns how many messages the worker has got since the last call.
static unsigned arrived(void)
{
	struct front_message m;
	const uint8_t *bytes;
	unsigned count = 0;
	for (; front_peek(&to_worker, &m, &bytes) > 0; front_release(&to_worker, &m))
		count++;
	return count;
}

static void ask(uint16_t method, uint8_t id)
{
	client_receive(front, client, message(method, STUN_REQUEST, id), STUN_HEADER_LENGTH);
	assert_int_equal(arrived(), 1);
}

// Returns true if the client gets the answer.
static bool answer(enum stun_class class, uint8_t id)
{
	const uint32_t before = client->queue.bytes;
	client_take(front, client, message(STUN_ALLOCATE, class, id), STUN_HEADER_LENGTH);
	return client->queue.bytes > before;
}

static unsigned repeats_in(unsigned ms)
{
	for (unsigned passed = 0; passed < ms; passed += TICK_MS) {
		front->now_ms += TICK_MS;
		clients_tick(front);
		clients_work(front);
	}
	return arrived();
}

static void test_repeated_until_answered_once(void **)
{
	ask(STUN_ALLOCATE, 1);
	ask(STUN_REFRESH, 2);
	assert_int_equal(repeats_in(400), 0);
	assert_true(answer(STUN_SUCCESS, 2));
	assert_int_equal(repeats_in(100), 1);
	assert_int_equal(repeats_in(1000), 1);
	assert_int_equal(repeats_in(4000), 2);
	assert_true(answer(STUN_SUCCESS, 1));
	assert_false(answer(STUN_ERROR, 1));
	assert_int_equal(repeats_in(5000), 0);
	assert_false(answer(STUN_SUCCESS, 1));
	assert_int_equal(repeats_in(REQUEST_MS), 0);
	assert_null(client->requests);
}

static void test_transaction_used_again(void **)
{
	ask(STUN_ALLOCATE, 1);
	assert_int_equal(repeats_in(500), 1);
	assert_true(answer(STUN_ERROR, 1));
	ask(STUN_ALLOCATE, 1);
	ask(STUN_ALLOCATE, 1);
	assert_true(answer(STUN_SUCCESS, 1));
	assert_true(answer(STUN_SUCCESS, 1));
	assert_null(client->requests);
}

static void test_repeated_after_a_gap(void **)
{
	ask(STUN_REFRESH, 1);
	front->gap.lasts = true;
	assert_int_equal(repeats_in(20000), 0);
	front->gap.lasts = false;
	assert_int_equal(repeats_in(TICK_MS), 1);
}

static void test_unknown_method_is_not_repeated(void **)
{
	ask(0xF, 1);
	assert_int_equal(repeats_in(5000), 0);
}

static void test_number_and_time_are_bounded(void **)
{
	for (uint8_t id = 0; id < KEPT + 50; id++)
		ask(STUN_CREATE_PERMISSION, id);
	assert_int_equal(repeats_in(500), KEPT);
	assert_true(answer(STUN_SUCCESS, 0));
	repeats_in(REQUEST_MS - 500);
	assert_null(client->requests);
	assert_int_equal(client->requests_cost, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_repeated_until_answered_once),
		TEST(test_transaction_used_again),
		TEST(test_repeated_after_a_gap),
		TEST(test_unknown_method_is_not_repeated),
		TEST(test_number_and_time_are_bounded),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
