// SPDX-License-Identifier: BSD-3-Clause
// What comes right behind the request for its permission or channel, as browsers send the first
// check of a candidate pair.
#include "tests/unit/fixtures/relay_world.h"

static const char data[] = "first check";

static struct rte_mbuf *from_client(const uint8_t *payload, size_t length)
{
	const struct frame f = {.source = endpoint(world_client[0], 40000),
		.destination = endpoint(world_server[0], 3478),
		.payload = payload,
		.length = (uint16_t)length};
	return frame_make(&f);
}

static struct rte_mbuf *message(uint16_t method, enum stun_class class)
{
	const struct net_endpoint peer = endpoint(world_peer[0], 5000);
	uint8_t buffer[128];
	struct stun_builder b =
		stun_begin(buffer, sizeof(buffer), method, class, (const uint8_t *)"abcdefghijkl");
	stun_add_xor_address(&b, STUN_XOR_PEER_ADDRESS, &peer);
	if (class == STUN_INDICATION)
		stun_add(&b, STUN_DATA_ATTRIBUTE, data, sizeof(data));
	return from_client(buffer, stun_finish(&b));
}

static void send_one(void)
{
	run_on(0, message(STUN_SEND, STUN_INDICATION));
}

// Request and indication in one burst.
static void ask_and_send(void)
{
	struct rte_mbuf *both[] = {
		message(STUN_CREATE_PERMISSION, STUN_REQUEST), message(STUN_SEND, STUN_INDICATION)};
	world_open();
	assert_int_equal(install_allocation_for(0, 0, 1), 0);
	world_clear();
	pipeline_run(&world.workers[0], 0, both, 2, world.now);
	assert_int_equal(world.punt_count, 1);
	assert_int_equal(world.frame_count, 0);
	assert_int_equal(world.dropped, 0);
}

static void test_goes_when_permitted(void **state)
{
	(void)state;
	ask_and_send();
	pipeline_held(&world.workers[0], world.now);
	assert_int_equal(world.frame_count, 0);
	assert_int_equal(install_permission(0, 1, world_peer[0]), 0);
	pipeline_held(&world.workers[0], world.now);
	const struct seen s = seen_one();
	const struct net_endpoint to = endpoint(world_peer[0], 5000), from = relayed_of_id(0, 1);
	assert_endpoint(&s.source, &from);
	assert_endpoint(&s.destination, &to);
	assert_int_equal(s.h.payload_length, sizeof(data));
	assert_memory_equal(s.payload, data, sizeof(data));
	world_clear();
	pipeline_held(&world.workers[0], world.now);
	assert_int_equal(world.frame_count, 0);
	world_close();
}

static void test_channel_data_goes_when_bound(void **state)
{
	(void)state;
	uint8_t bytes[4 + sizeof(data)];
	channel_data_write_header(bytes, 0x4001, sizeof(data));
	memcpy(bytes + 4, data, sizeof(data));
	world_open();
	assert_int_equal(install_allocation_for(0, 0, 1), 0);
	world_clear();
	run_on(0, from_client(bytes, sizeof(bytes)));
	assert_dropped(no_channel);
	struct rte_mbuf *both[] = {
		message(STUN_CHANNEL_BIND, STUN_REQUEST), from_client(bytes, sizeof(bytes))};
	pipeline_run(&world.workers[0], 0, both, 2, world.now);
	assert_int_equal(world.dropped, 0);
	assert_int_equal(install_channel(0, 1, 0x4001, world_peer[0], 5000), 0);
	pipeline_held(&world.workers[0], world.now);
	const struct seen s = seen_one();
	assert_int_equal(s.h.payload_length, sizeof(data));
	assert_memory_equal(s.payload, data, sizeof(data));
	assert_int_equal(s.checksum, SEEN_RIGHT);
	world_clear();
	// Without one, it is dropped.
	bytes[1]++;
	run_on(0, from_client(bytes, sizeof(bytes)));
	assert_int_equal(world.dropped, 0);
	world.now += seconds(1);
	pipeline_held(&world.workers[0], world.now);
	assert_dropped(no_channel);
	world_close();
}

