// SPDX-License-Identifier: BSD-3-Clause
// See wide_hash.h.
#include "lib/crypto/wide_hash.h"

#include "lib/crypto/cpu.h"

#include <string.h>

enum { WORDS = WIDE_BLOCK / 4, LENGTH_BYTES = 8, SHA1_ROUNDS = 80 };

// ---- a block ----

CPU_BODY uint32_t rotate(uint32_t x, unsigned bits)
{
	return x << bits | x >> (32 - bits);
}

CPU_BODY void sha1_rounds(uint32_t state[static WIDE_SHA1_WORDS], uint32_t w[static SHA1_ROUNDS])
{
	uint32_t a = state[0], b = state[1], c = state[2], d = state[3], e = state[4];
#pragma GCC unroll 80
	for (unsigned t = 0; t < SHA1_ROUNDS; t++) {
		if (t >= WORDS)
			w[t] = rotate(w[t - 3] ^ w[t - 8] ^ w[t - 14] ^ w[t - 16], 1);
		if (t < 20)
			e += (d ^ (b & (c ^ d))) + 0x5A827999;
		else if (t < 40)
			e += (b ^ c ^ d) + 0x6ED9EBA1;
		else if (t < 60)
			e += ((b & c) | (d & (b | c))) + 0x8F1BBCDC;
		else
			e += (b ^ c ^ d) + 0xCA62C1D6;
		const uint32_t next = e + w[t] + rotate(a, 5);
		e = d, d = c, c = rotate(b, 30), b = a, a = next;
	}
	state[0] += a, state[1] += b, state[2] += c, state[3] += d, state[4] += e;
}

CPU_BODY void md5_rounds(uint32_t state[static WIDE_MD5_WORDS], const uint32_t w[static WORDS])
{
	// 2^32 times the magnitude of sin(t + 1).
	static const uint32_t sines[64] = {0xD76AA478, 0xE8C7B756, 0x242070DB, 0xC1BDCEEE,
		0xF57C0FAF, 0x4787C62A, 0xA8304613, 0xFD469501, 0x698098D8, 0x8B44F7AF, 0xFFFF5BB1,
		0x895CD7BE, 0x6B901122, 0xFD987193, 0xA679438E, 0x49B40821, 0xF61E2562, 0xC040B340,
		0x265E5A51, 0xE9B6C7AA, 0xD62F105D, 0x02441453, 0xD8A1E681, 0xE7D3FBC8, 0x21E1CDE6,
		0xC33707D6, 0xF4D50D87, 0x455A14ED, 0xA9E3E905, 0xFCEFA3F8, 0x676F02D9, 0x8D2A4C8A,
		0xFFFA3942, 0x8771F681, 0x6D9D6122, 0xFDE5380C, 0xA4BEEA44, 0x4BDECFA9, 0xF6BB4B60,
		0xBEBFBC70, 0x289B7EC6, 0xEAA127FA, 0xD4EF3085, 0x04881D05, 0xD9D4D039, 0xE6DB99E5,
		0x1FA27CF8, 0xC4AC5665, 0xF4292244, 0x432AFF97, 0xAB9423A7, 0xFC93A039, 0x655B59C3,
		0x8F0CCC92, 0xFFEFF47D, 0x85845DD1, 0x6FA87E4F, 0xFE2CE6E0, 0xA3014314, 0x4E0811A1,
		0xF7537E82, 0xBD3AF235, 0x2AD7D2BB, 0xEB86D391};
	static const uint8_t turns[4][4] = {
		{7, 12, 17, 22}, {5, 9, 14, 20}, {4, 11, 16, 23}, {6, 10, 15, 21}};
	uint32_t a = state[0], b = state[1], c = state[2], d = state[3];
#pragma GCC unroll 64
	for (unsigned t = 0; t < 64; t++) {
		if (t < 16)
			a += (d ^ (b & (c ^ d))) + w[t];
		else if (t < 32)
			a += (c ^ (d & (b ^ c))) + w[(5 * t + 1) % WORDS];
		else if (t < 48)
			a += (b ^ c ^ d) + w[(3 * t + 5) % WORDS];
		else
			a += (c ^ (b | ~d)) + w[7 * t % WORDS];
		a += sines[t];
		const uint32_t next = b + rotate(a, turns[t / 16][t % 4]);
		a = d, d = c, c = b, b = next;
	}
	state[0] += a, state[1] += b, state[2] += c, state[3] += d;
}

