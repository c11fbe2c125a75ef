// SPDX-License-Identifier: BSD-3-Clause
// Packets of 20 to 120 ms in the sizes of the levels, with and without copies: what was said is
// heard without gaps, also when the length changes in the middle.
#include "endpoint/quality/levels.h"
#include "endpoint/voice/speech.h"
#include "endpoint/voice/voice.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <string.h>

enum { KEPT = 8, WAY_MS = 30 };

static struct {
	struct voice_sender *sender;
	struct voice_receiver *receiver;
	struct speech speech;
	unsigned level, copies; // copies: how many packets before, 0: none
	unsigned loss;          // percent
	uint64_t ms, random;
	struct {
		size_t size;
		uint8_t payload[VOICE_PAYLOAD_MAX];
	} said[KEPT];
	unsigned packets;
} call;

static void begin(void)
{
	const struct voice_sender_config sender = {.complexity = 1};
	const struct voice_receiver_config receiver = {0};

	memset(&call, 0, sizeof(call));
	call.ms = 1000;
	call.random = 1;
	speech_begin(&call.speech);
	assert_int_equal(voice_sender_create(&call.sender, &sender), 0);
	assert_int_equal(voice_receiver_create(&call.receiver, &receiver), 0);
}

static struct voice_statistics end(void)
{
	struct voice_statistics all;

	voice_receiver_statistics(call.receiver, &all);
	voice_sender_free(call.sender);
	voice_receiver_free(call.receiver);
	return all;
}

static void set_level(unsigned level)
{
	const struct level is = levels_get(level);

	call.level = level;
	assert_int_equal(voice_sender_set_packet(call.sender, is.ms, is.bytes), 0);
}

static void hear(const uint8_t *payload, size_t size)
{
	if (size > 0)
		voice_receiver_receive(call.receiver, payload, size, call.ms + WAY_MS);
}

static void say(void)
{
	int16_t pcm[VOICE_FRAME_SAMPLES];
	unsigned now = call.packets % KEPT;

	speech_read(&call.speech, pcm, VOICE_FRAME_SAMPLES);
	size_t size = voice_sender_encode(call.sender, pcm, call.said[now].payload);
	if (size == 0)
		return;
	call.said[now].size = size;
	call.random = call.random * UINT64_C(6364136223846793005) + 1442695040888963407u;
	if ((call.random >> 33) % 100 >= call.loss) {
		if (call.copies > 0 && call.packets >= call.copies)
			hear(call.said[(call.packets - call.copies) % KEPT].payload,
				call.said[(call.packets - call.copies) % KEPT].size);
		hear(call.said[now].payload, size);
	}
	call.packets++;
}

static void talk(unsigned frames)
{
	int16_t pcm[VOICE_FRAME_SAMPLES];

	for (unsigned i = 0; i < frames; i++, call.ms += VOICE_FRAME_MS) {
		say();
		voice_receiver_play(call.receiver, pcm, call.ms + WAY_MS + 5);
	}
}

static void test_each_level(void **state)
{
	(void)state;
	for (unsigned level = 0; level < LEVELS; level++) {
		begin();
		set_level(level);
		talk(300);
		assert_int_equal(call.packets, 300 * VOICE_FRAME_MS / levels_get(level).ms);
		assert_int_equal(call.said[0].size, VOICE_NUMBER_SIZE + levels_get(level).bytes);
		const struct voice_statistics all = end();
		assert_int_equal(all.received, 300);
		assert_int_equal(all.lost + all.late + all.malformed + all.dropped, 0);
		assert_true(all.played >= 285);
		// The first packet decides when to begin; later ones have the same delay.
		assert_true(all.longest_gap_ms <= 120);
		assert_true(all.jitter_ms < 1);
	}
}

static void test_levels_change(void **state)
{
	(void)state;
	begin();
	talk(100);
	for (unsigned i = 0; i < 30; i++) {
		set_level(i * 5 % LEVELS);
		talk(24);
	}
	talk(6);
	const struct voice_statistics all = end();
	assert_true(all.received >= 820);
	assert_int_equal(all.lost + all.malformed + all.dropped, 0);
	assert_true(all.late <= 12); // until the delay is that of the longest packets
}

// The buffer waits for copies as soon as they come.
static void test_copies(void **state)
{
	(void)state;
	for (unsigned level = 0; level < LEVELS; level++) {
		begin();
		set_level(level);
		call.copies = levels_copy_distance(level);
		talk(120);
		call.loss = 10;
		talk(600);
		const struct voice_statistics all = end();
		// Both are lost of one packet in a hundred.
		assert_true((all.lost + all.late) * 100 <= 600 * 4);
	}
}

static void test_each_size(void **state)
{
	static const unsigned lengths[] = {20, 40, 60, 120};
	uint8_t payload[VOICE_PAYLOAD_MAX];
	int16_t pcm[VOICE_FRAME_SAMPLES];

	(void)state;
	begin();
	for (unsigned i = 0; i < 4; i++)
		for (unsigned bytes = lengths[i]; bytes <= VOICE_OPUS_MAX; bytes += 5) {
			if (voice_sender_set_packet(call.sender, lengths[i], bytes) != 0)
				continue; // more than 128 kbit/s
			size_t size = 0;
			while (size == 0) {
				speech_read(&call.speech, pcm, VOICE_FRAME_SAMPLES);
				size = voice_sender_encode(call.sender, pcm, payload);
			}
			assert_int_equal(size, VOICE_NUMBER_SIZE + bytes);
		}
	(void)end();
}

static void test_refused(void **state)
{
	(void)state;
	begin();
	assert_int_equal(voice_sender_set_packet(call.sender, 30, 80), -EINVAL);
	assert_int_equal(voice_sender_set_packet(call.sender, 0, 80), -EINVAL);
	assert_int_equal(voice_sender_set_packet(call.sender, 120, 100), -EINVAL);
	assert_int_equal(voice_sender_set_packet(call.sender, 20, VOICE_OPUS_MAX + 1), -EINVAL);
	(void)end();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_each_level),
		cmocka_unit_test(test_levels_change),
		cmocka_unit_test(test_copies),
		cmocka_unit_test(test_each_size),
		cmocka_unit_test(test_refused),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
