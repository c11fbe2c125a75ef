// SPDX-License-Identifier: BSD-3-Clause
// Acoustic echo cancellation for two-party calls and group calls. A canceller must be used by only
// one thread.
#pragma once

#include "endpoint/voice/voice.h"

// The delay that the canceller adds to the captured sound, in samples.
enum { ECHO_LATENCY = VOICE_RATE / 200 };

struct echo;

// Creates an echo canceller. With reduces_noise, it also damps steady background noise. Returns
// NULL if out of memory.
struct echo *echo_create(bool reduces_noise);
// Wipes and frees the echo canceller. Accepts NULL.
void echo_free(struct echo *echo);
// Removes the echo from a captured frame, in place. played: the last frame sent to the loudspeaker.
// A captured frame of zeros counts as muted, and stays as it is.
void echo_cancel(struct echo *echo, int16_t *captured, const int16_t *played);
