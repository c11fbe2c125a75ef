// SPDX-License-Identifier: BSD-3-Clause
// Calls a person to the screen: by the terminal's bell, and by a tone on the loudspeakers.
#pragma once

#include "endpoint/voice/beat.h"
#include "endpoint/relaycall/relaycall.h"
#include "endpoint/voice/audio.h"

#include <uv.h>

struct ringer {
	const struct relaycall_options *options;
	uv_timer_t timer;
	struct audio_sink *sink; // NULL: the bell alone
	struct beat beat;
	unsigned frames; // since it has begun to ring
};

// Rings the bell once, if stderr is a terminal and --silent was not given.
void ringer_bell(const struct relaycall_options *options);

void ringer_begin(struct ringer *ringer, uv_loop_t *loop, const struct relaycall_options *options);
// Rings until ringer_stop. With --out, the call uses no loudspeakers, and neither does this.
void ringer_start(struct ringer *ringer);
// Frees the sound device for the call. Again is harmless.
void ringer_stop(struct ringer *ringer);
void ringer_end(struct ringer *ringer);
