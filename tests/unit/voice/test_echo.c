// SPDX-License-Identifier: BSD-3-Clause
// A loudspeaker reaches the microphone directly, and by two reflections. No clock is involved.
#include "endpoint/voice/echo.h"
#include "endpoint/voice/speech.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { FRAME = VOICE_FRAME_SAMPLES, MS = VOICE_RATE / 1000, SAMPLES = 25 * VOICE_RATE };

static int16_t far[SAMPLES], near[SAMPLES];
static struct room {
	struct echo *echo;
	int position;
	double delay_ms, ppm, volume;
	bool talks; // the near end
	double fan; // amplitude of steady noise
	uint32_t dice;
} room;

struct result {
	double damping; // dB by which the output is weaker than the echo and the fan
	double loss;    // the same, than the near voice
	double clarity; // dB by which the near voice is stronger than all else in the output
	int changed;    // samples that differ from the microphone's
};

static int noise(int at)
{
	return (int)((unsigned)at * 2654435761u >> 13 & 7) - 4;
}

static double paths(const int16_t *direct)
{
	return direct[0] / 3.0 - direct[-11 * MS] / 8.0 + direct[-50 * MS] / 20.0;
}

static double echo_at(int at)
{
	const double source = at * (1 - room.ppm / 1e6) - room.delay_ms * MS;
	const int whole = (int)source;

	return room.volume * (paths(far + whole) * (whole + 1 - source) +
				     paths(far + whole + 1) * (source - whole));
}

static struct result run(int seconds)
{
	double echo = 1, voice = 1, out = 1, wrong = 1;
	int changed = 0;

	assert_true(room.position + seconds * VOICE_RATE <= SAMPLES);
	for (int frame = 0; frame < 50 * seconds; frame++, room.position += FRAME) {
		int16_t sound[FRAME];
		for (int i = 0, at = room.position; i < FRAME; i++, at++) {
			room.dice = room.dice * 1664525 + 1013904223;
			const double back = echo_at(at) + room.fan * (room.dice / 0x1p31 - 1);
			echo += back * back;
			sound[i] = (int16_t)(room.talks * near[at] + back + noise(at));
		}
		echo_cancel(room.echo, sound, far + room.position);
		for (int i = 0, at = room.position - ECHO_LATENCY; i < FRAME; i++, at++) {
			const double said = room.talks * near[at];
			voice += said * said;
			out += sound[i] * sound[i];
			wrong += (sound[i] - said) * (sound[i] - said);
			changed += sound[i] != said + noise(at);
		}
	}
	return (struct result){10 * log10(echo / out), 10 * log10(voice / out),
		10 * log10(voice / wrong), changed};
}

static void expect_damping_after_2_s(int seconds)
{
	run(2);
	const double damping = run(seconds).damping;
	print_message("%.0f ms, %.0f ppm: %.1f dB\n", room.delay_ms, room.ppm, damping);
	assert_true(damping > 25);
}

static void test_drift_and_double_talk(void **state)
{
	(void)state;
	room.ppm = -100;
	expect_damping_after_2_s(8);
	room.talks = true;
	const struct result both = run(5);
	print_message("double talk: loss %.1f dB, clarity %.1f dB\n", both.loss, both.clarity);
	assert_true(fabs(both.loss) < 1);
	assert_true(both.clarity > 8);
}

static void test_delay_jumps(void **state)
{
	static const double delays_ms[] = {120, 127.3, 190, 60, 550};

	(void)state;
	for (size_t i = 0; i < sizeof(delays_ms) / sizeof(*delays_ms); i++) {
		room.delay_ms = delays_ms[i];
		expect_damping_after_2_s(2);
	}
}

static void test_headset_changes_no_sample(void **state)
{
	(void)state;
	room.volume = 0;
	room.talks = true;
	run(1);
	assert_int_equal(run(10).changed, 0);
}

static void test_volume_changes(void **state)
{
	(void)state;
	run(3);
	room.volume = 3;
	expect_damping_after_2_s(1);
	room.volume = 0;
	run(2);
	room.talks = true;
	assert_true(run(2).clarity > 25);
	room.talks = false;
	room.volume = 1;
	expect_damping_after_2_s(1);
}

static void test_mute_is_silent_and_keeps_the_room(void **state)
{
	static const int16_t silence[FRAME];

	(void)state;
	run(5);
	for (int frame = 0; frame < 250; frame++, room.position += FRAME) {
		int16_t muted[FRAME] = {0};
		echo_cancel(room.echo, muted, far + room.position);
		assert_memory_equal(muted, silence, sizeof(muted));
	}
	assert_true(run(1).damping > 25);
}

static void test_noise_is_reduced(void **state)
{
	(void)state;
	room.volume = 0;
	room.fan = 200;
	run(2);
	const double damping = run(2).damping;
	room.talks = true;
	const struct result speaking = run(10);
	print_message("noise: %.1f dB; voice: loss %.1f dB, clarity %.1f dB\n", damping,
		speaking.loss, speaking.clarity);
	assert_true(damping > 10);
	assert_true(fabs(speaking.loss) < 1);
	assert_true(speaking.clarity > 15);
}

// A test with a state gets the canceller of rooms.
static int enter(void **state)
{
	room = (struct room){
		echo_create(*state != NULL), VOICE_RATE, .delay_ms = 120, .ppm = 100, .volume = 1};
	return room.echo == NULL;
}

static int leave(void **state)
{
	(void)state;
	echo_free(room.echo);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_drift_and_double_talk, enter, leave),
		cmocka_unit_test_setup_teardown(test_delay_jumps, enter, leave),
		cmocka_unit_test_setup_teardown(test_headset_changes_no_sample, enter, leave),
		cmocka_unit_test_setup_teardown(test_volume_changes, enter, leave),
		cmocka_unit_test_setup_teardown(
			test_mute_is_silent_and_keeps_the_room, enter, leave),
		cmocka_unit_test_prestate_setup_teardown(
			test_noise_is_reduced, enter, leave, &room),
		cmocka_unit_test_prestate_setup_teardown(
			test_drift_and_double_talk, enter, leave, &room),
		cmocka_unit_test_prestate_setup_teardown(test_delay_jumps, enter, leave, &room),
	};
	struct speech speech;

	speech_begin(&speech);
	speech_read(&speech, far, SAMPLES);
	speech_read(&speech, near, SAMPLES);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
