// SPDX-License-Identifier: BSD-3-Clause
// Finds a contact by name, identity key or delivery key in constant time.
//
// Each key has a hash table with linear probing. A slot is 0, or holds an entry's position plus 1
// below some bits of the hash. Those bits spare most cache misses on other entries. A lookup
// compares with the entry itself, so the slot of a replaced key can stay until the next rebuild.
// Strangers choose the keys of a bot's contacts, so the hash is SipHash with a random seed.
#include "endpoint/account/private.h"

#include <sodium.h>

#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum table { BY_NAME, BY_IDENTITY, BY_DELIVERY, TABLES };
enum { POSITION = (1 << 20) - 1 }; // its bits in a slot
static_assert((int)CONTACTS_MAX < POSITION, "fits");

static const void *key_of(const struct contacts_entry *entry, enum table table)
{
	if (table == BY_NAME)
		return entry->name;
	return table == BY_IDENTITY ? entry->identity_key : entry->peer.delivery_key;
}

static uint32_t hash(const struct contacts_index *index, enum table table, const uint8_t *key)
{
	uint8_t folded[CONTACTS_NAME_MAX];
	size_t size = ENDPOINT_KEY_SIZE;
	uint64_t value;

	if (table == BY_NAME) {
		for (size = 0; size < sizeof(folded) && key[size] != 0; size++)
			folded[size] =
				key[size] >= 'A' && key[size] <= 'Z' ? key[size] | 0x20 : key[size];
		key = folded;
	}
	crypto_shorthash((uint8_t *)&value, key, size, index->seed);
	return (uint32_t)value;
}

// Returns the slot of a key, or the free one where it belongs. Sets *tag to its bits of the hash.
static uint32_t *probe(
	const struct contacts *contacts, enum table table, const void *key, uint32_t *tag)
{
	const struct contacts_index *index = &contacts->index;
	const uint32_t start = hash(index, table, key);

	*tag = start & ~(uint32_t)POSITION;
	for (size_t at = start;; at++) {
		uint32_t *slot = &index->slots[table * index->size + (at & (index->size - 1))];
		if (*slot == 0)
			return slot;
		if ((*slot ^ *tag) > POSITION)
			continue;
		const void *there = key_of(&contacts->entries[(*slot & POSITION) - 1], table);
		if ((table == BY_NAME ? strcasecmp(there, key)
				      : memcmp(there, key, ENDPOINT_KEY_SIZE)) == 0)
			return slot;
	}
}

static const struct contacts_entry *find(
	const struct contacts *contacts, enum table table, const void *key)
{
	uint32_t tag;
	const uint32_t slot =
		contacts->count > 0 ? *probe(contacts, table, key, &tag) & POSITION : 0;
	return slot != 0 ? &contacts->entries[slot - 1] : NULL;
}

const struct contacts_entry *contacts_find_name(const struct contacts *contacts, const char *name)
{
	return find(contacts, BY_NAME, name);
}

const struct contacts_entry *contacts_find_identity(
	const struct contacts *contacts, const uint8_t identity_key[ENDPOINT_KEY_SIZE])
{
	return find(contacts, BY_IDENTITY, identity_key);
}

const struct contacts_entry *contacts_find_delivery(
	const struct contacts *contacts, const uint8_t delivery_key[ENDPOINT_KEY_SIZE])
{
	return find(contacts, BY_DELIVERY, delivery_key);
}

static void insert(struct contacts *contacts, size_t at)
{
	for (enum table table = 0; table < TABLES; table++) {
		uint32_t tag,
			*slot = probe(contacts, table, key_of(&contacts->entries[at], table), &tag);
		contacts->index.repeats += *slot != 0;
		*slot = tag | ((uint32_t)at + 1);
	}
	contacts->index.used++;
}

void contacts_index_rebuild(struct contacts *contacts)
{
	memset(contacts->index.slots, 0, TABLES * contacts->index.size * sizeof(uint32_t));
	contacts->index.used = 0;
	for (size_t i = 0; i < contacts->count; i++)
		insert(contacts, i);
}

void contacts_index_add(struct contacts *contacts, size_t at)
{
	if (contacts->index.used < contacts->index.size / 4 * 3)
		insert(contacts, at);
	else
		contacts_index_rebuild(contacts);
}

// Keeps two slots of each table for each entry that fits.
bool contacts_reserve(struct contacts *contacts, size_t count)
{
	struct contacts_index *index = &contacts->index;
	size_t size = 8;

	if (2 * count <= index->size)
		return true;
	while (size < 2 * count)
		size *= 2;
	void *entries = realloc(contacts->entries, size / 2 * sizeof(*contacts->entries));
	if (entries == NULL)
		return false;
	contacts->entries = entries;
	uint32_t *slots = realloc(index->slots, TABLES * size * sizeof(*slots));
	if (slots == NULL)
		return false;
	*index = (struct contacts_index){.slots = slots, .size = size};
	randombytes_buf(index->seed, sizeof(index->seed));
	contacts_index_rebuild(contacts);
	return true;
}
