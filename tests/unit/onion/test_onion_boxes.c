// SPDX-License-Identifier: BSD-3-Clause
// Boxes over the onion cores of relays: where they arrive, how long they wait, which keys open
// them, and what a relay drops.
#include "tests/unit/fixtures/onion_boxes.h"

static void a_box_arrives(void **state)
{
	uint8_t box[BOX_SIZE];
	struct native_by_address data;
	(void)state;
	for (unsigned to = 0; to < RELAYS; to++) {
		struct relay *last = &world.relays[to];
		box_to(to, "hello", box);
		box_send(0, box);
		assert_int_equal(last->delivered, 0);
		box_settle();
		assert_int_equal(last->delivered, 1);
		assert_int_equal(native_delivered_parse(last->letter, last->letter_size, &data), 0);
		assert_memory_equal(data.address, box_letter_address, NATIVE_ADDRESS_SIZE);
		assert_int_equal(data.payload_size, 5);
		assert_memory_equal(data.payload, "hello", 5);
		assert_int_equal(box_count(to, ONION_COUNTER_boxes_delivered), 1);
	}
	assert_int_equal(box_count(0, ONION_COUNTER_boxes_passed_on), RELAYS - 1);
}

// A handshake by a path that lets only small datagrams through takes 4 s.
static void a_box_waits_for_its_trunk(void **state)
{
	static const unsigned takes_ms[] = {5000, 60000};
	uint8_t box[BOX_SIZE];
	(void)state;
	for (unsigned i = 0; i < 2; i++) {
		world.relays[1].trunk_ms = world.now_ms + takes_ms[i];
		box_to(1, "hello", box);
		box_send(0, box);
		box_settle();
		assert_int_equal(world.relays[1].delivered, 1);
		assert_int_equal(box_count(0, ONION_COUNTER_boxes_not_reached), i);
	}
}

static void nobody_is_registered_there(void **state)
{
	uint8_t box[BOX_SIZE];
	(void)state;
	world.relays[1].deliver_result = -ENOENT;
	box_to(1, "hello", box);
	box_send(0, box);
	box_settle();
	assert_int_equal(box_count(1, ONION_COUNTER_boxes_no_address), 1);
}

// Each waits for a time of its own, 100 ms on average: the order is another one.
static void boxes_leave_in_another_order(void **state)
{
	enum { MANY = 100 };
	uint8_t box[BOX_SIZE];
	uint64_t sum = 0;
	unsigned overtaken = 0, last = 0;
	(void)state;
	for (unsigned i = 0; i < MANY; i++) {
		char text[8];
		snprintf(text, sizeof(text), "%u", i);
		box_to(0, text, box);
		box_send(0, box);
	}
	const uint64_t begin = world.now_ms;
	struct relay *relay = &world.relays[0];
	for (unsigned seen = 0; seen < MANY; world.now_ms++) {
		onion_core_tick(relay->core, world.now_ms);
		run();
		if (relay->delivered == seen)
			continue;
		sum += (relay->delivered - seen) * (world.now_ms - begin);
		seen = relay->delivered;
		const unsigned number =
			(unsigned)atoi((const char *)relay->letter + NATIVE_DELIVERED_HEADER);
		overtaken += number < last;
		last = number;
		assert_true(world.now_ms - begin < 5000);
	}
	// 10 deviations.
	assert_in_range(sum / MANY, 20, 200);
	assert_in_range(overtaken, 10, MANY);
}

static void another_days_key(void **state)
{
	enum { DAY_MS = 86400000 };
	struct box_relay today, tomorrow;
	uint8_t box[BOX_SIZE];
	(void)state;
	world.wall_offset_ms -= (int64_t)(world_wall_ms(NULL) % DAY_MS); // midnight
	struct relay *relay = &world.relays[0];
	box_relay_of(0, 0, &today);
	box_relay_of(0, 1, &tomorrow);
	world.now_ms += DAY_MS;
	box_relay_of(0, 0, &today); // as told before
	assert_memory_equal(&today, &tomorrow, sizeof(today));
	box_make(&tomorrow, 1, 0, "a", box);
	box_send(0, box);
	box_settle();
	assert_int_equal(relay->delivered, 1);
	// An hour after its day the key is gone.
	world.now_ms += DAY_MS + 58 * 60000;
	box_make(&today, 1, 0, "b", box);
	box_send(0, box);
	box_settle();
	assert_int_equal(relay->delivered, 2);
	world.now_ms += 120000;
	box_make(&today, 1, 0, "c", box);
	box_send(0, box);
	box_settle();
	assert_int_equal(relay->delivered, 2);
	assert_int_equal(box_count(0, ONION_COUNTER_boxes_not_opened), 1);
}

