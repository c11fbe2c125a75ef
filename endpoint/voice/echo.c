// SPDX-License-Identifier: BSD-3-Clause
// See echo.h. The filter subtracts the echo, and the suppressor damps what is left.
//
//   captured --> filter --+--> suppressor --> sent
//                  ^      |
//          restart +-- search
//
// Until the search finds an echo, only noise reduction changes the sound. All steps run even then,
// so that a frame takes about the same time whoever speaks.
#include "endpoint/voice/echo.h"

#include "endpoint/voice/echo_filter.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum {
	FRAME = VOICE_FRAME_SAMPLES,
	BINS = SPECTRUM_BINS,
	OVERLAP = ECHO_LATENCY,
	RECENT = 8 * FRAME, // captured samples from which the echo's gain is estimated
};

#define EMPHASIS   0.9f // flattens the spectrum of speech, so that low bins leak less into high ones
#define DISTORTION 0.03f  // share of the echo's power that a linear filter is taken to miss
#define NEAR       4.0f   // times the expected residue: the near end speaks
#define HANGOVER   10     // frames
#define GENTLE     0.5f   // factor on the expected residue while the near end speaks
#define FIRM       30.0f  // and otherwise
#define NOISE_RISE 1.005f // 1 dB a second
#define NOISE_MEAN 5.0f   // times the minimum of its smoothed power
#define NOISE_LEFT 0.2f   // share of its amplitude that noise reduction keeps
#define USELESS    25     // frames in which the filter adds sound, until it is dropped

struct echo {
	struct echo_filter filter;
	struct echo_search search;
	float captured[RECENT], left[2 * FRAME];     // before and after the filter, the newest last
	float last_played, last_captured, last_sent; // for the emphasis
	float long_slope[FRAME], short_slope[OVERLAP]; // of the windows
	float overlap[OVERLAP];
	float level[BINS], noise[BINS]; // smoothed power after the filter, and its minimum
	float voice[BINS];              // power of the last frame that was sent
	int hangover, useless;
	bool reduces_noise;
};

struct echo *echo_create(bool reduces_noise)
{
	struct echo *echo = calloc(1, sizeof(*echo));

	if (echo == NULL)
		return NULL;
	echo->reduces_noise = reduces_noise;
	for (int k = 0; reduces_noise && k < BINS; k++)
		echo->level[k] = echo->noise[k] = 1e11f; // the minimum falls fast, but rises slowly
	for (int i = 0; i < FRAME; i++)
		echo->long_slope[i] = (float)pow(sin(M_PI_2 * (i + 0.5) / FRAME), 2);
	for (int i = 0; i < OVERLAP; i++)
		echo->short_slope[i] = (float)sin(M_PI_2 * (i + 0.5) / OVERLAP);
	return echo;
}

void echo_free(struct echo *echo)
{
	if (echo != NULL)
		explicit_bzero(echo, sizeof(*echo));
	free(echo);
}

// Shifts a frame into the end of a buffer, with pre-emphasis.
static void append(float *buffer, size_t size, const int16_t *frame, float *last)
{
	memmove(buffer, buffer + FRAME, (size - FRAME) * sizeof(*buffer));
	for (size_t i = 0; i < FRAME; i++) {
		buffer[size - FRAME + i] = (float)frame[i] - EMPHASIS * *last;
		*last = frame[i];
	}
}

static float energy(const float *samples, int count)
{
	float sum = 0;

	for (int i = 0; i < count; i++)
		sum += samples[i] * samples[i];
	return sum;
}

// Transforms the FRAME + count samples before `end`, of which `count` fade in and out.
static void analyse(const float *end, const float *slope, int count, float complex *bins)
{
	float block[SPECTRUM_SIZE] = {0};

	memcpy(block, end - FRAME - count, (size_t)(FRAME + count) * sizeof(*block));
	for (int i = 0; i < count; i++) {
		block[i] *= slope[i];
		block[FRAME + i] *= slope[count - 1 - i];
	}
	spectrum_forward(block, bins);
}

