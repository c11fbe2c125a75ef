// SPDX-License-Identifier: BSD-3-Clause
// See seen.h.
#include "endpoint/messages/seen.h"

#include "lib/crypto/blake3.h"

#include <stdlib.h>
#include <string.h>

#define NAME "seen"

static void hash_of(const uint8_t *sender, const uint8_t *id, uint8_t hash[static SEEN_HASH_SIZE])
{
	struct blake3 state;

	blake3_begin_keyed(&state, sender);
	blake3_add(&state, id, MESSAGE_ID_SIZE);
	blake3_finish(&state, hash, SEEN_HASH_SIZE);
}

// Returns the record from malloc, or NULL if it is missing or damaged.
static struct seen *load(const struct br_storage *storage)
{
	char error[RECORD_ERROR_SIZE], *data;
	size_t size;

	if (record_read(storage, NAME, sizeof(struct seen), &data, &size, error) == 0 &&
		size == sizeof(struct seen))
		return (struct seen *)data;
	free(data);
	return NULL;
}

static bool contains(const struct seen *seen, const uint8_t *hash)
{
	for (unsigned i = 0; i < 2 * SEEN_MAX; i++)
		if (memcmp(seen->hashes[i / SEEN_MAX][i % SEEN_MAX], hash, SEEN_HASH_SIZE) == 0)
			return true;
	return false;
}

static void prepend(uint8_t list[SEEN_MAX][SEEN_HASH_SIZE], const uint8_t *hash)
{
	memmove(list + 1, list, (SEEN_MAX - 1) * sizeof(list[0]));
	memcpy(list[0], hash, SEEN_HASH_SIZE);
}

void seen_read(struct seen *out, const struct br_storage *storage)
{
	struct seen *stored = load(storage);

	if (stored != NULL)
		*out = *stored;
	free(stored);
}

bool seen_has(const struct seen *seen, const struct br_storage *storage, const uint8_t *sender,
	const uint8_t id[static MESSAGE_ID_SIZE])
{
	uint8_t hash[SEEN_HASH_SIZE];
	struct seen *stored = storage != NULL ? load(storage) : NULL;

	hash_of(sender, id, hash);
	const bool found = contains(seen, hash) || (stored != NULL && contains(stored, hash));
	free(stored);
	return found;
}

void seen_add(struct seen *seen, const struct br_storage *storage, const uint8_t *sender,
	const uint8_t id[static MESSAGE_ID_SIZE], bool of_contact)
{
	char error[RECORD_ERROR_SIZE];
	uint8_t hash[SEEN_HASH_SIZE];

	hash_of(sender, id, hash);
	prepend(seen->hashes[of_contact], hash);
	const int lock = storage != NULL ? record_lock(storage, NAME, error) : -1;
	if (lock < 0)
		return;
	struct seen *stored = load(storage);
	if (stored != NULL)
		prepend(stored->hashes[of_contact], hash);
	(void)record_write(storage, NAME, stored != NULL ? stored : seen, sizeof(*seen), error);
	free(stored);
	record_unlock(storage, lock);
}
