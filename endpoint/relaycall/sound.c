// SPDX-License-Identifier: BSD-3-Clause
// See sound.h.
#include "endpoint/relaycall/sound.h"

#include "endpoint/relaycall/recording.h"

#include <string.h>

static int open_source(struct sound *c, char error[AUDIO_ERROR_SIZE])
{
	static const struct {
		const char *name;
		enum audio_signal signal;
	} signals[] = {{"silence", AUDIO_SILENCE}, {"tone", AUDIO_TONE}, {"speech", AUDIO_SPEECH}};
	const char *in = c->options->in;

	if (in == NULL)
		return audio_source_open_device(&c->source, c->loop, c->options->device, error);
	for (size_t i = 0; i < sizeof(signals) / sizeof(signals[0]); i++)
		if (strcmp(in, signals[i].name) == 0)
			return audio_source_open_signal(&c->source, signals[i].signal, error);
	return audio_source_open_wav(&c->source, in, error);
}

static bool records(const struct sound *c)
{
	return c->options->out != NULL && strcmp(c->options->out, "none") != 0;
}

// A file waits for the answer.
static int open_sink(struct sound *c, char error[AUDIO_ERROR_SIZE])
{
	if (records(c))
		return recording_check(c->options->in, c->options->out, c->number, error);
	if (c->options->out != NULL)
		return audio_sink_open_nothing(&c->sink, error);
	return audio_sink_open_device(&c->sink, c->loop, c->options->device, error);
}

void sound_begin_recording(struct sound *c)
{
	char error[AUDIO_ERROR_SIZE];

	if (!records(c) || recording_begin(&c->sink, c->options->out, c->number++, error) == 0)
		return;
	c->incomplete = true;
	relaycall_fail(0, "%s; the call goes on without a recording", error);
	if (audio_sink_open_nothing(&c->sink, error) != 0)
		c->sink = NULL;
}

void sound_close(struct sound *c)
{
	audio_source_close(c->source);
	c->source = NULL;
	int result = audio_sink_close(c->sink);
	if (result != 0 && !c->sink_failed)
		relaycall_fail(0, "the recording is incomplete: %s", strerror(-result));
	c->incomplete = c->incomplete || result != 0;
	c->sink = NULL;
}

// A microphone or loudspeaker was pulled out, or is back. Either may happen in the middle of a
// call.
static void tell_device(const char *which, int trouble, int *told)
{
	if (trouble == *told)
		return;
	*told = trouble;
	if (trouble != 0)
		relaycall_fail(0,
			"the %s is unavailable (%s); the call goes on, and uses the device again "
			"when it is back",
			which, strerror(-trouble));
	else
		relaycall_fail(0, "the %s is back", which);
}

bool sound_open(struct sound *c)
{
	char error[AUDIO_ERROR_SIZE];

	if (c->source != NULL)
		return true;
	c->sink_failed = false;
	c->source_trouble = c->sink_trouble = 0;
	if (open_source(c, error) != 0)
		c->source = NULL;
	else if (open_sink(c, error) != 0)
		c->sink = NULL;
	else
		return true;
	relaycall_fail(0, "%s", error);
	sound_close(c);
	return false;
}

bool sound_capture(struct sound *c, int16_t *frame, bool sent)
{
	if (!sent && c->options->in != NULL) // a file begins when there is a path
		return true;
	const bool more = audio_source_read(c->source, frame);
	tell_device("microphone", audio_source_trouble(c->source), &c->source_trouble);
	return more || !c->options->hangup_at_end;
}

void sound_play(struct sound *c, const int16_t *frame)
{
	if (c->sink == NULL)
		return;
	const int result = audio_sink_write(c->sink, frame);
	tell_device("loudspeaker", audio_sink_trouble(c->sink), &c->sink_trouble);
	if (result != 0 && !c->sink_failed) {
		c->sink_failed = c->incomplete = true;
		relaycall_fail(0, "the recording ends here: %s", strerror(-result));
	}
}
