// SPDX-License-Identifier: BSD-3-Clause
// endpoint/voice's sound devices as a program, for tests/system/voice/test_sound.py: 20 ms every 20
// ms, as in a call.
//
//   sound-device play DEVICE SECONDS         a tone of 440 Hz
//   sound-device record DEVICE SECONDS FILE  into a WAV file
//
// Closes with "underruns N" and, of a device that failed, "error TEXT".
#include "endpoint/voice/beat.h"
#include "endpoint/voice/audio.h"
#include "endpoint/voice/private.h"
#include "lib/host/clock_ms.h"

#include <uv.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { AT_ONCE = 100 };

static struct {
	uv_loop_t loop;
	uv_timer_t timer;
	struct beat beat;
	unsigned frames_left;
	struct audio_source *source;
	struct audio_sink *sink;
	bool ended;
	int error;
} run;

static void frame(void)
{
	int16_t pcm[VOICE_FRAME_SAMPLES];

	run.ended |= !audio_source_read(run.source, pcm);
	int error = audio_sink_write(run.sink, pcm);
	if (run.error == 0)
		run.error = error;
	run.frames_left--;
}

static void tick(uv_timer_t *timer)
{
	uint64_t now = clock_ms(CLOCK_MONOTONIC);

	for (unsigned due = beat_due(&run.beat, now, AT_ONCE); due > 0 && run.frames_left > 0;
		due--)
		frame();
	if (run.frames_left == 0) {
		uv_close((uv_handle_t *)timer, NULL);
		uv_stop(&run.loop);
	} else {
		uv_timer_start(timer, tick, run.beat.next_ms > now ? run.beat.next_ms - now : 0, 0);
	}
}

int main(int count, char **words)
{
	const bool plays = count == 4 && strcmp(words[1], "play") == 0;
	char error[AUDIO_ERROR_SIZE] = "usage: sound-device play|record DEVICE SECONDS [FILE]";

	uv_loop_init(&run.loop);
	if (plays) {
		if (audio_source_open_signal(&run.source, AUDIO_TONE, error) != 0 ||
			audio_sink_open_device(&run.sink, &run.loop, words[2], error) != 0)
			goto failed;
	} else if (count != 5 || strcmp(words[1], "record") != 0 ||
		   audio_source_open_device(&run.source, &run.loop, words[2], error) != 0 ||
		   audio_sink_open_wav(&run.sink, words[4], error) != 0) {
		goto failed;
	}
	run.frames_left = (unsigned)(atof(words[3]) * 1000 / VOICE_FRAME_MS);
	run.beat = (struct beat){clock_ms(CLOCK_MONOTONIC), VOICE_FRAME_MS};
	uv_timer_init(&run.loop, &run.timer);
	uv_timer_start(&run.timer, tick, 0, 0);
	uv_run(&run.loop, UV_RUN_DEFAULT);
	printf("underruns %u\n", plays ? run.sink->underruns : run.source->underruns);
	if (run.error == 0)
		run.error = plays ? audio_sink_trouble(run.sink) : audio_source_trouble(run.source);
	if (run.error != 0 || run.ended)
		printf("error %s\n", run.ended ? "the source ended" : strerror(-run.error));
	audio_source_close(run.source);
	audio_sink_close(run.sink);
	uv_run(&run.loop, UV_RUN_DEFAULT);
	return run.error != 0 || run.ended;
failed:
	fprintf(stderr, "%s\n", error);
	return 2;
}