// The compiler turns the loop over the lanes into vectors of the processor's width. Arithmetic on
// wide_word would go through memory where the vectors are narrower. kind: a constant.
CPU_BODY void compress_lanes(struct wide_hash *hash, enum wide_kind kind)
{
	uint32_t common[WORDS];
	memcpy(common, hash->common, WIDE_BLOCK);
	for (unsigned i = 0; kind == WIDE_SHA1 && i < WORDS; i++)
		common[i] = __builtin_bswap32(common[i]);
#pragma GCC unroll 1
	for (unsigned lane = 0; lane < WIDE_COUNT; lane++) {
		uint32_t state[WIDE_SHA1_WORDS], w[SHA1_ROUNDS];
#pragma GCC unroll 16
		for (unsigned i = 0; i < WORDS; i++) {
			w[i] = hash->differing[i][lane] | common[i];
			hash->differing[i][lane] = 0;
		}
		for (unsigned i = 0; i < WIDE_SHA1_WORDS; i++)
			state[i] = hash->state[i][lane];
		if (kind == WIDE_SHA1)
			sha1_rounds(state, w);
		else
			md5_rounds(state, w);
		for (unsigned i = 0; i < WIDE_SHA1_WORDS; i++)
			hash->state[i][lane] = state[i];
	}
}

// Hashes the current block, and empties it.
CPU_BODY void compress(struct wide_hash *hash)
{
	if (hash->kind == WIDE_MD5)
		compress_lanes(hash, WIDE_MD5);
	else
		compress_lanes(hash, WIDE_SHA1);
	memset(hash->common, 0, sizeof(hash->common));
}

static __attribute__((noinline)) void compress_any(struct wide_hash *hash)
{
	compress(hash);
}

static CPU_AVX2 void compress_avx2(struct wide_hash *hash)
{
	compress(hash);
}

static CPU_AVX512 void compress_avx512(struct wide_hash *hash)
{
	compress(hash);
}

// Counts bytes that were written to the current block, and hashes it if it is full.
static void advance(struct wide_hash *hash, size_t bytes)
{
	hash->length += bytes;
	if (hash->length % WIDE_BLOCK != 0)
		return;
	if (cpu_has_avx512())
		compress_avx512(hash);
	else if (cpu_has_avx2())
		compress_avx2(hash);
	else
		compress_any(hash);
}

// ---- messages ----

void wide_begin(struct wide_hash *hash, enum wide_kind kind)
{
	static const uint32_t initial[WIDE_SHA1_WORDS] = {
		0x67452301, 0xEFCDAB89, 0x98BADCFE, 0x10325476, 0xC3D2E1F0};
	hash->kind = kind;
	hash->length = 0;
	for (unsigned i = 0; i < WIDE_SHA1_WORDS; i++)
		for (unsigned lane = 0; lane < WIDE_COUNT; lane++)
			hash->state[i][lane] = initial[i];
}

void wide_resume(struct wide_hash *hash, const wide_word state[static WIDE_SHA1_WORDS])
{
	hash->kind = WIDE_SHA1;
	hash->length = WIDE_BLOCK;
	memcpy(hash->state, state, sizeof(hash->state));
}

void wide_add(struct wide_hash *hash, const void *bytes, size_t length)
{
	for (size_t done = 0, part; done < length; done += part) {
		const size_t at = hash->length % WIDE_BLOCK;
		part = length - done < WIDE_BLOCK - at ? length - done : WIDE_BLOCK - at;
		memcpy(hash->common + at, (const uint8_t *)bytes + done, part);
		advance(hash, part);
	}
}

void wide_add_words(struct wide_hash *hash, const wide_word *words, size_t count)
{
	const unsigned ahead = hash->length % 4;
	for (size_t i = 0; i < count; i++) {
		hash->differing[hash->length % WIDE_BLOCK / 4] |= words[i] << 8 * ahead;
		advance(hash, 4 - ahead);
		if (ahead == 0)
			continue;
		hash->differing[hash->length % WIDE_BLOCK / 4] = words[i] >> 8 * (4 - ahead);
		advance(hash, ahead);
	}
}

void wide_finish(struct wide_hash *hash)
{
	static const uint8_t padding[WIDE_BLOCK] = {0x80};
	const uint64_t bits = (uint64_t)hash->length * 8;
	const uint64_t stored = hash->kind == WIDE_SHA1 ? __builtin_bswap64(bits) : bits;
	wide_add(hash, padding, WIDE_BLOCK - (hash->length + LENGTH_BYTES) % WIDE_BLOCK);
	wide_add(hash, &stored, LENGTH_BYTES);
}
