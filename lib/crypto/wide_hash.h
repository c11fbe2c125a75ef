// SPDX-License-Identifier: BSD-3-Clause
// SHA-1 (RFC 3174) and MD5 (RFC 1321) of 16 messages of one length at once, each in one lane of a
// vector. No library that Debian has offers both in that form. Any thread.
#pragma once

#include <stddef.h>
#include <stdint.h>

enum { WIDE_COUNT = 16, WIDE_BLOCK = 64, WIDE_SHA1_WORDS = 5, WIDE_MD5_WORDS = 4 };

// One word of each message.
typedef uint32_t wide_word __attribute__((vector_size(4 * WIDE_COUNT)));

enum wide_kind { WIDE_SHA1, WIDE_MD5 };

// All zero at first. It may begin again whenever its messages end with a whole block, as they do
// after wide_finish. It may hold secrets, so the caller wipes it.
struct wide_hash {
	// The chaining value, and after wide_finish the digest. SHA-1 stores its words big-endian,
	// and MD5 little-endian.
	wide_word state[WIDE_SHA1_WORDS];
	// The current block is the sum of these two.
	wide_word differing[WIDE_BLOCK / 4];
	uint8_t common[WIDE_BLOCK];
	size_t length;
	enum wide_kind kind;
};

void wide_begin(struct wide_hash *hash, enum wide_kind kind);
// Begins SHA-1 behind a first block, which has led to `state`.
void wide_resume(struct wide_hash *hash, const wide_word state[static WIDE_SHA1_WORDS]);

// Appends the same bytes to all messages.
void wide_add(struct wide_hash *hash, const void *bytes, size_t length);
// Appends words in the hash's byte order. For SHA-1, the messages' length must be a multiple of 4.
void wide_add_words(struct wide_hash *hash, const wide_word *words, size_t count);

void wide_finish(struct wide_hash *hash);

// Counts the blocks of a message with so many bytes.
static inline size_t wide_blocks(size_t length)
{
	return (length + 8) / WIDE_BLOCK + 1;
}
