// SPDX-License-Identifier: BSD-3-Clause
// The index of a finished part of the letter store: a memory-mapped file of entries, sorted by mark
// (address hash) and counter. It needs no memory besides the kernel's page cache.
//
// The first entry is a header. Its mark is zeros, and its counter is the part's highest. Its digest
// holds the remaining letters and KiB, 4 bytes each.
#pragma once

#include "services/store/local/letter_table.h"

struct letter_index {
	struct store_entry *entries; // NULL: no index is open
	uint32_t count;              // entries, including the header
};

// Writes and syncs the index of the table's live letters. Meanwhile the event loop may change the
// table only by deleting letters. Returns 0 or a negative errno.
int letter_index_write(int folder, const struct letter_table *table, uint32_t highest);
// Maps the index. Returns 0, -ENOENT if it is missing, -EBADMSG if it is damaged, or another
// -errno.
[[nodiscard]] int letter_index_open(struct letter_index *index, int folder);
// Works as letter_index_open, but read-only, for a process that does not own the store.
int letter_index_look(struct letter_index *index, int folder);
// Returns true if the index is consistent in itself. Call it at startup. kib: the size of the file
// of letters. Recounts the remaining letters, because a power cut may have lost the totals. Scrubs
// the marks that a crash or an earlier release has left in deleted entries.
bool letter_index_is_sound(struct letter_index *index, uint32_t kib);
void letter_index_close(struct letter_index *index);

static inline uint32_t letter_index_highest(const struct letter_index *index)
{
	return index->entries[0].counter;
}

struct letters_left {
	uint32_t letters, kib;
};
struct letters_left letter_index_left(const struct letter_index *index);

// Returns the position of the first entry whose mark is not below `mark`. Deleted entries have
// another mark or ENTRY_GONE.
uint32_t letter_index_find(
	const struct letter_index *index, const uint8_t mark[static ENTRY_MARK_SIZE]);
// Deletes a letter. Each deleted entry has the mark of the last live one before it, or zeros. So
// the order stays, and the index holds only marks of letters that wait.
void letter_index_delete(struct letter_index *index, uint32_t at);
