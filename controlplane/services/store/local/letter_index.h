// SPDX-License-Identifier: BSD-3-Clause
// Letters of a part that gets no more: a file of entries, sorted by mark and counter, and mapped.
// Memory is the kernel's page cache, so an hour costs none of its own.
//
// The first entry is none of a letter: its mark is zeros, its counter the highest of the part, and
// its digest tells how many letters and KiB are left, 4 bytes each.
#pragma once

#include "controlplane/services/store/local/letter_table.h"

struct letter_index {
	struct store_entry *entries; // NULL: there is none
	uint32_t count;              // the first one included
};

// Writes the file from all letters of the table that are not gone; on disk when it returns. The
// event loop may delete letters of the table meanwhile, and nothing else. 0 or a negative errno.
int letter_index_write(int folder, const struct letter_table *table, uint32_t highest);
// 0; -ENOENT there is none; -EBADMSG it is damaged; another negative errno.
int letter_index_open(struct letter_index *index, int folder);
// The same for a process that only reads, beside the one whose store it is.
int letter_index_look(struct letter_index *index, int folder);
// After a start: whether letters are found with it, as far as it alone can tell. kib: the size of
// the file of letters. Counts anew what is left, which a power cut may have kept from the disk.
// Scrubs the marks that a crash or an earlier release has left in deleted entries.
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

// Where the letters of a mark begin; those that are gone have another mark, or no place.
uint32_t letter_index_find(
	const struct letter_index *index, const uint8_t mark[static ENTRY_MARK_SIZE]);
// Deletes a letter. Each deleted entry has the mark of the last live one before it, or zeros. So
// the order stays, and the index holds only marks of letters that wait.
void letter_index_delete(struct letter_index *index, uint32_t at);
