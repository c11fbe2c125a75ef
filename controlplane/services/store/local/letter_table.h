// SPDX-License-Identifier: BSD-3-Clause
// Letters of a part that is still being written, in memory: in the order of their arrival, and
// chained by the marks of their addresses. Marks are keyed hashes, so a few bits of one choose the
// chain. Three numbers and 32 bytes for each letter.
//
// The work for a new letter does not grow with the table. Each letter adds one chain, by splitting
// one older chain (linear hashing). The arrays never move, because the table reserves address space
// for the largest part.
#pragma once

#include <assert.h>
#include <stdbool.h>
#include <stdint.h>

enum {
	ENTRY_MARK_SIZE = 16,
	ENTRY_DIGEST_SIZE = 8,
	ENTRY_PLACE_BITS = 24, // of `place`: where the letter begins, in KiB
	ENTRY_SIZES = 3,       // of letters, in the upper bits
	ENTRY_GONE = 255,      // instead of the size
};

// Also on disk, little endian.
struct store_entry {
	uint8_t mark[ENTRY_MARK_SIZE];     // of the address
	uint8_t digest[ENTRY_DIGEST_SIZE]; // of the letter
	uint32_t counter;                  // of the address, within the epoch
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

// KiB on disk, header included: 1, 4 or 16.
static inline uint32_t entry_kib(const struct store_entry *entry)
{
	return 1u << 2 * entry_size(entry);
}

static inline bool entry_live(const struct store_entry *entry)
{
	return entry_size(entry) < ENTRY_SIZES; // another one is damaged
}

struct letter_table {
	struct store_entry *entries;
	uint32_t *older;  // of the same chain; numbers are those below
	uint32_t *shares; // that hold the letters (quota.h); never on disk
	uint32_t *heads;
	uint32_t count, room;
};

// Room for so many more. 0 or -ENOMEM, and then nothing has changed.
int letter_table_reserve(struct letter_table *table, uint32_t more);
void letter_table_add(struct letter_table *table, const struct store_entry *entry);
// Unchains the deleted letters of a mark, except those among its newest `kept` letters. So a chain
// does not grow with the letters that were fetched.
void letter_table_trim(
	struct letter_table *table, const uint8_t mark[static ENTRY_MARK_SIZE], uint32_t kept);
// Wipes and frees the table. That takes long for a large one, so the event loop must not call it.
void letter_table_free(struct letter_table *table);

// The newest letter of a mark, and the one before it: 1 + its index, or 0. Letters that are gone
// stay in the chain until it is trimmed.
uint32_t letter_table_newest(
	const struct letter_table *table, const uint8_t mark[static ENTRY_MARK_SIZE]);
uint32_t letter_table_older(const struct letter_table *table, uint32_t number);
