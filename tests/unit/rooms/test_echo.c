// SPDX-License-Identifier: BSD-3-Clause
// A loudspeaker reaches the microphone after 120 ms, and by two reflections.
#include "endpoint/group/echo.h"
#include "endpoint/voice/speech.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { FRAME = VOICE_FRAME_SAMPLES, MS = VOICE_RATE / 1000, SECONDS = 25 };

static int16_t far[SECONDS * VOICE_RATE];
static size_t position = VOICE_RATE;

// Returns by how many dB the result is weaker than the near voice, or without one than the echo.
static double damping(struct echo *echo, unsigned seconds, struct speech *near)
{
	double before = 0, after = 1;

	for (unsigned frame = 0; frame < 50 * seconds; frame++, position += FRAME) {
		int16_t microphone[FRAME] = {0};
		if (near != NULL)
			speech_read(near, microphone, FRAME);
		for (size_t i = 0; i < FRAME; i++) {
			const int16_t *now = &far[position + i];
			const int back =
				now[-120 * MS] / 3 - now[-131 * MS] / 8 + now[-170 * MS] / 20;
			const int noise = (int)((position + i) * 2654435761u >> 13 & 7) - 4;
			before += near != NULL ? microphone[i] * microphone[i] : back * back;
			microphone[i] = (int16_t)(microphone[i] + back + noise);
		}
		echo_cancel(echo, microphone, far + position);
		for (size_t i = 0; i < FRAME; i++)
			after += microphone[i] * microphone[i];
	}
	return 10 * log10(before / after);
}

static void test_echo_goes_and_voice_stays(void **state)
{
	static const int16_t silence[FRAME];
	struct echo *echo = echo_create();
	int16_t muted[FRAME] = {0};
	struct speech speech;

	(void)state;
	speech_begin(&speech);
	speech_read(&speech, far, sizeof(far) / sizeof(*far));
	damping(echo, 10, NULL);
	const double of_echo = damping(echo, 5, NULL), of_voice = damping(echo, 5, &speech);
	print_message("echo: %.1f dB weaker; a voice beside it: %.1f dB\n", of_echo, of_voice);
	assert_true(of_echo > 20);
	assert_true(fabs(of_voice) < 6);
	echo_cancel(echo, muted, far + position);
	assert_memory_equal(muted, silence, sizeof(muted));
	echo_free(echo);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_echo_goes_and_voice_stays)};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
