// SPDX-License-Identifier: BSD-3-Clause
// The in-memory index of a part of the letter store that is still being written. Entries are in
// order of arrival, and chained by mark. A mark is a keyed hash of the address, so a few of its
// bits select the chain. Each letter takes 32 bytes and three integers.
//
// The work for a new letter does not grow with the table. Each letter adds one chain, by splitting
// one older chain (linear hashing). The arrays never move, because the table reserves address space
// for the largest part.
#pragma once

#include <assert.h>
#include <stdint.h>

enum {
	ENTRY_MARK_SIZE = 16,
	ENTRY_DIGEST_SIZE = 8,
	ENTRY_PLACE_BITS = 24, // of `place`: where the letter begins, in KiB
	ENTRY_SIZES = 3,       // size classes of letters; the upper bits of `place` hold the class
	ENTRY_GONE = 255,      // the size class of a deleted letter
};

// The index entry of one letter. It is also the disk format, little endian.
struct store_entry {
	uint8_t mark[ENTRY_MARK_SIZE];     // keyed hash of the address
	uint8_t digest[ENTRY_DIGEST_SIZE]; // of the letter
	uint32_t counter;                  // the letter's number at its address, in this epoch
	uint32_t place;                    // size << ENTRY_PLACE_BITS | position
};
static_assert(sizeof(struct store_entry) == 32, "on disk");

static inline unsigned entry_size(const struct store_entry *entry)
{
	return entry->place >> ENTRY_PLACE_BITS;
}

static inline uint32_t entry_position(const struct store_entry *entry)
{
	return entry->place & ((1u << ENTRY_PLACE_BITS) - 1);
}

// Returns the letter's KiB on disk, including its header: 1, 4 or 16.
static inline uint32_t entry_kib(const struct store_entry *entry)
{
	return 1u << 2 * entry_size(entry);
}

static inline bool entry_live(const struct store_entry *entry)
{
	return entry_size(entry) < ENTRY_SIZES; // any other class is deleted or damaged
}

struct letter_table {
	struct store_entry *entries;
	uint32_t *older;  // for each entry: 1 + index of the next older one in its chain, or 0
	uint32_t *shares; // for each entry: its quota share (quota.h); never on disk
	uint32_t *heads;
	uint32_t count, room;
};

// Reserves space for `more` further letters. Returns 0, or -ENOMEM with the table unchanged.
int letter_table_reserve(struct letter_table *table, uint32_t more);
void letter_table_add(struct letter_table *table, const struct store_entry *entry);
// Unchains the deleted letters of a mark, except those among its newest `kept` letters. So a chain
// does not grow with the letters that were fetched.
void letter_table_trim(
	struct letter_table *table, const uint8_t mark[static ENTRY_MARK_SIZE], uint32_t kept);
// Wipes and frees the table. That takes long for a large one, so the event loop must not call it.
void letter_table_free(struct letter_table *table);

// Return a mark's newest letter, and the letter before `number`, as 1 + index; 0: none. Deleted
// letters stay in the chain until it is trimmed.
uint32_t letter_table_newest(
	const struct letter_table *table, const uint8_t mark[static ENTRY_MARK_SIZE]);
uint32_t letter_table_older(const struct letter_table *table, uint32_t number);
