// SPDX-License-Identifier: BSD-3-Clause
// See letter_table.h.
#include "controlplane/services/store/local/letter_table.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { FIRST_ROOM = 1024 };
#define UNCHAINED UINT32_MAX // in `older`

static uint32_t chain_of(const struct letter_table *table, const uint8_t *mark)
{
	uint32_t bits;
	memcpy(&bits, mark, sizeof(bits));
	return bits & table->mask;
}

static void link(struct letter_table *table, uint32_t index)
{
	uint32_t *head = &table->heads[chain_of(table, table->entries[index].mark)];
	table->older[index] = *head;
	*head = index + 1;
}

int letter_table_reserve(struct letter_table *table, uint32_t more)
{
	uint32_t room = table->room ? table->room : FIRST_ROOM;
	if (table->room - table->count >= more)
		return 0;
	while (room - table->count < more)
		room *= 2;
	struct store_entry *entries = realloc(table->entries, room * sizeof(*entries));
	if (entries)
		table->entries = entries;
	uint32_t *older = realloc(table->older, room * sizeof(*older));
	if (older)
		table->older = older;
	uint32_t *shares = realloc(table->shares, room * sizeof(*shares));
	if (shares)
		table->shares = shares;
	uint32_t *heads = entries && older && shares ? calloc(room, sizeof(*heads)) : NULL;
	if (!heads)
		return -ENOMEM;
	free(table->heads);
	table->heads = heads;
	table->room = room;
	table->mask = room - 1;
	for (uint32_t i = 0; i < table->count; i++)
		if (older[i] != UNCHAINED)
			link(table, i);
	return 0;
}

void letter_table_add(struct letter_table *table, const struct store_entry *entry)
{
	assert(table->count < table->room);
	table->entries[table->count] = *entry;
	table->shares[table->count] = 0;
	link(table, table->count++);
}

void letter_table_trim(
	struct letter_table *table, const uint8_t mark[static ENTRY_MARK_SIZE], uint32_t kept)
{
	uint32_t passed = 0;
	for (uint32_t *next = &table->heads[chain_of(table, mark)]; *next != 0;) {
		const struct store_entry *entry = &table->entries[*next - 1];
		uint32_t *older = &table->older[*next - 1];
		if (memcmp(entry->mark, mark, ENTRY_MARK_SIZE) == 0 && ++passed > kept &&
			!entry_live(entry)) {
			*next = *older;
			*older = UNCHAINED;
		} else {
			next = older;
		}
	}
}

void letter_table_free(struct letter_table *table)
{
	free(table->entries);
	free(table->older);
	free(table->shares);
	free(table->heads);
	*table = (struct letter_table){0};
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
