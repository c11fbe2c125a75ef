// SPDX-License-Identifier: BSD-3-Clause
// See seal.h.
#include "services/store/seal.h"

#include "lib/crypto/blake3.h"

#include <sodium.h>

#include <errno.h>
#include <string.h>

enum { NONCE_SIZE = 24, HEAD_SIZE = offsetof(struct plain_record, data) };

struct place_of {
	uint8_t mark[SEAL_MARK_SIZE], number;
};

static struct place_of place_of(const uint8_t mark[static SEAL_MARK_SIZE], unsigned number)
{
	struct place_of place = {.number = (uint8_t)number};
	memcpy(place.mark, mark, SEAL_MARK_SIZE);
	return place;
}

void seal_bytes(const struct chain_keys *keys, const uint8_t mark[static SEAL_MARK_SIZE],
	unsigned number, const uint8_t *bytes, size_t size, uint8_t *out)
{
	const struct place_of place = place_of(mark, number);
	randombytes_buf(out, NONCE_SIZE);
	crypto_aead_xchacha20poly1305_ietf_encrypt(out + NONCE_SIZE, NULL, bytes, size,
		(const uint8_t *)&place, sizeof(place), NULL, out, keys->seal);
}

bool seal_open(const struct chain_keys *keys, const uint8_t mark[static SEAL_MARK_SIZE],
	unsigned number, const uint8_t *sealed, size_t size, uint8_t *out)
{
	const struct place_of place = place_of(mark, number);
	return crypto_aead_xchacha20poly1305_ietf_decrypt(out, NULL, NULL, sealed + NONCE_SIZE,
		       size + SEAL_SIZE - NONCE_SIZE, (const uint8_t *)&place, sizeof(place),
		       sealed, keys->seal) == 0;
}

// ---- records ----

void seal_record_mark(const struct chain_keys *keys, const struct store_key *key,
	uint8_t out[static SEAL_MARK_SIZE])
{
	uint8_t input[1 + sizeof(key->id)] = {key->kind};
	memcpy(input + 1, key->id, sizeof(key->id));
	crypto_shorthash_siphashx24(out, input, sizeof(input), keys->mark);
}

int seal_record_open(const struct chain_keys *keys, const uint8_t mark[static SEAL_MARK_SIZE],
	const uint8_t *sealed, size_t size, uint32_t now_s, struct plain_record *out)
{
	if (size < SEAL_SIZE + HEAD_SIZE || size > SEALED_RECORD_MAX ||
		!seal_open(keys, mark, 0, sealed, size - SEAL_SIZE, (void *)out))
		return -EBADMSG;
	return out->expiry != 0 && out->expiry < now_s ? -ENOENT
						       : (int)(size - SEAL_SIZE - HEAD_SIZE);
}

size_t seal_record(const struct chain_keys *keys, const uint8_t mark[static SEAL_MARK_SIZE],
	const struct store_change *change, uint32_t version, uint8_t out[static SEALED_RECORD_MAX])
{
	struct plain_record record = {
		.version = version % (STORE_ANY_VERSION - 1) + 1, .expiry = change->expiry};
	memcpy(record.data, change->data, change->size);
	seal_bytes(keys, mark, 0, (const void *)&record, HEAD_SIZE + change->size, out);
	sodium_memzero(&record, sizeof(record));
	return HEAD_SIZE + change->size + SEAL_SIZE;
}

// ---- chunks ----

void seal_chunk_mark(const uint8_t key[static 16],
	const uint8_t secret[static SERVICES_SECRET_SIZE], uint8_t out[static CHUNK_MARK_SIZE])
{
	crypto_shorthash_siphashx24(out, secret, SERVICES_SECRET_SIZE, key);
}

void seal_chunk_header(
	const uint8_t key[static 16], const struct services_chunk *chunk, struct chunk_header *out)
{
	*out = (struct chunk_header){.form = CHUNK_FORM,
		.size = services_chunk_size(chunk->size),
		.readers = chunk->readers};
	randombytes_buf(out->salt, sizeof(out->salt));
	seal_chunk_mark(key, chunk->writer, out->writer);
	for (size_t i = 0; i < chunk->readers; i++)
		seal_chunk_mark(key, chunk->secrets + i * SERVICES_SECRET_SIZE, out->reader[i]);
}

bool seal_chunk_is_sound(const struct chunk_header *header)
{
	return memcmp(header->form, CHUNK_FORM, sizeof(header->form)) == 0 && header->size > 0 &&
	       header->size <= SERVICES_CHUNK_MAX && header->size % SERVICES_BLOCK_SIZE == 0 &&
	       header->readers > 0 && header->readers <= SERVICES_READERS_MAX;
}

int seal_chunk_reader(const struct chunk_header *header, const uint8_t mark[static CHUNK_MARK_SIZE])
{
	for (unsigned i = 0; i < header->readers; i++)
		if (sodium_memcmp(header->reader[i], mark, CHUNK_MARK_SIZE) == 0)
			return (int)i;
	return -1;
}

void seal_chunk_key(
	const struct chunk_header *header, const uint8_t secret[static 32], uint8_t out[static 32])
{
	static const char context[] = "Blindrelay 2026-12 store chunk";
	struct blake3 state;
	blake3_begin_derive(&state, context, sizeof(context) - 1);
	blake3_add(&state, secret, 32);
	blake3_add(&state, header->salt, sizeof(header->salt));
	blake3_finish(&state, out, 32);
	blake3_wipe(&state);
}

void seal_block(
	const uint8_t key[static 32], uint32_t number, uint8_t block[static CHUNK_SEALED_SIZE])
{
	uint8_t nonce[crypto_aead_chacha20poly1305_IETF_NPUBBYTES] = {0};
	memcpy(nonce, &number, sizeof(number));
	crypto_aead_chacha20poly1305_ietf_encrypt_detached(block, block + SERVICES_BLOCK_SIZE, NULL,
		block, SERVICES_BLOCK_SIZE, NULL, 0, NULL, nonce, key);
}

bool seal_block_open(
	const uint8_t key[static 32], uint32_t number, uint8_t block[static CHUNK_SEALED_SIZE])
{
	uint8_t nonce[crypto_aead_chacha20poly1305_IETF_NPUBBYTES] = {0};
	memcpy(nonce, &number, sizeof(number));
	return crypto_aead_chacha20poly1305_ietf_decrypt_detached(block, NULL, block,
		       SERVICES_BLOCK_SIZE, block + SERVICES_BLOCK_SIZE, NULL, 0, nonce, key) == 0;
}
