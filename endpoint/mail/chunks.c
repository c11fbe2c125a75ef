// SPDX-License-Identifier: BSD-3-Clause
// See chunks.h.
#include "endpoint/mail/chunks.h"

#include "lib/crypto/aes256gcm.h"
#include "lib/crypto/derive.h"

#include <errno.h>
#include <string.h>

enum { NONCE_SIZE = 12 };

// ---- how a file is cut ----

static uint64_t capacity(uint8_t size)
{
	return (uint64_t)services_chunk_size(size) / SERVICES_BLOCK_SIZE * CHUNK_PART;
}

uint32_t chunk_count(uint64_t size)
{
	uint32_t count = 0;

	for (uint8_t i = SERVICES_CHUNK_SIZES; i-- > 0; size %= capacity(i))
		count += (uint32_t)(size / capacity(i));
	return size > 0 ? count + 1 : count;
}

struct chunk chunk_at(uint64_t size, uint32_t number)
{
	uint64_t offset = 0;

	for (uint8_t i = SERVICES_CHUNK_SIZES; i-- > 0;) {
		const uint64_t full = (size - offset) / capacity(i);
		if (number < full)
			return (struct chunk){.size = i,
				.offset = offset + number * capacity(i),
				.length = (uint32_t)capacity(i)};
		number -= (uint32_t)full;
		offset += full * capacity(i);
	}
	return (struct chunk){.offset = offset, .length = (uint32_t)(size - offset)};
}

uint32_t chunk_of(uint64_t size, uint64_t offset)
{
	uint64_t begin = 0;
	uint32_t number = 0;

	for (uint8_t i = SERVICES_CHUNK_SIZES; i-- > 0;) {
		const uint64_t full = (size - begin) / capacity(i);
		if (offset < begin + full * capacity(i))
			return number + (uint32_t)((offset - begin) / capacity(i));
		number += (uint32_t)full;
		begin += full * capacity(i);
	}
	return number;
}

// ---- keys, ids and secrets ----

static void derive(const char *purpose, const uint8_t secret[static CHUNK_KEY_SIZE],
	uint32_t number, uint8_t *out, size_t size)
{
	const uint8_t bytes[] = {(uint8_t)(number >> 24), (uint8_t)(number >> 16),
		(uint8_t)(number >> 8), (uint8_t)number};

	DERIVE(out, size, purpose, {secret, CHUNK_KEY_SIZE}, {bytes, sizeof(bytes)});
}

void chunk_path(struct services_chunk_path *out, uint32_t epoch,
	const uint8_t key[static CHUNK_KEY_SIZE], const uint8_t seed[static CHUNK_KEY_SIZE],
	uint32_t number)
{
	out->epoch = epoch;
	derive("Blindrelay 2026-12 chunk", key, number, out->id, sizeof(out->id));
	derive("Blindrelay 2026-12 chunk secret", seed, number, out->secret, sizeof(out->secret));
}

void chunk_cipher_make(
	struct chunk_cipher *cipher, const uint8_t key[static CHUNK_KEY_SIZE], uint32_t number)
{
	derive("Blindrelay 2026-12 chunk key", key, number, cipher->key, sizeof(cipher->key));
}

// ---- blocks ----

// The key is the chunk's alone, so the block's number is enough of a nonce.
static int crypt(const struct chunk_cipher *cipher, uint32_t block_number, bool seal,
	const uint8_t *in, uint8_t *out)
{
	const uint8_t nonce[NONCE_SIZE] = {[8] = (uint8_t)(block_number >> 24),
		(uint8_t)(block_number >> 16),
		(uint8_t)(block_number >> 8),
		(uint8_t)block_number};
	struct aes256gcm gcm;
	int result = 0;

	if (aes256gcm_begin_bulk(&gcm, cipher->key) != 0)
		return -EIO;
	if (seal)
		aes256gcm_seal(&gcm, nonce, NULL, 0, in, CHUNK_PART, out);
	else
		result = aes256gcm_open(&gcm, nonce, NULL, 0, in, SERVICES_BLOCK_SIZE, out);
	aes256gcm_end(&gcm);
	return result;
}

int chunk_seal(const struct chunk_cipher *cipher, uint32_t block_number, const uint8_t *part,
	uint8_t *block)
{
	return crypt(cipher, block_number, true, part, block);
}

int chunk_open(const struct chunk_cipher *cipher, uint32_t block_number, const uint8_t *block,
	uint8_t *part)
{
	return crypt(cipher, block_number, false, block, part);
}
