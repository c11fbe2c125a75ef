// SPDX-License-Identifier: BSD-3-Clause
// A growing hash table from 64-bit keys to small fixed-size values: allocations by id, quota counts
// by tag, reservations by token, requests in flight. Keys are random or keyed hashes that nobody
// outside can choose (or our own sequence numbers), so a multiplicative hash with linear probing
// is enough; the load stays at or below one half. Key 0 marks an empty slot. Removed entries are
// wiped. Not thread-safe.
#pragma once

#include <stdint.h>

struct id_table {
	uint8_t *slots;
	uint32_t capacity; // a power of two, or 0
	uint32_t count;
	uint32_t slot_size; // 8 bytes of key and the value
};

// Initialises an empty table. value_size is in bytes, rounded up to a multiple of 8.
void id_table_init(struct id_table *table, uint32_t value_size);
void id_table_free(struct id_table *table);
// Removes everything; keeps the memory.
void id_table_clear(struct id_table *table);

// Reserves space for `count` entries, to avoid rehashing as the table grows. If memory runs out,
// returns false and leaves the table unchanged.
bool id_table_reserve(struct id_table *table, uint32_t count);

// Prefetches a key's slot into the CPU cache, ahead of id_table_find or id_table_insert.
void id_table_prefetch(const struct id_table *table, uint64_t key);
// Returns the key's value, or NULL. The pointer is valid until the next insert or remove.
void *id_table_find(const struct id_table *table, uint64_t key);
// Returns the key's value, and inserts a zeroed value if the key is new. key must not be 0. Returns
// NULL if memory runs out.
void *id_table_insert(struct id_table *table, uint64_t key);
// Removes a key. Returns false if the key was not in the table.
bool id_table_remove(struct id_table *table, uint64_t key);
// Gets the next entry, or returns false at the end. Start with *position 0. The table must not
// change during the iteration.
bool id_table_next(const struct id_table *table, uint32_t *position, uint64_t *key, void **value);
