// SPDX-License-Identifier: BSD-3-Clause
// Removes from the microphone what the loudspeaker has played, by libspeexdsp.
#pragma once

#include "endpoint/voice/voice.h"

struct echo;

// Returns NULL without memory.
struct echo *echo_create(void);
// Takes NULL.
void echo_free(struct echo *echo);
// Cleans a captured frame. played: the frame that went to the loudspeaker last.
void echo_cancel(struct echo *echo, int16_t *captured, const int16_t *played);
