// SPDX-License-Identifier: BSD-3-Clause
// A member of a room that does not leave when it is removed. It asks the relay for every frame, and
// tries all keys that it was told. Wishes:
//
//     {"wish": "join", "card": CARD, "relay": [a, p]}
//     {"wish": "count"}
//
// Told: counts {seats: [{opened, opened_ms, closed}]} for each seat that has sent. opened_ms: when
// the last frame opened, on the monotonic clock. closed: the frames since then.
#include "endpoint/account/room_book.h"
#include "endpoint/core/room_seat.h"
#include "endpoint/driver.h"
#include "endpoint/group/private.h"
#include "tests/interop/io.h"

#include <stdlib.h>

enum { TICK_MS = 20 };

static struct endpoint *core;
static struct group *group;
static struct io_timer timer;
static uint64_t call;
static struct {
	json_int_t opened, opened_ms, closed;
} seats[ROOM_MEMBERS];

static void on_send(void *context, const uint8_t *data, size_t size)
{
	(void)context;
	(void)endpoint_send(core, call, data, size, endpoint_driver_now());
}

static void on_measure(void *context, uint32_t want, unsigned layer)
{
	(void)context, (void)want;
	room_seat_measure(core, call, UINT32_MAX, layer, endpoint_driver_now());
}

static enum group_standing on_trust(void *context, const uint8_t *identity)
{
	(void)context, (void)identity;
	return GROUP_IN;
}

static void on_member(void *context, enum group_event event, unsigned seat, const uint8_t *identity)
{
	(void)context, (void)event, (void)seat, (void)identity;
}

static void on_voice(void *context, unsigned seat, const uint8_t *payload, size_t size)
{
	(void)context, (void)seat, (void)payload, (void)size;
}

static void eavesdrop(const uint8_t *data, size_t size)
{
	uint8_t plain[ROOM_PAYLOAD_MAX];

	if (!room_payload_valid(data, size) || data[ROOM_AT_TO] != 0)
		return;
	const unsigned seat = data[ROOM_AT_FROM];
	struct sender_keys keys =
		group->members[seat] != NULL ? group->members[seat]->keys : (struct sender_keys){0};
	seats[seat].closed++;
	if (sender_keys_open(&keys, data, size, plain)) {
		seats[seat].opened++;
		seats[seat].opened_ms = (json_int_t)io_now();
		seats[seat].closed = 0;
	}
}

static void on_event(void *context, const struct endpoint_event *event)
{
	const uint64_t now = endpoint_driver_now().monotonic_ms;

	(void)context;
	if (event->type == ENDPOINT_OPENED) {
		group_seat(group, event->data[0], false, now);
	} else if (event->type == ENDPOINT_DATA) {
		eavesdrop(event->data, event->size);
		group_receive(group, event->data, event->size, now);
	} else if (event->type == ENDPOINT_MEASURED) {
		const struct room_seat_report report = room_seat_report(core, call);
		group_measured(group,
			&(struct judge_reading){
				.asked_ms = event->measured.asked_ms, .answered_ms = now},
			report.present, report.layers);
	} else if (event->type == ENDPOINT_ENDED) {
		exit(1);
	}
}

static void on_tick(void *context)
{
	(void)context;
	group_tick(group, endpoint_driver_now().monotonic_ms);
	(void)group_speak(group, 0);
	io_timer_set(&timer, io_now() + TICK_MS);
}

static void join(const json_t *wish)
{
	struct endpoint_config config = {
		.relays = {io_transport_of(json_object_get(wish, "relay"))}, .relay_count = 1};
	uint8_t identity_seed[GROUP_KEY_SIZE];
	struct endpoint_driver *driver;
	struct endpoint_contact room;

	randombytes_buf(identity_seed, sizeof(identity_seed));
	randombytes_buf(config.delivery_seed, sizeof(config.delivery_seed));
	if (!room_card_parse(io_string(wish, "card"), &room) ||
		endpoint_driver_create(&driver, uv_default_loop(), &config, on_event, NULL) != 0)
		abort();
	core = endpoint_driver_core(driver);
	static struct room_record record;
	record.card = room;
	group = group_create(&(struct group_config){identity_seed, &record},
		&(struct group_output){
			NULL, on_send, on_measure, on_trust, on_member, on_voice, NULL});
	endpoint_register(core, endpoint_driver_now());
	if (group == NULL || room_seat_enter(core, room.peer.namespace_id, NULL, &call,
				     endpoint_driver_now()) != 0)
		abort();
	io_timer_init(&timer, on_tick, NULL);
	on_tick(NULL);
}

static void count(void)
{
	json_t *all = json_array();

	for (unsigned seat = 0; seat < ROOM_MEMBERS; seat++)
		if (seats[seat].opened + seats[seat].closed > 0)
			json_array_append_new(all,
				json_pack("{sIsIsI}", "opened", seats[seat].opened, "opened_ms",
					seats[seat].opened_ms, "closed", seats[seat].closed));
	io_say(json_pack("{ssso}", "event", "counts", "seats", all));
}

static void on_line(const json_t *wish)
{
	if (strcmp(io_string(wish, "wish"), "join") == 0)
		join(wish);
	else
		count();
}

int main(void)
{
	if (sodium_init() < 0)
		return 1;
	io_lines(on_line);
	return uv_run(uv_default_loop(), UV_RUN_DEFAULT);
}