// Another permission changes nothing for it, nor does one that comes too late.
static void test_is_dropped_without_one(void **state)
{
	(void)state;
	ask_and_send();
	assert_int_equal(install_permission(0, 1, "203.0.113.99"), 0);
	pipeline_held(&world.workers[0], world.now);
	assert_int_equal(world.frame_count, 0);
	assert_int_equal(world.dropped, 0);
	world.now += seconds(1);
	pipeline_held(&world.workers[0], world.now);
	assert_dropped(no_permission);
	// Its client has asked for nothing since.
	send_one();
	assert_int_equal(world.workers[0].stats.drop[DROP_no_permission], 1);
	world_close();
}

// What came before the request has nothing to wait for.
static void test_is_dropped_before_the_request(void **state)
{
	(void)state;
	struct rte_mbuf *both[] = {
		message(STUN_SEND, STUN_INDICATION), message(STUN_CREATE_PERMISSION, STUN_REQUEST)};
	world_open();
	assert_int_equal(install_allocation_for(0, 0, 1), 0);
	world_clear();
	pipeline_run(&world.workers[0], 0, both, 2, world.now);
	assert_int_equal(world.punt_count, 1);
	assert_dropped(no_permission);
	world_close();
}

// Nor does it wait once its client has the answer, even if the next request is granted at once.
static void test_is_dropped_after_the_answer(void **state)
{
	(void)state;
	const struct api_packet_send send = {.source = endpoint(world_server[0], 3478),
		.destination = endpoint(world_client[0], 40000),
		.length = STUN_HEADER_LENGTH};
	uint8_t answer[STUN_HEADER_LENGTH];
	stun_begin(answer, sizeof(answer), STUN_CREATE_PERMISSION, STUN_ERROR,
		(const uint8_t *)"abcdefghijkl");
	ask_and_send();
	run_on(0, message(STUN_CHANNEL_BIND, STUN_REQUEST)); // one more
	assert_int_equal(pipeline_send(&world.workers[0], &send, answer, world.now), 0);
	world_clear();
	pipeline_held(&world.workers[0], world.now);
	assert_int_equal(world.dropped, 0);
	assert_int_equal(pipeline_send(&world.workers[0], &send, answer, world.now), 0);
	world_clear();
	pipeline_held(&world.workers[0], world.now);
	assert_dropped(no_permission);
	send_one();
	assert_int_equal(install_permission(0, 1, world_peer[0]), 0);
	pipeline_held(&world.workers[0], world.now);
	assert_int_equal(world.frame_count, 0);
	world_close();
}

static void test_has_few_places(void **state)
{
	(void)state;
	ask_and_send();
	for (unsigned i = 1; i < HELD_SENDS_EACH; i++)
		send_one();
	assert_int_equal(world.dropped, 0);
	send_one();
	assert_dropped(no_permission);
	assert_int_equal(install_permission(0, 1, world_peer[0]), 0);
	pipeline_held(&world.workers[0], world.now);
	assert_int_equal(world.frame_count, HELD_SENDS_EACH);
	world_close();
}

// A client changes to its channel when that is bound, which may be in the middle of a burst.
static void test_channel_data_stays_behind_indications(void **state)
{
	(void)state;
	uint8_t bytes[8] = {};
	channel_data_write_header(bytes, 0x4001, 4);
	world_open();
	assert_int_equal(install_allocation_for(0, 0, 1), 0);
	assert_int_equal(install_channel(0, 1, 0x4001, world_peer[0], 5000), 0);
	world_clear();
	struct rte_mbuf *both[] = {
		message(STUN_SEND, STUN_INDICATION), from_client(bytes, sizeof(bytes))};
	pipeline_run(&world.workers[0], 0, both, 2, world.now);
	assert_int_equal(world.frame_count, 2);
	assert_int_equal(seen_at(0).h.payload_length, sizeof(data));
	assert_int_equal(seen_at(1).h.payload_length, 4);
	world_close();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_goes_when_permitted),
		cmocka_unit_test(test_channel_data_goes_when_bound),
		cmocka_unit_test(test_is_dropped_without_one),
		cmocka_unit_test(test_is_dropped_before_the_request),
		cmocka_unit_test(test_is_dropped_after_the_answer),
		cmocka_unit_test(test_has_few_places),
		cmocka_unit_test(test_channel_data_stays_behind_indications),
	};
	return cmocka_run_group_tests(tests, world_setup, NULL);
}