static void a_network_gets_a_share(void **state)
{
	uint8_t box[BOX_SIZE];
	(void)state;
	world.now_ms = 1000000;
	box_to(0, "x", box);
	for (unsigned i = 0; i < 500; i++)
		box_send(0, box);
	assert_int_equal(box_count(0, ONION_COUNTER_boxes_busy), 500 - 500 / ONION_NETWORK_SHARE);
}

// What cannot be remembered is not opened.
static void a_full_filter_drops(void **state)
{
	uint8_t box[BOX_SIZE];
	(void)state;
	struct relay *relay = &world.relays[0];
	relay->config->onion.boxes = 8;
	const unsigned room = 8 * (ONION_SEEN_MS / 1000);
	for (unsigned i = 1; i < room; i++)
		assert_int_equal(onion_seen_take(&relay->core->boxes.seen,
					 i * UINT64_C(0x9E3779B97F4A7C15), room, world.now_ms),
			0);
	for (unsigned i = 0; i < 2; i++) {
		box_to(0, "x", box);
		box_send(0, box);
		box_settle();
	}
	assert_int_equal(relay->delivered, 1);
	assert_int_equal(box_count(0, ONION_COUNTER_boxes_full), 1);
	// The tables are emptied in turn.
	world.now_ms += 2 * ONION_SEEN_MS;
	box_to(0, "x", box);
	box_send(0, box);
	box_settle();
	assert_int_equal(relay->delivered, 2);
}

static void a_relay_without_boxes(void **state)
{
	uint8_t box[BOX_SIZE], keys[ONION_BOX_TOLD];
	uint16_t day = 0;
	(void)state;
	struct relay *relay = &world.relays[0];
	box_to(0, "x", box);
	relay->config->onion.boxes = 0;
	assert_false(onion_core_box_keys(relay->core, world.now_ms, &day, keys));
	box_send(0, box);
	box_settle();
	assert_int_equal(relay->delivered, 0);
	assert_int_equal(box_count(0, ONION_COUNTER_boxes_not_served), 1);
}

// Sends a box over all relays whose payload is this byte throughout. Returns the last relay.
static struct relay *send_full(uint8_t byte, bool loop)
{
	uint8_t payload[BOX_PAYLOAD_MAX], box[BOX_SIZE];
	struct box_relay relays[RELAYS];
	struct box_random random;
	const struct box_letter letter = {.address = box_letter_address,
		.payload = payload,
		.size = sizeof(payload),
		.made = (uint32_t)(world_wall_ms(NULL) / 60000),
		.loop = loop,
		.hold_s = 60};

	memset(payload, byte, sizeof(payload));
	randombytes_buf(&random, sizeof(random));
	for (unsigned i = 0; i < RELAYS; i++)
		box_relay_of(i, 0, &relays[i]);
	assert_int_equal(box_seal(relays, RELAYS, RELAYS, &letter, &random, box), 0);
	box_send(0, box);
	box_settle();
	return &world.relays[RELAYS - 1];
}

static void a_box_takes_the_place_of_a_loop(void **state)
{
	static const uint8_t expected[] = {'a', 'b', 'L' ^ 1};
	(void)state;
	assert_int_equal(send_full('L', true)->delivered, 1);
	assert_int_equal(send_full('a', false)->delivered, 1);
	assert_int_equal(send_full('b', false)->delivered, 1);
	for (unsigned i = 0; i < sizeof(expected); i++) {
		const struct relay *last = send_full('L', true);
		assert_int_equal(last->delivered, 2 + i);
		assert_int_equal(last->letter[last->letter_size - 1], expected[i]);
	}
}

static void held_boxes_are_limited_and_never_lost(void **state)
{
	(void)state;
	const struct relay *last = send_full('L', true);
	for (unsigned i = 0; i < ONION_HELD_EACH; i++)
		assert_int_equal(send_full('a', false)->delivered, 1);
	assert_int_equal(send_full('a', false)->delivered, 2);
	world.now_ms += 60000;
	box_settle();
	assert_int_equal(last->delivered, 2 + ONION_HELD_EACH);
	assert_null(last->core->boxes.holding.covered);
	assert_int_equal(send_full('a', false)->delivered, 3 + ONION_HELD_EACH);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, make_world, end_world)
	const struct CMUnitTest tests[] = {
		TEST(a_box_arrives),
		TEST(a_box_waits_for_its_trunk),
		TEST(nobody_is_registered_there),
		TEST(boxes_leave_in_another_order),
		TEST(another_days_key),
		TEST(a_network_gets_a_share),
		TEST(a_full_filter_drops),
		TEST(a_relay_without_boxes),
		TEST(a_box_takes_the_place_of_a_loop),
		TEST(held_boxes_are_limited_and_never_lost),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
