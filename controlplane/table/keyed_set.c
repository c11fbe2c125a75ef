// SPDX-License-Identifier: BSD-3-Clause
// The hash set of keyed_set.h.
#include "controlplane/table/keyed_set.h"

#include <assert.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum { BUCKETS_FIRST = 16 };

static_assert(crypto_shorthash_BYTES == sizeof(uint64_t), "SipHash-2-4");
static_assert(crypto_shorthash_KEYBYTES == 16, "SipHash-2-4");

bool keyed_set_init(struct keyed_set *set, size_t key_size)
{
	*set = (struct keyed_set){.size = BUCKETS_FIRST,
		.low = BUCKETS_FIRST,
		.capacity = BUCKETS_FIRST,
		.key_size = key_size};
	set->buckets = calloc(set->capacity, sizeof(struct keyed_node *));
	randombytes_buf(set->seed, sizeof(set->seed));
	return set->buckets != NULL;
}

void keyed_set_free(struct keyed_set *set, void (*destroy)(struct keyed_node *node))
{
	for (size_t i = 0; set->buckets && i < set->size; i++) {
		struct keyed_node *node = set->buckets[i];
		while (node) {
			struct keyed_node *next = node->next;
			if (destroy)
				destroy(node);
			node = next;
		}
	}
	free(set->buckets);
	*set = (struct keyed_set){0};
}

static uint64_t key_hash(const struct keyed_set *set, const void *key)
{
	uint64_t hash;
	crypto_shorthash((unsigned char *)&hash, key, set->key_size, set->seed);
	return hash;
}

// Buckets from `low` on exist up to `size`; what would be in one behind that is still in the bucket
// that it will be split from.
static struct keyed_node **bucket_of(const struct keyed_set *set, uint64_t hash)
{
	size_t at = hash & (2 * set->low - 1);
	return &set->buckets[at < set->size ? at : at - set->low];
}

struct keyed_node *keyed_set_find(const struct keyed_set *set, const void *key)
{
	uint64_t hash = key_hash(set, key);
	struct keyed_node *node = *bucket_of(set, hash);
	while (node && (node->hash != hash || memcmp(node + 1, key, set->key_size) != 0))
		node = node->next;
	return node;
}

// One bucket more, with its part of the bucket that held both. Without memory the chains only grow
// longer.
static void grow(struct keyed_set *set)
{
	if (set->size == set->capacity) {
		struct keyed_node **more =
			realloc(set->buckets, 2 * set->capacity * sizeof(struct keyed_node *));
		if (!more)
			return;
		set->buckets = more;
		set->capacity *= 2;
	}
	struct keyed_node **old = &set->buckets[set->size - set->low];
	struct keyed_node **new = &set->buckets[set->size];
	*new = NULL;
	while (*old) {
		struct keyed_node *node = *old;
		if (!(node->hash & set->low)) {
			old = &node->next;
			continue;
		}
		*old = node->next;
		node->next = *new;
		*new = node;
	}
	if (++set->size == 2 * set->low)
		set->low = set->size;
}

void keyed_set_insert(struct keyed_set *set, struct keyed_node *node)
{
	if (set->count >= set->size)
		grow(set);
	node->hash = key_hash(set, node + 1);
	struct keyed_node **bucket = bucket_of(set, node->hash);
	node->next = *bucket;
	*bucket = node;
	set->count++;
}

void keyed_set_remove(struct keyed_set *set, struct keyed_node *node)
{
	struct keyed_node **place = bucket_of(set, node->hash);
	while (*place != node)
		place = &(*place)->next;
	*place = node->next;
	set->count--;
}

bool keyed_set_for_each_in_part(struct keyed_set *set, size_t *cursor, size_t buckets,
	void (*callback)(void *context, struct keyed_node *node), void *context)
{
	for (; buckets && *cursor < set->size; buckets--, ++*cursor) {
		struct keyed_node *node = set->buckets[*cursor];
		while (node) {
			struct keyed_node *next = node->next;
			callback(context, node);
			node = next;
		}
	}
	return *cursor >= set->size;
}

void keyed_set_for_each(struct keyed_set *set,
	void (*callback)(void *context, struct keyed_node *node), void *context)
{
	size_t cursor = 0;
	keyed_set_for_each_in_part(set, &cursor, set->size, callback, context);
}
