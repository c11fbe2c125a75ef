// SPDX-License-Identifier: BSD-3-Clause
// See blake3_wide.h. Lane n of every vector belongs to chunk or parent n.
#include "lib/crypto/blake3_wide.h"
#include "lib/crypto/blake3_tree.h"
#include "lib/crypto/cpu.h"

#include <string.h>

// Vectors are arguments of inlined functions only, so no calling convention matters.
#pragma GCC diagnostic ignored "-Wpsabi"

enum { QUARTER = 4, HALF = 8, BLOCK = 64, CHUNK = 1024 };

typedef uint32_t few_lanes __attribute__((vector_size(4 * QUARTER)));
typedef uint32_t lanes __attribute__((vector_size(4 * HALF)));
typedef uint64_t halves __attribute__((vector_size(4 * HALF)));
typedef uint32_t all_lanes __attribute__((vector_size(4 * BLAKE3_WIDE_CHUNKS)));

// Which word of a block each place of a round takes: the permutation between rounds, repeated.
static const uint8_t schedule[BLAKE3_ROUNDS][16] = {
	{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15},
	{2, 6, 3, 10, 7, 0, 4, 13, 1, 11, 12, 5, 9, 14, 15, 8},
	{3, 4, 10, 12, 13, 2, 7, 14, 6, 5, 9, 0, 11, 15, 8, 1},
	{10, 7, 12, 9, 14, 3, 13, 15, 4, 0, 11, 2, 5, 8, 1, 6},
	{12, 13, 9, 11, 15, 10, 14, 8, 7, 2, 5, 3, 0, 1, 6, 4},
	{9, 14, 11, 5, 8, 12, 15, 1, 13, 3, 0, 10, 2, 6, 4, 7},
	{11, 15, 5, 0, 1, 9, 8, 6, 14, 10, 2, 12, 3, 4, 7, 13},
};

#define LANES    lanes
#define OF(name) name
#include "lib/crypto/blake3_lanes.h"

#define LANES    few_lanes
#define OF(name) few_##name
#include "lib/crypto/blake3_lanes.h"

#define LANES    all_lanes
#define OF(name) all_##name
#include "lib/crypto/blake3_lanes.h"

// Half a block of each chunk: word n of all chunks into out[n]. Words, pairs and halves of vectors
// change places.
CPU_BODY void load_half(lanes out[static 8], const uint8_t *data)
{
	lanes row[8], pair[8];
	halves quad[8];
	for (unsigned i = 0; i < 8; i++)
		memcpy(&row[i], data + i * CHUNK, sizeof(row[i]));
	for (unsigned i = 0; i < 8; i += 2) {
		pair[i] = __builtin_shufflevector(row[i], row[i + 1], 0, 8, 1, 9, 4, 12, 5, 13);
		pair[i + 1] =
			__builtin_shufflevector(row[i], row[i + 1], 2, 10, 3, 11, 6, 14, 7, 15);
	}
	for (unsigned i = 0; i < 8; i++) {
		// Rows 0 to 3 and 4 to 7 apart: word i % 4 of each, and the one four further.
		halves low = (halves)pair[i / 4 * 4 + i % 4 / 2];
		halves high = (halves)pair[i / 4 * 4 + i % 4 / 2 + 2];
		quad[i] = i % 2 == 0 ? __builtin_shufflevector(low, high, 0, 4, 2, 6)
				     : __builtin_shufflevector(low, high, 1, 5, 3, 7);
	}
	for (unsigned i = 0; i < 4; i++) {
		out[i] = (lanes)__builtin_shufflevector(quad[i], quad[i + 4], 0, 1, 4, 5);
		out[i + 4] = (lanes)__builtin_shufflevector(quad[i], quad[i + 4], 2, 3, 6, 7);
	}
}

CPU_BODY void chunks(lanes chain[static 8], const uint8_t *data, const uint32_t key[static 8],
	uint32_t flags, uint64_t first)
{
	const lanes counter[2] = {all((uint32_t)first) + (lanes){0, 1, 2, 3, 4, 5, 6, 7},
		all((uint32_t)(first >> 32))};
	lanes words[16];
	for (unsigned i = 0; i < 8; i++)
		chain[i] = all(key[i]);
	for (unsigned at = 0; at < CHUNK; at += BLOCK) {
		uint32_t more = at == 0 ? BLAKE3_CHUNK_START : 0;
		more |= at == CHUNK - BLOCK ? BLAKE3_CHUNK_END : 0;
		load_half(words, data + at);
		load_half(words + 8, data + at + BLOCK / 2);
		compress(chain, words, counter, flags | more);
	}
}

// What stands in the even lanes of a, then b, is left; the odd ones are right. Parents into a.
CPU_BODY void parents(
	lanes a[static 8], const lanes b[static 8], const uint32_t key[static 8], uint32_t flags)
{
	const lanes none[2] = {all(0), all(0)};
	lanes words[16];
	for (unsigned i = 0; i < 8; i++) {
		words[i] = __builtin_shufflevector(a[i], b[i], 0, 2, 4, 6, 8, 10, 12, 14);
		words[i + 8] = __builtin_shufflevector(a[i], b[i], 1, 3, 5, 7, 9, 11, 13, 15);
		a[i] = all(key[i]);
	}
	compress(a, words, none, flags | BLAKE3_PARENT);
}