static void subtract(struct echo *e)
{
	const float *captured = e->captured + RECENT - FRAME;
	float *left = e->left + FRAME;

	memcpy(e->left, left, FRAME * sizeof(*left));
	echo_filter_subtract(&e->filter, captured, left);
	const float ratio = energy(left, FRAME) / (energy(captured, FRAME) + 1);
	if (ratio < 0.5f)
		e->useless = 0;
	if (ratio < 1.5f)
		return;
	// The predicted echo is not there: the delay has jumped, or a headset was plugged in.
	memcpy(left, captured, FRAME * sizeof(*left));
	if (++e->useless == USELESS)
		echo_filter_forget(&e->filter);
}

static void search(struct echo *e)
{
	float complex captured[BINS], left[BINS];

	analyse(e->captured + RECENT, e->long_slope, FRAME, captured);
	analyse(e->left + 2 * FRAME, e->long_slope, FRAME, left);
	if (!echo_search_find(&e->search, captured, left))
		return;
	echo_filter_restart(&e->filter, e->search.delay, energy(e->captured, RECENT), RECENT);
	e->useless = e->hangover = 0;
}

// Applies a Wiener gain to each bin, but keeps the background noise at a steady level.
static void suppress(struct echo *e, float complex *bins)
{
	float residue[BINS], all = 0, unexplained = 0;

	for (int k = 0; k < BINS; k++) {
		const float power = spectrum_power(bins[k]);
		e->level[k] += 0.3f * (power + 1 - e->level[k]);
		e->noise[k] = spectrum_min(e->level[k], e->noise[k] * NOISE_RISE + 10);
		residue[k] = e->filter.residue[k] + DISTORTION * e->filter.predicted[k];
		if (k < ECHO_SEARCH_BINS) {
			all += residue[k] + 4 * e->noise[k];
			unexplained +=
				spectrum_max(power - NEAR * (residue[k] + 4 * e->noise[k]), 0);
		}
	}
	if (unexplained > all)
		e->hangover = HANGOVER;
	else if (e->hangover > 0)
		e->hangover--;
	for (int k = 0; k < BINS; k++) {
		const float power = spectrum_power(bins[k]) + 1;
		const float unwanted = residue[k] * (e->hangover > 0 ? GENTLE : FIRM) +
				       (e->reduces_noise ? NOISE_MEAN * e->noise[k] : 0);
		const float voice = (e->voice[k] + spectrum_max(power - unwanted, 0)) / 2 + 1;
		const float least =
			sqrtf(e->noise[k] / power) * (e->reduces_noise ? NOISE_LEFT : 1);
		bins[k] *= spectrum_min(spectrum_max(voice / (voice + unwanted), least), 1);
		e->voice[k] = spectrum_power(bins[k]);
	}
}

static void synthesise(struct echo *e, const float complex *bins, int16_t *out)
{
	float block[SPECTRUM_SIZE];

	spectrum_inverse(bins, block, SPECTRUM_SIZE);
	for (int i = 0; i < OVERLAP; i++) {
		block[i] = block[i] * e->short_slope[i] + e->overlap[i];
		e->overlap[i] = block[FRAME + i] * e->short_slope[OVERLAP - 1 - i];
	}
	for (int i = 0; i < FRAME; i++) {
		e->last_sent = block[i] + EMPHASIS * e->last_sent;
		out[i] = (int16_t)lrintf(
			spectrum_min(spectrum_max(e->last_sent, INT16_MIN), INT16_MAX));
	}
}

void echo_cancel(struct echo *e, int16_t *captured, const int16_t *played)
{
	static const int16_t silence[FRAME];
	float complex bins[BINS];

	append(e->filter.history, ECHO_HISTORY, played, &e->last_played);
	append(e->captured, RECENT, captured, &e->last_captured);
	echo_filter_advance(&e->filter);
	analyse(e->filter.history + ECHO_HISTORY, e->long_slope, FRAME, bins);
	echo_search_play(&e->search, bins);
	// From a muted microphone the filter would send its own estimate, and unlearn the echo.
	if (memcmp(captured, silence, sizeof(silence)) == 0) {
		memset(e->left, 0, sizeof(e->left));
		memset(e->overlap, 0, sizeof(e->overlap));
		e->last_sent = 0;
		return;
	}
	subtract(e);
	analyse(e->left + 2 * FRAME, e->short_slope, OVERLAP, bins);
	suppress(e, bins);
	synthesise(e, bins, captured);
	search(e);
}
