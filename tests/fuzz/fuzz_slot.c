// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as a slot. Held: its frames lie inside it, and each one that a queue takes comes out of
// the next slot unchanged. A queue that overflows still yields whole frames.
//
// topic: paths
#include "endpoint/paths/slot.h"
#include "tests/fuzz/demand.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	uint8_t slot[SLOT_SIZE] = {0}, frame[SLOT_SIZE], built[SLOT_SIZE], again[SLOT_SIZE];
	struct slot_queue queue = {0}, full = {0};
	size_t offset = 0;

	for (size_t i = 0; i < size && FRAME_HEADER_SIZE + i < SLOT_SIZE; i++)
		slot[FRAME_HEADER_SIZE + i] = data[i];
	while ((size = slot_next(slot, &offset, frame)) > 0) {
		size_t at = 0;
		DEMAND(FRAME_HEADER_SIZE + offset <= SLOT_SIZE);
		if (!slot_add(&queue, frame, size))
			continue;
		slot_build(&queue, (struct frame_header){0}, built);
		DEMAND(slot_next(built, &at, again) == size && memcmp(again, frame, size) == 0);
		DEMAND(slot_next(built, &at, again) == 0);
		for (unsigned i = 0; i < 5; i++)
			DEMAND(slot_add(&full, frame, size));
	}
	for (unsigned i = 0; i < 8; i++)
		slot_build(&full, (struct frame_header){0}, built);
	DEMAND(full.voice.size + full.others.size == 0);
	return 0;
}
