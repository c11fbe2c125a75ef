// SPDX-License-Identifier: BSD-3-Clause
// See letter_table.h.
#include "services/store/local/letter_table.h"

#include <errno.h>
#include <string.h>
#include <sys/mman.h>

enum {
	ROOM_MAX = 1 << ENTRY_PLACE_BITS, // each letter takes a KiB at least
	ROOM_STEP = 1 << 14,              // whole pages in each array, also of 64 KiB
};
#define SPACE (ROOM_MAX * (sizeof(struct store_entry) + 3 * sizeof(uint32_t)))

// ---- memory ----

// Calls `act` for ROOM_STEP elements of each array. Returns false if a call fails.
static bool for_step(const struct letter_table *table, uint32_t first, int (*act)(void *, size_t))
{
	return act(table->entries + first, ROOM_STEP * sizeof(*table->entries)) == 0 &&
	       act(table->older + first, ROOM_STEP * sizeof(*table->older)) == 0 &&
	       act(table->shares + first, ROOM_STEP * sizeof(*table->shares)) == 0 &&
	       act(table->heads + first, ROOM_STEP * sizeof(*table->heads)) == 0;
}

static int commit(void *pages, size_t size)
{
	return mprotect(pages, size, PROT_READ | PROT_WRITE);
}

// Frees the pages here, because one large munmap would hold up the mmap calls of other threads.
static int release(void *pages, size_t size)
{
	explicit_bzero(pages, size);
	(void)madvise(pages, size, MADV_DONTNEED);
	return 0;
}

int letter_table_reserve(struct letter_table *table, uint32_t more)
{
	if (more > ROOM_MAX - table->count)
		return -ENOMEM;
	if (!table->entries) {
		void *space = mmap(NULL, SPACE, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
		if (space == MAP_FAILED)
			return -ENOMEM;
		table->entries = space;
		table->older = (uint32_t *)(table->entries + ROOM_MAX);
		table->shares = table->older + ROOM_MAX;
		table->heads = table->shares + ROOM_MAX;
	}
	for (; table->room - table->count < more; table->room += ROOM_STEP)
		if (!for_step(table, table->room, commit))
			return -ENOMEM;
	return 0;
}

void letter_table_free(struct letter_table *table)
{
	for (uint32_t first = 0; first < table->room; first += ROOM_STEP)
		for_step(table, first, release);
	if (table->entries)
		munmap(table->entries, SPACE);
	*table = (struct letter_table){0};
}

// ---- chains: as many as letters ----

static uint32_t top_bit(uint32_t number)
{
	return UINT32_C(1) << (31 - __builtin_clz(number));
}

static uint32_t chain_of(const struct letter_table *table, const uint8_t *mark)
{
	const uint32_t top = top_bit(table->count);
	uint32_t bits;
	memcpy(&bits, mark, sizeof(bits));
	bits &= 2 * top - 1;
	return bits < table->count ? bits : bits - top;
}

// Moves the letters of a new chain out of the chain that has held them. Keeps their order.
static void split(struct letter_table *table, uint32_t chain)
{
	uint32_t *end = &table->heads[chain];
	for (uint32_t *next = &table->heads[chain - top_bit(chain)]; *next != 0;) {
		uint32_t *older = &table->older[*next - 1];
		if (chain_of(table, table->entries[*next - 1].mark) == chain) {
			*end = *next;
			*next = *older;
			end = older;
		} else {
			next = older;
		}
	}
	*end = 0;
}

void letter_table_add(struct letter_table *table, const struct store_entry *entry)
{
	assert(table->count < table->room);
	const uint32_t index = table->count++;
	if (index > 0)
		split(table, index);
	uint32_t *head = &table->heads[chain_of(table, entry->mark)];
	table->entries[index] = *entry;
	table->older[index] = *head;
	*head = index + 1;
}

void letter_table_trim(
	struct letter_table *table, const uint8_t mark[static ENTRY_MARK_SIZE], uint32_t kept)
{
	uint32_t passed = 0;
	for (uint32_t *next = &table->heads[chain_of(table, mark)]; *next != 0;) {
		const struct store_entry *entry = &table->entries[*next - 1];
		uint32_t *older = &table->older[*next - 1];
		if (memcmp(entry->mark, mark, ENTRY_MARK_SIZE) == 0 && ++passed > kept &&
			!entry_live(entry))
			*next = *older;
		else
			next = older;
	}
}

static uint32_t of_mark(const struct letter_table *table, uint32_t number, const uint8_t *mark)
{
	while (number && memcmp(table->entries[number - 1].mark, mark, ENTRY_MARK_SIZE) != 0)
		number = table->older[number - 1];
	return number;
}

uint32_t letter_table_newest(
	const struct letter_table *table, const uint8_t mark[static ENTRY_MARK_SIZE])
{
	return table->count ? of_mark(table, table->heads[chain_of(table, mark)], mark) : 0;
}

uint32_t letter_table_older(const struct letter_table *table, uint32_t number)
{
	return of_mark(table, table->older[number - 1], table->entries[number - 1].mark);
}
