// SPDX-License-Identifier: BSD-3-Clause
// Packs the frames of a call into slots, which are frames of a fixed size. A call with cover
// traffic sends only slots, at a fixed rate, so an observer cannot tell when the user speaks
// (docs/protocol/cover.md).
//
// A slot has an 8-byte frame header with the kind SLOT_KIND, then items, then zeros as padding.
// Each item holds one frame:
//
//     1 byte    the size of the next two fields
//     1 byte    the frame's kind
//     n bytes   the frame without its header
//
// The slot's header applies to all of its items. No I/O, no allocation.
#pragma once

#include "endpoint/paths/path_frame.h"

enum {
	SLOT_KIND = 6,
	SLOT_SIZE = 138,
	// The bytes that a slot reserves for voice: one item with 20 ms of voice at 32 kbit/s.
	SLOT_VOICE_ROOM = 2 + FRAME_VOICE_PREFIX + 80,
	SLOT_OTHER_ROOM = SLOT_SIZE - FRAME_HEADER_SIZE - SLOT_VOICE_ROOM,
};

// A queue of frames, oldest first, in the format that they have inside a slot. The buffer has room
// for just two voice frames, which keeps the queueing delay low.
struct slot_items {
	uint8_t bytes[2 * SLOT_VOICE_ROOM];
	size_t size;
};

// The frames that wait to be packed into slots. A call has one such queue for each network path. A
// zeroed struct is an empty queue.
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
