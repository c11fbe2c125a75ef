// SPDX-License-Identifier: BSD-3-Clause
// See ringer.h.
#include "endpoint/relaycall/ringer.h"

#include <math.h>
#include <stdio.h>
#include <unistd.h>

enum {
	TONE_FRAMES = 1000 / VOICE_FRAME_MS,
	CYCLE_FRAMES = 4000 / VOICE_FRAME_MS,
	NOTE_FRAMES = 5,
	AT_ONCE = 5,      // frames after a late timer
	AMPLITUDE = 8000, // of 32767
};

void ringer_bell(const struct relaycall_options *options)
{
	if (!options->silent && isatty(STDERR_FILENO))
		fputc('\a', stderr);
}

// Fills a frame: two notes in turn for a second, then silence. A frame holds whole periods of
// either, so nothing clicks.
static void make_frame(unsigned number, int16_t pcm[static VOICE_FRAME_SAMPLES])
{
	const double periods = number / NOTE_FRAMES % 2 == 0 ? 16 : 20; // 800 and 1,000 Hz
	const double amplitude = number < TONE_FRAMES ? AMPLITUDE : 0;

	for (unsigned i = 0; i < VOICE_FRAME_SAMPLES; i++)
		pcm[i] = (int16_t)(amplitude * sin(2 * M_PI * periods * i / VOICE_FRAME_SAMPLES));
}

static void on_timer(uv_timer_t *timer)
{
	struct ringer *r = timer->data;
	int16_t pcm[VOICE_FRAME_SAMPLES];

	for (unsigned due = beat_due(&r->beat, uv_now(timer->loop), AT_ONCE); due > 0; due--) {
		const unsigned number = r->frames++ % CYCLE_FRAMES;
		if (number == 0)
			ringer_bell(r->options);
		if (r->sink == NULL)
			continue;
		make_frame(number, pcm);
		(void)audio_sink_write(r->sink, pcm);
	}
}

void ringer_begin(struct ringer *ringer, uv_loop_t *loop, const struct relaycall_options *options)
{
	*ringer = (struct ringer){.options = options};
	uv_timer_init(loop, &ringer->timer);
	ringer->timer.data = ringer;
}

void ringer_start(struct ringer *ringer)
{
	const struct relaycall_options *options = ringer->options;
	uv_loop_t *loop = ringer->timer.loop;
	char error[AUDIO_ERROR_SIZE];

	ringer_stop(ringer);
	if (options->silent)
		return;
	// If the device is gone, the answer says so.
	if (options->out == NULL &&
		audio_sink_open_device(&ringer->sink, loop, options->device, error) != 0)
		ringer->sink = NULL;
	uv_update_time(loop);
	ringer->frames = 0;
	ringer->beat = (struct beat){.next_ms = uv_now(loop), .period_ms = VOICE_FRAME_MS};
	uv_timer_start(&ringer->timer, on_timer, 0, VOICE_FRAME_MS);
}

void ringer_stop(struct ringer *ringer)
{
	uv_timer_stop(&ringer->timer);
	(void)audio_sink_close(ringer->sink);
	ringer->sink = NULL;
}

void ringer_end(struct ringer *ringer)
{
	ringer_stop(ringer);
	uv_close((uv_handle_t *)&ringer->timer, NULL);
}
