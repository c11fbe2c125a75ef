// SPDX-License-Identifier: BSD-3-Clause
// See alsa.h.
#include "endpoint/voice/alsa.h"

#include "lib/host/clock_ms.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
	// What the device can keep for us: room for what sound servers and headsets take at once
	// (up to 43 ms) and a frame before and behind it. How much lies in it is ours to decide.
	BUFFER_US = 160 * 1000,
	POLLS_MAX = 8,
	RETRY_MS = 1000,
};

struct alsa_stream {
	struct alsa_device *device; // NULL: closed
	struct pollfd descriptors[POLLS_MAX];
	uv_poll_t polls[POLLS_MAX];
	unsigned poll_count, open_polls;
	bool polling;
};

// ALSA would write to stderr what the sentence says already.
static void quiet(
	const char *file, int line, const char *function, int code, const char *format, ...)
{
	(void)file;
	(void)line;
	(void)function;
	(void)code;
	(void)format;
}

// ALSA would wait until the whole buffer is full. Playback begins with the first frame behind the
// silence that playback.c writes, and a small buffer never holds more than itself.
static int set_start(snd_pcm_t *pcm, snd_pcm_uframes_t buffer)
{
	snd_pcm_uframes_t threshold =
		buffer < 2 * VOICE_FRAME_SAMPLES ? buffer / 2 : VOICE_FRAME_SAMPLES;
	snd_pcm_sw_params_t *parameters;
	int code;

	snd_pcm_sw_params_alloca(&parameters);
	code = snd_pcm_sw_params_current(pcm, parameters);
	if (code >= 0)
		code = snd_pcm_sw_params_set_start_threshold(
			pcm, parameters, threshold > 0 ? threshold : 1);
	return code >= 0 ? snd_pcm_sw_params(pcm, parameters) : code;
}

static void polled(uv_poll_t *poll, int status, int events)
{
	struct alsa_stream *stream = poll->data;
	struct alsa_device *device = stream->device;
	struct pollfd descriptors[POLLS_MAX];
	unsigned short revents = 0;

	if (device == NULL)
		return;
	memcpy(descriptors, stream->descriptors, sizeof(descriptors));
	for (unsigned i = 0; i < stream->poll_count; i++) {
		descriptors[i].revents = 0;
		if (&stream->polls[i] == poll)
			descriptors[i].revents =
				(short)(((events & UV_READABLE) != 0 ? POLLIN : 0) |
					((events & UV_WRITABLE) != 0 ? POLLOUT : 0) |
					(status < 0 ? POLLERR : 0));
	}
	// A descriptor that only fails from now on is left to the ticks, which find out why.
	if (status < 0)
		alsa_device_poll(device, false);
	// What an event of the descriptor means is the device's own affair.
	if (snd_pcm_poll_descriptors_revents(
		    device->pcm, descriptors, stream->poll_count, &revents) == 0 &&
		revents != 0)
		device->ready(device);
}

static void close_done(uv_handle_t *handle)
{
	struct alsa_stream *stream = handle->data;

	if (--stream->open_polls == 0)
		free(stream);
}

static void open_polls(struct alsa_stream *stream, snd_pcm_t *pcm, struct uv_loop_s *loop)
{
	int count = snd_pcm_poll_descriptors_count(pcm);

	if (count <= 0 || count > POLLS_MAX ||
		snd_pcm_poll_descriptors(pcm, stream->descriptors, (unsigned)count) != count)
		return;
	for (int i = 0; i < count; i++) {
		if (uv_poll_init(loop, &stream->polls[i], stream->descriptors[i].fd) != 0) {
			// Not something that can be polled. Half of them are no use.
			stream->poll_count = 0;
			return;
		}
		stream->polls[i].data = stream;
		stream->poll_count++;
		stream->open_polls++;
	}
}

static void close_stream(struct alsa_device *device)
{
	struct alsa_stream *stream = device->stream;

	if (stream == NULL)
		return;
	alsa_device_poll(device, false);
	device->stream = NULL;
	stream->device = NULL;
	// All of them, also those that open_polls gave up.
	if (stream->open_polls == 0)
		free(stream);
	else
		for (unsigned i = stream->open_polls; i-- > 0;)
			uv_close((uv_handle_t *)&stream->polls[i], close_done);
	snd_pcm_close(device->pcm);
	device->pcm = NULL;
}

