// SPDX-License-Identifier: BSD-3-Clause
// See echo.h. An adaptive filter subtracts the echo, and the preprocessor damps what is left.
#include "endpoint/group/echo.h"

#include <speex/speex_echo.h>
#include <speex/speex_preprocess.h>

#include <stdlib.h>
#include <string.h>

enum { TAIL_MS = 300 }; // the buffers of both devices, and the reverberation

struct echo {
	SpeexEchoState *filter;
	SpeexPreprocessState *residue;
};

struct echo *echo_create(void)
{
	struct echo *echo = malloc(sizeof(*echo));
	int rate = VOICE_RATE;

	if (echo == NULL)
		return NULL;
	echo->filter = speex_echo_state_init(VOICE_FRAME_SAMPLES, VOICE_RATE / 1000 * TAIL_MS);
	echo->residue = speex_preprocess_state_init(VOICE_FRAME_SAMPLES, VOICE_RATE);
	speex_echo_ctl(echo->filter, SPEEX_ECHO_SET_SAMPLING_RATE, &rate);
	speex_preprocess_ctl(echo->residue, SPEEX_PREPROCESS_SET_ECHO_STATE, echo->filter);
	return echo;
}

void echo_free(struct echo *echo)
{
	if (echo == NULL)
		return;
	speex_preprocess_state_destroy(echo->residue);
	speex_echo_state_destroy(echo->filter);
	free(echo);
}

void echo_cancel(struct echo *echo, int16_t *captured, const int16_t *played)
{
	static const int16_t silence[VOICE_FRAME_SAMPLES];
	int16_t clean[VOICE_FRAME_SAMPLES];

	// From a muted microphone the filter would send its own estimate, and unlearn the echo.
	if (memcmp(captured, silence, sizeof(silence)) == 0)
		return;
	speex_echo_cancellation(echo->filter, captured, played, clean);
	speex_preprocess_run(echo->residue, clean);
	memcpy(captured, clean, sizeof(clean));
}
