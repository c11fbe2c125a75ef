// SPDX-License-Identifier: BSD-3-Clause
// Calls and questions about other relays, as the endpoint core has them: what our relay passes on,
// what it refuses, and a relay that does not answer. Virtual clock.
#include "tests/unit/fixtures/endpoint_world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

static struct world w;
static struct world_client *alice, *bob;
static uint8_t unknown[ENDPOINT_KEY_SIZE] = "a relay that nobody knows";

static void accept_all(struct world_client *c, const struct endpoint_event *event)
{
	if (event->type == ENDPOINT_INVITE)
		assert_int_equal(
			endpoint_accept(c->endpoint, event->call, "welcome", 7, world_time(c)), 0);
}

// One relay plays both: what is for far_key comes back to it.
static int begin(void **state)
{
	(void)state;
	world_begin(&w, 1);
	memset(w.relay.far_key, 7, sizeof(w.relay.far_key));
	alice = world_client_make(&w, 0);
	bob = world_client_make(&w, 1);
	bob->react = accept_all;
	endpoint_register(bob->endpoint, world_time(bob));
	world_run(&w, 500);
	return 0;
}

static int end(void **state)
{
	(void)state;
	world_end(&w);
	return 0;
}

static uint64_t call_at(const uint8_t *relay_key)
{
	uint64_t id;
	assert_int_equal(endpoint_open_at(alice->endpoint, &bob->peer, relay_key, "hello", 5, &id,
				 world_time(alice)),
		0);
	return id;
}

// The call ends, and ms is how long that took at most.
static unsigned refused_within(uint64_t id, uint64_t ms)
{
	struct world_event *event = world_wait(&w, alice, 0, ENDPOINT_ENDED, ms);
	assert_non_null(event);
	assert_int_equal(event->event.call, id);
	assert_int_equal(event->event.ended.why, ENDPOINT_END_REFUSED);
	return event->event.ended.reason;
}

static void a_call_is_passed_on(void **state)
{
	(void)state;
	endpoint_register(alice->endpoint, world_time(alice));
	uint64_t id = call_at(w.relay.far_key);
	struct world_event *event = world_wait(&w, alice, 0, ENDPOINT_OPENED, 1000);
	assert_non_null(event);
	assert_int_equal(event->event.call, id);
	assert_int_equal(event->size, 7);
	assert_int_equal(w.relay.open_ats, 1);
	assert_int_equal(w.relay.reaches, 1);
	assert_int_equal(endpoint_send(alice->endpoint, id, "text", 4, world_time(alice)), 0);
	world_run(&w, 100);
	assert_int_equal(world_count(bob, ENDPOINT_DATA), 1);
}

// The callee's OPENED is the second one.
static bool lose_the_callees_opened(
	struct world *world, bool to_relay, const uint8_t *data, size_t size)
{
	unsigned *opened = world->look_context;
	struct native_header header;
	if (to_relay || native_header_parse(data, size, &header) != 0 ||
		header.type != NATIVE_OPENED)
		return true;
	return ++*opened != 2;
}

static void what_overtakes_opened_is_not_lost(void **state)
{
	(void)state;
	unsigned opened = 0;
	w.look = lose_the_callees_opened;
	w.look_context = &opened;
	endpoint_register(alice->endpoint, world_time(alice));
	uint64_t id = call_at(w.relay.far_key);
	assert_non_null(world_wait(&w, alice, 0, ENDPOINT_OPENED, 1000));
	assert_int_equal(endpoint_send(alice->endpoint, id, "first", 5, world_time(alice)), 0);
	assert_int_equal(endpoint_send(alice->endpoint, id, "second", 6, world_time(alice)), 0);
	world_run(&w, 50);
	assert_null(world_find(bob, 0, ENDPOINT_OPENED));
	struct world_event *data = world_wait(&w, bob, 0, ENDPOINT_DATA, 1000);
	assert_non_null(data);
	assert_memory_equal(data->data, "first", 5);
	assert_int_equal(data[-1].event.type, ENDPOINT_OPENED);
	world_run(&w, 1000);
	assert_int_equal(world_count(bob, ENDPOINT_DATA), 1); // one is kept
	assert_int_equal(endpoint_counter(bob->endpoint, ENDPOINT_COUNTER_ignored_handle), 1);
}

static void the_own_relays_key_is_a_usual_call(void **state)
{
	(void)state;
	// The key is known only once the relay has registered alice.
	endpoint_register(alice->endpoint, world_time(alice));
	call_at(w.relay.public_key);
	assert_non_null(world_wait(&w, alice, 0, ENDPOINT_OPENED, 1000));
	assert_int_equal(w.relay.open_ats, 0);
	unsigned reaches = w.relay.reaches;
	call_at(w.relay.public_key);
	world_run(&w, 1000);
	assert_int_equal(world_count(alice, ENDPOINT_OPENED), 2);
	assert_int_equal(w.relay.reaches, reaches);
}

