// SPDX-License-Identifier: BSD-3-Clause
// How a file is cut into chunks and encrypted (docs/protocol/letters.md). Chunks have 4 MiB as long
// as they are full, then 1 MiB, 256 KiB and 64 KiB; the last one is padded with zeros. Each block
// of 64 KiB holds 65,520 bytes of the file, sealed with AES-256-GCM.
//
// Plain functions of any thread. sodium_init comes first.
#pragma once

#include "lib/wire/services_blobs.h"

enum {
	CHUNK_KEY_SIZE = 32,
	CHUNK_TAG_SIZE = 16,
	CHUNK_PART = SERVICES_BLOCK_SIZE - CHUNK_TAG_SIZE, // bytes of the file in a block
};

struct chunk {
	uint8_t size;    // number for services_chunk_size
	uint64_t offset; // of its first byte in the file
	uint32_t length; // bytes of the file in it
};

// How many chunks a file of `size` bytes has.
uint32_t chunk_count(uint64_t size);
// The chunk of that number, which there is.
struct chunk chunk_at(uint64_t size, uint32_t number);
// The chunk in which this byte of the file is.
uint32_t chunk_of(uint64_t size, uint64_t offset);

// For the path: key is the file's, seed the writer's or the reader's.
void chunk_path(struct services_chunk_path *out, uint32_t epoch,
	const uint8_t key[static CHUNK_KEY_SIZE], const uint8_t seed[static CHUNK_KEY_SIZE],
	uint32_t number);

// The key of one chunk; its owner wipes it.
struct chunk_cipher {
	uint8_t key[CHUNK_KEY_SIZE];
};
void chunk_cipher_make(
	struct chunk_cipher *cipher, const uint8_t key[static CHUNK_KEY_SIZE], uint32_t number);
// part has CHUNK_PART bytes and block SERVICES_BLOCK_SIZE. 0; -EBADMSG: another key, or altered;
// -EIO: GnuTLS cannot.
[[nodiscard]] int chunk_seal(const struct chunk_cipher *cipher, uint32_t block_number,
	const uint8_t *part, uint8_t *block);
[[nodiscard]] int chunk_open(const struct chunk_cipher *cipher, uint32_t block_number,
	const uint8_t *block, uint8_t *part);
