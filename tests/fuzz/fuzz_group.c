// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as each message of rooms: what parses is built again alike. Then the same bytes reach a
// member: from the relay, and sealed by the room's owner. Only sealed frames may be heard.
//
// topic: rooms
// inputs: 200
#include "endpoint/group/private.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { QUEUE = 64 };

static const uint8_t seeds[2][GROUP_KEY_SIZE] = {{1}, {2}};
static struct room_record records[2];
static struct group *groups[2];
static struct {
	uint8_t data[ROOM_PAYLOAD_MAX];
	size_t size;
} queue[QUEUE];
static unsigned queued, heard;
static uint64_t now;

static void require(bool condition)
{
	if (!condition)
		abort();
}

static void parse_all(const uint8_t *data, size_t size)
{
	uint8_t again[NATIVE_MESSAGE_MAX];
	struct room_enter enter;
	struct room_measure measure;
	struct room_measured measured;
	struct group_word word;
	struct group_frame frame;
	size_t built;

	if (room_enter_parse(data, size, &enter) == 0)
		built = room_enter_build(again, sizeof(again), &enter);
	else if (room_measure_parse(data, size, &measure) == 0)
		built = room_measure_build(again, sizeof(again), &measure);
	else if (room_measured_parse(data, size, &measured) == 0)
		built = room_measured_build(again, sizeof(again), &measured);
	else if (group_word_parse(data, size, &word))
		built = group_word_build(again, sizeof(again), word);
	else if (group_frame_parse(data, size, &frame))
		built = group_frame_build(again, sizeof(again), frame);
	else
		return;
	require(built == size && memcmp(again, data, size) == 0);
}

static void on_send(void *context, const uint8_t *data, size_t size)
{
	(void)context;
	require(queued < QUEUE && room_payload_valid(data, size));
	memcpy(queue[queued].data, data, size);
	queue[queued++].size = size;
}

static void on_measure(void *context, uint32_t want, unsigned layer)
{
	(void)context;
	require(want < 3 && layer < ROOM_LAYERS);
}

static enum group_standing on_trust(void *context, const uint8_t *identity)
{
	(void)context, (void)identity;
	return GROUP_IN;
}

static void on_event(void *context, enum group_event event, unsigned seat, const uint8_t *identity)
{
	(void)context, (void)event;
	require(seat < 2 && memcmp(identity, groups[seat]->self.public_key, GROUP_KEY_SIZE) == 0);
}

static void on_voice(void *context, unsigned seat, const uint8_t *payload, size_t size)
{
	(void)context, (void)payload;
	require(seat == 0 && size <= GROUP_VOICE_MAX);
	heard++;
}

static bool on_sign(void *context, const uint8_t *identity, bool in, bool by_user)
{
	(void)context;
	require(in && !by_user);
	return room_record_decide(&records[0], identity, ROOM_ADMITTED, NULL, 0, seeds[0]);
}

static void run(void)
{
	for (unsigned turn = 0; turn < 30; turn++, now += 20) {
		for (unsigned i = 0; i < 2; i++) {
			group_tick(groups[i], now);
			(void)group_speak(groups[i], 0);
		}
		for (unsigned i = 0; i < queued; i++)
			group_receive(groups[!queue[i].data[ROOM_AT_FROM]], queue[i].data,
				queue[i].size, now);
		queued = 0;
	}
}

static void send_sealed(const uint8_t *data, size_t size)
{
	uint8_t sealed[ROOM_PAYLOAD_MAX] = {ROOM_FIRST, 1};
	struct group *g = groups[0];

	const size_t whole = sender_key_seal(&g->key, g->number++, data, size, sealed);
	on_send(NULL, sealed, whole);
	on_send(NULL, sealed, whole);
	require(envelope_seal(&g->members[1]->session, data, size, sealed) == 0);
	group_send_to(g, g->members[1], sealed, ENVELOPE_OVERHEAD + size);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct handshake_identity owner;

	require(sodium_init() >= 0);
	parse_all(data, size);
	handshake_identity_make(&owner, seeds[0]);
	now = 100000;
	heard = 0;
	for (unsigned i = 0; i < 2; i++) {
		memcpy(records[i].card.identity_key, owner.public_key, GROUP_KEY_SIZE);
		groups[i] = group_create(&(struct group_config){seeds[i], &records[i]},
			&(struct group_output){
				NULL, on_send, on_measure, on_trust, on_event, on_voice, on_sign});
		group_seat(groups[i], i, false, now);
		group_measured(groups[i],
			&(struct judge_reading){.asked_ms = now, .answered_ms = now}, 3, 1);
	}
	group_receive(groups[1], data, size, now);
	run();
	group_receive(groups[1], data, size, now);
	require(group_status(groups[1]).audible == 1 && heard == 0);
	if (size <= GROUP_BODY_MAX - ENVELOPE_OVERHEAD)
		send_sealed(data, size);
	run();
	require(heard <= 1 && records[1].count == 1);
	for (unsigned i = 0; i < 2; i++) {
		group_free(groups[i]);
		room_record_free(&records[i]);
	}
	return 0;
}