// 0, or a negative errno and in *doing what could not be done.
static int open_stream(struct alsa_device *device, const char **doing)
{
	const bool records = device->direction == SND_PCM_STREAM_CAPTURE;
	snd_pcm_uframes_t buffer = 0, period = 0;
	snd_pcm_t *pcm = NULL;
	int code;

	device->stream = calloc(1, sizeof(*device->stream));
	if (device->stream == NULL)
		return -ENOMEM;
	*doing = "open";
	code = snd_pcm_open(&pcm, device->name, device->direction, SND_PCM_NONBLOCK);
	if (code >= 0) {
		*doing = "set to 48 kHz, 16 bits, one channel";
		code = snd_pcm_set_params(pcm, SND_PCM_FORMAT_S16, SND_PCM_ACCESS_RW_INTERLEAVED, 1,
			VOICE_RATE, 1, BUFFER_US);
	}
	if (code >= 0)
		code = snd_pcm_get_params(pcm, &buffer, &period);
	if (code >= 0) {
		*doing = "start";
		code = records ? snd_pcm_start(pcm) : set_start(pcm, buffer);
	}
	if (code < 0) {
		if (pcm != NULL)
			snd_pcm_close(pcm);
		free(device->stream);
		device->stream = NULL;
		return code;
	}
	device->pcm = pcm;
	device->buffer = buffer;
	device->stream->device = device;
	open_polls(device->stream, pcm, device->loop);
	return 0;
}

int alsa_device_open(struct alsa_device *device, struct uv_loop_s *loop, const char *name,
	snd_pcm_stream_t direction, char error[static AUDIO_ERROR_SIZE])
{
	const bool records = direction == SND_PCM_STREAM_CAPTURE;
	const char *doing = "open";

	snprintf(device->name, sizeof(device->name), "%s", name != NULL ? name : "default");
	device->direction = direction;
	device->loop = loop;
	snd_lib_error_set_handler(quiet);
	int code = open_stream(device, &doing);
	if (code < 0)
		snprintf(error, AUDIO_ERROR_SIZE,
			"cannot %s the sound device \"%.60s\" for %s: %s (list the devices with %s "
			"-L, or use %s FILE instead)",
			doing, device->name, records ? "recording" : "playing", snd_strerror(code),
			records ? "arecord" : "aplay", records ? "--in" : "--out");
	return code;
}

bool alsa_device_back(struct alsa_device *device)
{
	const char *doing;

	if (device->pcm != NULL || clock_ms(CLOCK_MONOTONIC) < device->retry_ms)
		return false;
	int code = open_stream(device, &doing);
	device->retry_ms = clock_ms(CLOCK_MONOTONIC) + RETRY_MS;
	if (code < 0)
		return false;
	device->error = 0;
	device->backlog_count = 0;
	return true;
}

void alsa_device_poll(struct alsa_device *device, bool wanted)
{
	struct alsa_stream *stream = device->stream;

	if (stream == NULL || wanted == stream->polling)
		return;
	stream->polling = wanted;
	for (unsigned i = 0; i < stream->poll_count; i++) {
		int events = ((stream->descriptors[i].events & POLLIN) != 0 ? UV_READABLE : 0) |
			     ((stream->descriptors[i].events & POLLOUT) != 0 ? UV_WRITABLE : 0);
		if (wanted)
			uv_poll_start(&stream->polls[i], events, polled);
		else
			uv_poll_stop(&stream->polls[i]);
	}
}

// 0: it goes on. -EAGAIN: later.
static int restart(struct alsa_device *device, int code)
{
	if (code == -EAGAIN || code == -EINTR)
		return -EAGAIN;
	if (code == -ESTRPIPE) { // the machine has slept
		code = snd_pcm_resume(device->pcm);
		if (code == -EAGAIN)
			return code;
		code = -EPIPE;
	}
	if (code != -EPIPE)
		return code;
	device->underruns++;
	code = snd_pcm_prepare(device->pcm);
	if (code >= 0 && device->direction == SND_PCM_STREAM_CAPTURE)
		code = snd_pcm_start(device->pcm);
	return code < 0 ? code : 0;
}

int alsa_device_recover(struct alsa_device *device, int code)
{
	code = restart(device, code);
	if (code == 0 || code == -EAGAIN)
		return code;
	close_stream(device);
	device->error = code;
	device->retry_ms = clock_ms(CLOCK_MONOTONIC) + RETRY_MS;
	return code;
}

void alsa_device_close(struct alsa_device *device)
{
	close_stream(device);
}

void alsa_device_take(struct alsa_device *device, int16_t *out, size_t count)
{
	assert(count <= device->backlog_count);
	if (out != NULL)
		memcpy(out, device->backlog, count * sizeof(*out));
	device->backlog_count -= count;
	memmove(device->backlog, device->backlog + count, device->backlog_count * sizeof(*out));
}