static void what_is_not_passed_on_ends_at_once(void **state)
{
	(void)state;
	struct relay other;
	relay_begin(&other);
	w.relay.trunk = &other;
	w.relay.trunk_down = true;
	endpoint_register(alice->endpoint, world_time(alice));
	world_run(&w, 200);
	assert_int_equal(refused_within(call_at(unknown), 25), ENDPOINT_RELAY_UNKNOWN);
	alice->event_count = 0;
	assert_int_equal(refused_within(call_at(other.public_key), 25), ENDPOINT_RELAY_SILENT);
	// Nothing of it is left after a ticket's life.
	world_run(&w, 40000);
	struct endpoint_usage usage;
	endpoint_usage(alice->endpoint, &usage);
	assert_int_equal(usage.calls, 0);
}

static unsigned answer_about(const uint8_t *relay_key)
{
	unsigned before = alice->event_count;
	assert_int_equal(endpoint_ask_reach(alice->endpoint, relay_key, world_time(alice)), 0);
	struct world_event *event = world_wait(
		&w, alice, before, ENDPOINT_REACHES, w.loss > 0 || w.relay.old ? 5100 : 1100);
	assert_non_null(event);
	return event->event.reaches.reason;
}

static void a_client_asks_what_its_relay_reaches(void **state)
{
	(void)state;
	assert_int_equal(
		endpoint_ask_reach(alice->endpoint, unknown, world_time(alice)), -ENOTCONN);
	endpoint_connect(alice->endpoint, world_time(alice));
	assert_int_equal(answer_about(w.relay.far_key), 0); // it waits for the first cookie
	assert_int_equal(answer_about(unknown), ENDPOINT_RELAY_UNKNOWN);
	// With a cookie that is too old the relay asks for another one.
	world_run(&w, 5000);
	relay_restart(&w.relay);
	assert_int_equal(answer_about(w.relay.far_key), 0);
	w.relay.old = true;
	uint64_t asked = w.now_ms;
	assert_int_equal(answer_about(w.relay.far_key), ENDPOINT_RELAY_UNKNOWN);
	assert_int_equal(w.now_ms - asked, 5000);
	assert_int_equal(world_count(alice, ENDPOINT_REACHES), 4);
}

static void questions_are_bounded(void **state)
{
	(void)state;
	uint8_t key[ENDPOINT_KEY_SIZE] = {0};
	w.relay.old = true;
	endpoint_connect(alice->endpoint, world_time(alice));
	for (key[0] = 1; key[0] <= 4; key[0]++) {
		assert_int_equal(endpoint_ask_reach(alice->endpoint, key, world_time(alice)), 0);
		assert_int_equal(endpoint_ask_reach(alice->endpoint, key, world_time(alice)), 0);
	}
	assert_int_equal(endpoint_ask_reach(alice->endpoint, key, world_time(alice)), -EMFILE);
	world_run(&w, 6000);
	assert_int_equal(world_count(alice, ENDPOINT_REACHES), 4);
	assert_int_equal(endpoint_ask_reach(alice->endpoint, key, world_time(alice)), 0);
	endpoint_withdraw(alice->endpoint, world_time(alice));
	world_run(&w, 5000);
	assert_int_equal(world_count(alice, ENDPOINT_REACHES), 4);
}

static void lost_questions_are_repeated(void **state)
{
	(void)state;
	unsigned reached = 0;
	endpoint_connect(alice->endpoint, world_time(alice));
	world_run(&w, 100);
	w.loss = 20;
	for (unsigned i = 0; i < 50; i++)
		reached += answer_about(w.relay.far_key) == 0;
	assert_in_range(reached, 45, 50); // each way loses a fifth: 0.36^3 are left
}

static void bytes_for_an_address_at_another_relay(void **state)
{
	(void)state;
	static const uint8_t bytes[ENDPOINT_FAR_RAW_MAX + 1];
	uint8_t address[ENDPOINT_ADDRESS_SIZE];
	endpoint_connect(alice->endpoint, world_time(alice));
	world_run(&w, 100);
	uint32_t epoch = epoch_at(world_time(alice).wall_s, w.relay.epoch_seconds);
	assert_int_equal(endpoint_peer_address(&bob->peer, epoch, address), 0);
	assert_int_equal(endpoint_send_to_address_at(alice->endpoint, address, w.relay.far_key,
				 bytes, sizeof(bytes), world_time(alice)),
		-EMSGSIZE);
	assert_int_equal(endpoint_send_to_address_at(alice->endpoint, address, w.relay.far_key,
				 bytes, ENDPOINT_FAR_RAW_MAX, world_time(alice)),
		0);
	world_run(&w, 100);
	struct world_event *event = world_find(bob, 0, ENDPOINT_MESSAGE);
	assert_non_null(event);
	assert_int_equal(event->size, ENDPOINT_FAR_RAW_MAX);
	assert_false(event->event.message.sealed);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
	const struct CMUnitTest tests[] = {
		TEST(a_call_is_passed_on),
		TEST(what_overtakes_opened_is_not_lost),
		TEST(the_own_relays_key_is_a_usual_call),
		TEST(what_is_not_passed_on_ends_at_once),
		TEST(a_client_asks_what_its_relay_reaches),
		TEST(questions_are_bounded),
		TEST(lost_questions_are_repeated),
		TEST(bytes_for_an_address_at_another_relay),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
