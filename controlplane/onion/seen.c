// SPDX-License-Identifier: BSD-3-Clause
// See seen.h. The tables are open ones: a hash lies in the first free place from its own on. They
// grow, so that a relay with few boxes needs little memory.
#include "controlplane/onion/seen.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>

enum { ROOM_FIRST = 1024 };

// The place of the hash, or the free one where it belongs. A table always has free ones.
static uint64_t *place_of(const struct onion_seen_table *table, uint64_t hash)
{
	uint32_t at = (uint32_t)hash & (table->room - 1);
	while (table->hashes[at] != 0 && table->hashes[at] != hash)
		at = (at + 1) & (table->room - 1);
	return &table->hashes[at];
}

static void empty(struct onion_seen_table *table)
{
	if (table->hashes)
		sodium_memzero(table->hashes, table->room * sizeof(*table->hashes));
	free(table->hashes);
	*table = (struct onion_seen_table){0};
}

static bool grow(struct onion_seen_table *table)
{
	struct onion_seen_table next = {
		.room = table->room ? 2 * table->room : ROOM_FIRST, .count = table->count};
	next.hashes = calloc(next.room, sizeof(*next.hashes));
	if (!next.hashes)
		return false;
	for (uint32_t i = 0; i < table->room; i++)
		if (table->hashes[i] != 0)
			*place_of(&next, table->hashes[i]) = table->hashes[i];
	empty(table);
	*table = next;
	return true;
}

static bool has(const struct onion_seen_table *table, uint64_t hash)
{
	return table->hashes && *place_of(table, hash) == hash;
}

int onion_seen_take(struct onion_seen *seen, uint64_t hash, uint32_t most, uint64_t now_ms)
{
	struct onion_seen_table *table = &seen->tables[0];
	hash = hash ? hash : 1;
	if (now_ms - seen->since_ms >= 2ull * ONION_SEEN_MS) {
		onion_seen_forget(seen);
		seen->since_ms = now_ms;
	} else if (now_ms - seen->since_ms >= ONION_SEEN_MS) {
		empty(&seen->tables[1]);
		seen->tables[1] = *table;
		*table = (struct onion_seen_table){0};
		seen->since_ms += ONION_SEEN_MS;
	}
	if (has(table, hash) || has(&seen->tables[1], hash))
		return -EALREADY;
	// Three quarters of the places are used at most.
	if (table->count >= most || (table->count >= table->room / 4 * 3 && !grow(table)))
		return -ENOSPC;
	*place_of(table, hash) = hash;
	table->count++;
	return 0;
}

void onion_seen_forget(struct onion_seen *seen)
{
	empty(&seen->tables[0]);
	empty(&seen->tables[1]);
}
