// SPDX-License-Identifier: BSD-3-Clause
// Detects replayed packets by their sequence numbers, with a sliding window as in RFC 6479.
//
// For each packet, call replay_window_seen, then authenticate the packet, then call
// replay_window_mark. This order keeps a forged packet from moving the window.
#pragma once

#include <stdint.h>

enum { REPLAY_WINDOW_SIZE = 2048 }; // how far a sequence number may lag behind the highest

// A zeroed struct is an empty window.
struct replay_window {
	uint64_t highest; // the highest sequence number seen so far, plus 1; 0 if none
	// A bit for each sequence number, in a ring of 64-bit blocks. A block is cleared when the
	// window advances into it.
	uint64_t blocks[REPLAY_WINDOW_SIZE / 64 + 1];
};

// Returns true if the number is marked or too old. UINT64_MAX cannot be stored, and counts as seen.
bool replay_window_seen(const struct replay_window *window, uint64_t sequence);
// Marks a number as seen. replay_window_seen must have returned false for it.
void replay_window_mark(struct replay_window *window, uint64_t sequence);
