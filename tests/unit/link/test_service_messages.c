// SPDX-License-Identifier: BSD-3-Clause
// An event reaches each service that has a row for it, and only with the right size. The real
// services have rows for what released dataplanes send.
#include "tests/unit/fixtures/real_services.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static constexpr enum api_type KNOCK = 900;
static constexpr enum api_type FORWARD = 901;

struct knock {
	uint32_t times;
};

struct forward {
	uint16_t reserved, length;
};

static void take_knock(void *self, const void *message, const uint8_t *packet)
{
	(void)packet;
	*(unsigned *)self += ((const struct knock *)message)->times;
}

static void take_forward(void *self, const void *message, const uint8_t *packet)
{
	*(unsigned *)self += packet[((const struct forward *)message)->length - 1];
}

static const struct dataplane_event door_events[] = {
	DATAPLANE_EVENT(KNOCK, struct knock, take_knock),
	DATAPLANE_PACKET_EVENT(FORWARD, struct forward, take_forward),
	{0},
};
static const struct dataplane_event dog_events[] = {
	DATAPLANE_EVENT(KNOCK, struct knock, take_knock),
	{0},
};
static const struct service door = {.events = door_events}, dog = {.events = dog_events},
			    wall = {0};
static unsigned at_door, at_dog;
static const struct service_place house[] = {{&door, &at_door}, {&wall, NULL}, {&dog, &at_dog}};

static const struct knock knock = {3};
static const struct {
	struct forward forward;
	uint8_t packet[4];
} post = {{.length = 2}, {0, 40}};

static void test_an_event_reaches_all_that_take_it(void **state)
{
	(void)state;
	at_door = at_dog = 0;
	assert_true(service_messages_deliver(house, 3, KNOCK, &knock, sizeof(knock)));
	assert_true(service_messages_deliver(house, 3, FORWARD, &post, sizeof(post.forward) + 2));
	assert_int_equal(at_door, 43);
	assert_int_equal(at_dog, 3);
}

static void test_a_wrong_size_or_type_reaches_no_service(void **state)
{
	(void)state;
	at_door = at_dog = 0;
	for (uint32_t size = 0; size <= sizeof(post); size++) {
		if (size != sizeof(knock))
			assert_false(service_messages_deliver(house, 3, KNOCK, &post, size));
		if (size != sizeof(post.forward) + 2)
			assert_false(service_messages_deliver(house, 3, FORWARD, &post, size));
		assert_false(service_messages_deliver(house, 3, FORWARD + 1, &post, size));
		assert_false(service_messages_deliver(house, 3, 0, &post, size));
	}
	assert_int_equal(at_door + at_dog, 0);
}

// Checks each row that a real service has for the event, and returns their number.
static unsigned count_takers(const struct dataplane_event *wanted)
{
	unsigned takers = 0;
	for (size_t i = 0; i < SERVICE_COUNT; i++)
		for (const struct dataplane_event *row = real_services[i].service->events;
			row && row->type; row++) {
			if (row->type != wanted->type)
				continue;
			assert_int_equal(row->size, wanted->size);
			assert_int_equal(row->has_packet, wanted->has_packet);
			assert_int_equal(row->length_at, wanted->length_at);
			takers++;
		}
	return takers;
}

static void test_released_events_are_taken(void **state)
{
	static const struct dataplane_event events[] = {
		DATAPLANE_PACKET_EVENT(API_PUNT, struct api_punt, NULL),
		DATAPLANE_PACKET_EVENT(API_NATIVE_PUNT, struct api_native_punt, NULL),
		DATAPLANE_PACKET_EVENT(API_TRUNK_PUNT, struct api_trunk_punt, NULL),
		DATAPLANE_EVENT(API_EXPIRED, struct api_expired, NULL),
		DATAPLANE_EVENT(API_CIRCUIT_ENDED, struct api_circuit_name, NULL),
		DATAPLANE_EVENT(API_NEIGHBOUR_WANTED, struct api_neighbour_wanted, NULL),
		DATAPLANE_EMPTY_EVENT(API_RESYNC, NULL),
	};

	(void)state;
	for (size_t i = 0; i < sizeof(events) / sizeof(events[0]); i++)
		assert_true(count_takers(&events[i]) > 0);
}

static void test_released_answers_are_known(void **state)
{
	static const struct dataplane_layout answers[] = {
		DATAPLANE_LIST(API_SNAPSHOT, struct api_snapshot_item),
		DATAPLANE_LIST(API_COUNTERS, struct api_counter),
		DATAPLANE_LIST(API_PORTS, struct api_port),
		DATAPLANE_LIST(API_WORKERS, struct api_worker),
		DATAPLANE_LIST(API_STEERING, struct api_steering),
		DATAPLANE_LIST(API_CONFIG_KEYS, struct api_config_key),
		DATAPLANE_LIST(API_GUARD_RULES, struct api_guard_rule),
		DATAPLANE_LIST(API_TRUNKS, struct api_trunk),
		DATAPLANE_ANSWER(API_GAUGES, struct api_gauges),
		DATAPLANE_ANSWER(API_GUARD_LIMITS, struct api_guard_limits),
		DATAPLANE_ANSWER(API_HANDLES_INSTALL, struct api_handles_installed),
		DATAPLANE_ANSWER(API_NATIVE_DELIVER, struct api_native_delivered),
		DATAPLANE_ANSWER(API_TRUNK_SET, struct api_trunk_name),
		DATAPLANE_ANSWER(API_CIRCUIT_SET, struct api_circuit_made),
		DATAPLANE_ANSWER(API_CIRCUITS, struct api_circuits),
	};

	(void)state;
	for (size_t i = 0; i < sizeof(answers) / sizeof(answers[0]); i++) {
		const struct dataplane_layout *row = real_layout(NULL, answers[i].type);
		assert_true(
			row && row->size == answers[i].size && row->is_list == answers[i].is_list);
	}
	assert_null(real_layout(NULL, API_DRAIN));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_an_event_reaches_all_that_take_it),
		cmocka_unit_test(test_a_wrong_size_or_type_reaches_no_service),
		cmocka_unit_test(test_released_events_are_taken),
		cmocka_unit_test(test_released_answers_are_known),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
