// SPDX-License-Identifier: BSD-3-Clause
// An intrusive hash set with chained buckets, for tables of unknown size, such as copies of the
// kernel's state. Each entry begins with struct keyed_node, and the bytes of its key follow
// directly. The key must contain no padding. The hash is SipHash under a random key, because remote
// hosts choose some keys, such as neighbour addresses. The caller owns the entries. Not
// thread-safe.
//
// The set grows by one bucket at a time (linear hashing), so that no insert takes long. With a
// million entries, doubling a table at once would stop its thread for a tenth of a second.
#pragma once

#include <stddef.h>
#include <stdint.h>

struct keyed_node {
	struct keyed_node *next;
	uint64_t hash;
};

struct keyed_set {
	struct keyed_node **buckets;
	size_t size;     // buckets in use
	size_t low;      // the greatest power of two that is not above the member `size`
	size_t capacity; // buckets allocated
	size_t count;
	size_t key_size;
	uint8_t seed[16];
};

// Initialises an empty set. Returns false if memory runs out.
bool keyed_set_init(struct keyed_set *set, size_t key_size);
// Calls destroy (which may be NULL) for every entry, and then frees the table.
void keyed_set_free(struct keyed_set *set, void (*destroy)(struct keyed_node *node));

struct keyed_node *keyed_set_find(const struct keyed_set *set, const void *key);
// Inserts a node. Its key must be filled in, and must not be in the set yet.
void keyed_set_insert(struct keyed_set *set, struct keyed_node *node);
void keyed_set_remove(struct keyed_set *set, struct keyed_node *node);

// Calls `callback` once for each entry. It may remove and free that entry, but must not insert.
void keyed_set_for_each(struct keyed_set *set,
	void (*callback)(void *context, struct keyed_node *node), void *context);
// Covers a part of the set, so that a long walk can be spread over several calls. Calls `callback`
// for the entries in the next `buckets` buckets, which hold one entry each on average. *cursor
// starts at 0, and keeps the position. Returns true at the end of the set. The set may change
// between calls. An entry that stays in the set is passed at least once.
bool keyed_set_for_each_in_part(struct keyed_set *set, size_t *cursor, size_t buckets,
	void (*callback)(void *context, struct keyed_node *node), void *context);
