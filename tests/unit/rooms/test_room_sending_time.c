// SPDX-License-Identifier: BSD-3-Clause
// The test stands at the relay of a room of two. On its clock, an open microphone costs time.
#include "endpoint/client/room/meeting.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <sodium.h>

enum { BEGIN_MS = 1000, END_MS = 4000, WORK_MS = 5, SEEN_MAX = 512 };

struct seen {
	uint64_t count, at[SEEN_MAX], size[SEEN_MAX]; // size 0: a MEASURE
};

static struct meeting speaker;
static struct group *listener;
static struct seen seen;
static uint64_t now;
static struct {
	uint8_t data[ROOM_PAYLOAD_MAX];
	size_t size;
} queue[SEEN_MAX];
static unsigned queued;

static void note(const void *sender, size_t size)
{
	if (sender != &speaker)
		return;
	assert_true(seen.count < SEEN_MAX);
	seen.at[seen.count] = now;
	seen.size[seen.count++] = size;
}

static void on_send(void *context, const uint8_t *data, size_t size)
{
	note(context, size);
	memcpy(queue[queued].data, data, size);
	queue[queued++].size = size;
}

static void on_measure(void *context, uint32_t want, unsigned layer)
{
	(void)want, (void)layer;
	note(context, 0);
}

static enum group_standing on_trust(void *context, const uint8_t *identity)
{
	(void)context, (void)identity;
	return GROUP_IN;
}

static void on_event(void *context, enum group_event event, unsigned seat, const uint8_t *identity)
{
	(void)context, (void)event, (void)seat, (void)identity;
}

static void on_voice(void *context, unsigned seat, const uint8_t *payload, size_t size)
{
	(void)context, (void)seat, (void)payload, (void)size;
}

static bool on_capture(void *context, br_id id, int16_t *frame, bool sent)
{
	(void)context, (void)id, (void)sent;
	randombytes_buf(frame, BR_FRAME_SAMPLES * sizeof(*frame));
	now += speaker.op.muted ? 0 : WORK_MS;
	return true;
}

static struct group *seated(void *context, uint8_t seat)
{
	static struct room_record empty;
	const uint8_t seed[GROUP_KEY_SIZE] = {seat};
	struct group *group =
		group_create(&(struct group_config){.identity_seed = seed, .record = &empty},
			&(struct group_output){.context = context,
				.send = on_send,
				.measure = on_measure,
				.trust = on_trust,
				.event = on_event,
				.voice = on_voice});

	assert_non_null(group);
	group_seat(group, seat, false, now);
	group_measured(group, &(struct judge_reading){.asked_ms = now, .answered_ms = now}, 3,
		ROOM_ALL_LAYERS);
	return group;
}

static void run_until(uint64_t end)
{
	for (uint64_t due = now; now < end; now++) {
		if (now >= due)
			due = meeting_sound_tick(&speaker, now);
		if (now % VOICE_FRAME_MS != VOICE_FRAME_MS - 1)
			continue;
		group_tick(listener, now);
		for (unsigned i = 0; i < queued; i++)
			group_receive(queue[i].data[ROOM_AT_FROM] == 0 ? listener : speaker.group,
				queue[i].data, queue[i].size, now);
		queued = 0;
	}
}

static struct seen meet(bool muted)
{
	now = BEGIN_MS;
	seen = (struct seen){0};
	speaker = (struct meeting){.op.sound.capture = on_capture, .beat = {now, VOICE_FRAME_MS}};
	speaker.group = seated(&speaker, 0);
	listener = seated(NULL, 1);
	run_until(END_MS);
	speaker.op.muted = muted;
	run_until(END_MS + 2u * group_level(0).ms + VOICE_FRAME_MS); // muting takes two packets
	assert_int_equal(group_status(listener).muted, muted);
	assert_int_equal(group_status(listener).speaking, !muted);
	run_until(END_MS + 1000);

	group_tick(listener, now + 1000); // the speaker has crashed
	assert_int_equal(group_status(listener).speaking | group_status(listener).lost, 0);
	assert_int_equal(group_status(listener).muted, muted); // it must not seem to have unmuted
	group_tick(listener, now + 3000);
	assert_int_equal(group_status(listener).muted, 0);
	assert_int_equal(group_status(listener).lost, 1);
	group_free(listener);
	group_free(speaker.group);
	mixer_end(&speaker.mixer);
	return seen;
}

static void only_members_learn_who_is_muted(void **state)
{
	const struct seen speaking = meet(false), muted = meet(true);

	(void)state;
	assert_memory_equal(&speaking, &muted, sizeof(muted));
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(only_members_learn_who_is_muted)};

	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
