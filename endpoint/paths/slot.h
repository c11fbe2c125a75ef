// SPDX-License-Identifier: BSD-3-Clause
// A call with cover traffic hides when the user speaks, by sending only slots, at a fixed rate. A
// slot is a frame of a fixed size that carries other frames as its items (docs/protocol/cover.md).
// The format, with sizes in bytes:
//
//     header 8 (kind 6)    items: size 1, kind 1, the rest of that frame behind its header    zeros
//
// An item's size counts its kind and the rest of its frame. An item has no header of its own,
// because the slot's header applies to all items. No I/O, no allocation.
#pragma once

#include "endpoint/paths/path_frame.h"

enum {
	SLOT_KIND = 6,
	SLOT_SIZE = 138,
	SLOT_VOICE_ROOM = 2 + FRAME_VOICE_PREFIX + 80, // bytes for 20 ms of voice at 32 kbit/s
	SLOT_OTHER_ROOM = SLOT_SIZE - FRAME_HEADER_SIZE - SLOT_VOICE_ROOM,
};

// Queued frames, oldest first, encoded as the items of a slot. Only two voice frames fit, so a
// backlog adds little delay.
struct slot_items {
	uint8_t bytes[2 * SLOT_VOICE_ROOM];
	size_t size;
};

// The frames that wait for the slots of one path. A zeroed struct is an empty queue.
struct slot_queue {
	struct slot_items voice, others;
};

// Queues a whole frame, and drops the oldest ones if there is no space. Returns false if the frame
// is too long for a slot.
bool slot_add(struct slot_queue *queue, const uint8_t *frame, size_t size);
// Writes the next slot, and removes its frames from the queue.
void slot_build(
	struct slot_queue *queue, struct frame_header header, uint8_t out[static SLOT_SIZE]);
// Extracts the next frame of a received slot into `frame`, and returns the frame's size. Set
// *offset to 0 before the first call. Returns 0 at the end of the slot, or if an item is truncated.
size_t slot_next(
	const uint8_t slot[static SLOT_SIZE], size_t *offset, uint8_t frame[static SLOT_SIZE]);
