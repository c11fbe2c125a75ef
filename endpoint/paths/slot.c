// SPDX-License-Identifier: BSD-3-Clause
// See slot.h.
#include "endpoint/paths/slot.h"

#include <string.h>

static size_t first_size(const struct slot_items *items)
{
	return 1 + (size_t)items->bytes[0];
}

static void remove_first(struct slot_items *items)
{
	const size_t size = first_size(items);

	items->size -= size;
	memmove(items->bytes, items->bytes + size, items->size);
	memset(items->bytes + items->size, 0, size);
}

bool slot_add(struct slot_queue *queue, const uint8_t *frame, size_t size)
{
	const bool voice = frame_is_voice(frame[0]);
	struct slot_items *items = voice ? &queue->voice : &queue->others;
	const size_t rest = size - FRAME_HEADER_SIZE;

	if (2 + rest > (voice ? SLOT_VOICE_ROOM : SLOT_OTHER_ROOM))
		return false;
	while (items->size + 2 + rest > sizeof(items->bytes))
		remove_first(items);
	items->bytes[items->size++] = (uint8_t)(1 + rest);
	items->bytes[items->size++] = frame[0];
	memcpy(items->bytes + items->size, frame + FRAME_HEADER_SIZE, rest);
	items->size += rest;
	return true;
}

static size_t move_items(struct slot_items *items, uint8_t *out, size_t room)
{
	size_t size = 0;

	while (items->size > 0 && size + first_size(items) <= room) {
		memcpy(out + size, items->bytes, first_size(items));
		size += first_size(items);
		remove_first(items);
	}
	return size;
}

void slot_build(struct slot_queue *queue, struct frame_header header, uint8_t out[static SLOT_SIZE])
{
	size_t size = FRAME_HEADER_SIZE;

	header.kind = (enum frame_kind)SLOT_KIND;
	frame_header_encode(&header, out);
	size += move_items(&queue->voice, out + size, SLOT_VOICE_ROOM);
	size += move_items(&queue->others, out + size, SLOT_SIZE - size);
	memset(out + size, 0, SLOT_SIZE - size);
}

size_t slot_next(
	const uint8_t slot[static SLOT_SIZE], size_t *offset, uint8_t frame[static SLOT_SIZE])
{
	const size_t at = FRAME_HEADER_SIZE + *offset;

	if (at + 1 >= SLOT_SIZE || slot[at] == 0 || at + 1 + slot[at] > SLOT_SIZE)
		return 0;
	const size_t rest = (size_t)slot[at] - 1;
	memcpy(frame, slot, FRAME_HEADER_SIZE);
	frame[0] = slot[at + 1];
	memcpy(frame + FRAME_HEADER_SIZE, slot + at + 2, rest);
	*offset += 2 + rest;
	return FRAME_HEADER_SIZE + rest;
}
