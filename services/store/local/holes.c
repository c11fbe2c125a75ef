// SPDX-License-Identifier: BSD-3-Clause
// Gives the room of deleted letters back to the file system, while others of the same part wait for
// their owners.
#include "services/store/local/part.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { BLOCK_KIB = 64 };

// Whether a letter lies in each block. Letters may be deleted meanwhile: their room is given back
// the next time.
static void look_for_letters(const struct letter_index *index, bool *used, size_t blocks)
{
	for (uint32_t i = 1; i < index->count; i++) {
		const uint32_t place = __atomic_load_n(&index->entries[i].place, __ATOMIC_RELAXED);
		const struct store_entry entry = {.place = place};
		if (!entry_live(&entry))
			continue;
		const size_t first = entry_position(&entry) / BLOCK_KIB;
		const size_t last = (entry_position(&entry) + entry_kib(&entry) - 1) / BLOCK_KIB;
		if (last < blocks)
			used[first] = used[last] = true;
	}
}

void part_punch_holes(const struct part *part)
{
	struct stat st;
	const size_t blocks =
		fstat(part->letters, &st) ? 0 : (size_t)st.st_size / (BLOCK_KIB * 1024);
	bool *used = blocks > 0 ? calloc(blocks, sizeof(*used)) : NULL;
	if (!used)
		return;
	look_for_letters(&part->index, used, blocks);
	// The disk keeps the bytes of a block that is given back. So what has overwritten the
	// letters has to be there before.
	if (fdatasync(part->letters) == 0)
		for (size_t end, at = 0; at < blocks; at = end + 1) {
			for (end = at; end < blocks && !used[end]; end++)
				;
			if (end > at)
				fallocate(part->letters, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
					(off_t)at * BLOCK_KIB * 1024,
					(off_t)(end - at) * BLOCK_KIB * 1024);
		}
	free(used);
}