// All sixteen chunks together, for vectors that are as wide.
CPU_BODY void all_chunks(lanes a[static 8], lanes b[static 8], const uint8_t *data,
	const uint32_t key[static 8], uint32_t flags, uint64_t first)
{
	const all_lanes counter[2] = {
		all_all((uint32_t)first) +
			(all_lanes){0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15},
		all_all((uint32_t)(first >> 32))};
	all_lanes words[16], chain[8];
	for (unsigned i = 0; i < 8; i++)
		chain[i] = all_all(key[i]);
	for (unsigned at = 0; at < CHUNK; at += BLOCK) {
		uint32_t more = at == 0 ? BLAKE3_CHUNK_START : 0;
		more |= at == CHUNK - BLOCK ? BLAKE3_CHUNK_END : 0;
		for (unsigned half = 0; half < 2; half++) {
			const uint8_t *from = data + at + half * (BLOCK / 2);
			lanes low[8], high[8];
			load_half(low, from);
			load_half(high, from + HALF * CHUNK);
			for (unsigned i = 0; i < 8; i++)
				words[half * 8 + i] = __builtin_shufflevector(low[i], high[i], 0, 1,
					2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15);
		}
		all_compress(chain, words, counter, flags | more);
	}
	for (unsigned i = 0; i < 8; i++) {
		a[i] = __builtin_shufflevector(chain[i], chain[i], 0, 1, 2, 3, 4, 5, 6, 7);
		b[i] = __builtin_shufflevector(chain[i], chain[i], 8, 9, 10, 11, 12, 13, 14, 15);
	}
}

// Puts word n of four chunks into out[n].
CPU_BODY void load_quarter(few_lanes out[static 4], const uint8_t *data)
{
	few_lanes row[4], mixed[4];
	for (unsigned i = 0; i < 4; i++)
		memcpy(&row[i], data + i * CHUNK, sizeof(row[i]));
	for (unsigned i = 0; i < 2; i++) {
		mixed[2 * i] = __builtin_shufflevector(row[i], row[i + 2], 0, 4, 1, 5);
		mixed[2 * i + 1] = __builtin_shufflevector(row[i], row[i + 2], 2, 6, 3, 7);
	}
	for (unsigned i = 0; i < 2; i++) {
		out[2 * i] = __builtin_shufflevector(mixed[i], mixed[i + 2], 0, 4, 1, 5);
		out[2 * i + 1] = __builtin_shufflevector(mixed[i], mixed[i + 2], 2, 6, 3, 7);
	}
}

// Works like chunks, in two passes. The state of eight chunks would not fit 128-bit registers.
static __attribute__((noinline)) void few_chunks(lanes out[static 8], const uint8_t *data,
	const uint32_t key[static 8], uint32_t flags, uint64_t first)
{
	for (unsigned lane = 0; lane < HALF; lane += QUARTER) {
		const few_lanes counter[2] = {(uint32_t)first + lane + (few_lanes){0, 1, 2, 3},
			few_all((uint32_t)(first >> 32))};
		few_lanes words[16], chain[8];
		for (unsigned i = 0; i < 8; i++)
			chain[i] = few_all(key[i]);
		for (unsigned at = 0; at < CHUNK; at += BLOCK) {
			uint32_t more = at == 0 ? BLAKE3_CHUNK_START : 0;
			more |= at == CHUNK - BLOCK ? BLAKE3_CHUNK_END : 0;
			for (unsigned i = 0; i < 16; i += 4)
				load_quarter(words + i, data + lane * CHUNK + at + 4 * i);
			few_compress(chain, words, counter, flags | more);
		}
		for (unsigned i = 0; i < 8; i++)
			memcpy((uint8_t *)&out[i] + 4 * lane, &chain[i], sizeof(chain[i]));
	}
}

CPU_BODY void subtree(const uint8_t *data, const uint32_t key[static 8], uint32_t flags,
	uint64_t counter, uint32_t out[static 8], unsigned width)
{
	lanes a[8], b[8];
	if (width == BLAKE3_WIDE_CHUNKS) {
		all_chunks(a, b, data, key, flags, counter);
	} else if (width == QUARTER) {
		few_chunks(a, data, key, flags, counter);
		few_chunks(b, data + HALF * CHUNK, key, flags, counter + HALF);
	} else {
		chunks(a, data, key, flags, counter);
		chunks(b, data + HALF * CHUNK, key, flags, counter + HALF);
	}
	parents(a, b, key, flags);
	for (unsigned left = HALF; left > 1; left /= 2)
		parents(a, a, key, flags);
	for (unsigned i = 0; i < 8; i++)
		out[i] = a[i][0];
}

static __attribute__((noinline)) void subtree_any(const uint8_t *data, const uint32_t key[static 8],
	uint32_t flags, uint64_t counter, uint32_t out[static 8])
{
	subtree(data, key, flags, counter, out, QUARTER);
}

static CPU_AVX2 void subtree_avx2(const uint8_t *data, const uint32_t key[static 8], uint32_t flags,
	uint64_t counter, uint32_t out[static 8])
{
	subtree(data, key, flags, counter, out, HALF);
}

static CPU_AVX512 void subtree_avx512(const uint8_t *data, const uint32_t key[static 8],
	uint32_t flags, uint64_t counter, uint32_t out[static 8])
{
	subtree(data, key, flags, counter, out, BLAKE3_WIDE_CHUNKS);
}

void blake3_wide(const uint8_t *data, const uint32_t key[static 8], uint32_t flags,
	uint64_t counter, uint32_t chain[static 8])
{
	if (cpu_has_avx512())
		subtree_avx512(data, key, flags, counter, chain);
	else if (cpu_has_avx2())
		subtree_avx2(data, key, flags, counter, chain);
	else
		subtree_any(data, key, flags, counter, chain);
}
