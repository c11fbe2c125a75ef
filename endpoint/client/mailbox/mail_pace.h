// SPDX-License-Identifier: BSD-3-Clause
// Sizes the requests of a file, so that each fills the link only for a moment. A text then waits
// behind one piece at most, however large the link's buffer is. A fetch of letters takes many round
// trips, so a slow file also pauses for it. No I/O.
#pragma once

#include <stdint.h>

struct mail_pace {
	uint32_t piece;          // bytes
	uint64_t since_ms;       // when the connection or the last request began
	uint64_t quick_ms;       // a piece that takes less is doubled
	uint64_t pause_until_ms; // the next piece waits for letters until then at most
};

// Starts with the smallest piece. Call it when the connection is ready.
void mail_pace_begin(struct mail_pace *pace, uint64_t now_ms);
// Adapts the piece to the time that the last one has taken.
void mail_pace_adapt(struct mail_pace *pace, uint64_t now_ms);
