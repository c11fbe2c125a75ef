// SPDX-License-Identifier: BSD-3-Clause
// A slot is a frame of one size that carries other frames (docs/protocol/cover.md):
//
//     header 8 (kind 6)    items: size 1, kind 1, the rest of that frame behind its header    zeros
//
// The size counts the kind and the rest. Each item shares the slot's header. No I/O, no allocation.
#pragma once

#include "endpoint/paths/path_frame.h"

enum {
	SLOT_KIND = 6,
	SLOT_SIZE = 138,
	SLOT_VOICE_ROOM = 2 + FRAME_VOICE_PREFIX + 80, // an item with 20 ms at 32 kbit/s
	SLOT_OTHER_ROOM = SLOT_SIZE - FRAME_HEADER_SIZE - SLOT_VOICE_ROOM,
};

// Items in order. Two voice frames fit, so a backlog adds little delay.
struct slot_items {
	uint8_t bytes[2 * SLOT_VOICE_ROOM];
	size_t size;
};

// The frames that wait for the slots of one path. Zeros are an empty one.
struct slot_queue {
	struct slot_items voice, others;
};

// Queues a whole frame, and drops the oldest ones if there is no space. Returns false if the frame
// is too long for a slot.
bool slot_add(struct slot_queue *queue, const uint8_t *frame, size_t size);
// Writes the next slot, and removes its frames from the queue.
void slot_build(
	struct slot_queue *queue, struct frame_header header, uint8_t out[static SLOT_SIZE]);
// Writes a slot's next frame, and returns its size. *offset begins at 0. Returns 0 at the end, and
// at an item that is cut off.
size_t slot_next(
	const uint8_t slot[static SLOT_SIZE], size_t *offset, uint8_t frame[static SLOT_SIZE]);
