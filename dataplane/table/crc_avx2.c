// SPDX-License-Identifier: BSD-3-Clause
// See crc_avx2.h. Let P be the CRC's polynomial, and K(n) be x^n mod P, reflected in 33 bits. A
// lane of 128 bits is folded onto the lane d bits later: its halves are multiplied by K(d + 32) and
// K(d - 32), and added there. That keeps the remainder. A Barrett reduction ends the last lane.
#include "dataplane/table/crc_avx2.h"

#include "dataplane/table/fetch.h"

#define X86_WHOLE
#include <immintrin.h>
#include <zlib.h>

#define WIDE __attribute__((target("avx2,pclmul,vpclmulqdq")))

enum { BLOCK = 32, CHAINS = 4, LINE = 64 };

static inline WIDE __m256i load(const uint8_t *p)
{
	return _mm256_loadu_si256((const void *)p);
}

static inline WIDE __m256i fold(__m256i block, long long low, long long high)
{
	const __m256i k = _mm256_setr_epi64x(low, high, low, high);
	return _mm256_clmulepi64_epi128(block, k, 0x00) ^ _mm256_clmulepi64_epi128(block, k, 0x11);
}

static inline WIDE __m256i fold_one_block(__m256i block)
{
	return fold(block, 0x0F1DA05AA, 0x15A546366);
}

// Makes a block of the first `size` bytes and the CRC's initial value. Leading zeros change no CRC.
static inline WIDE __m256i first_block(const uint8_t *p, unsigned size)
{
	const __m256i words = load(p) ^ _mm256_setr_epi32(-1, 0, 0, 0, 0, 0, 0, 0);
	const __m256i from = _mm256_add_epi32(_mm256_setr_epi32(-8, -7, -6, -5, -4, -3, -2, -1),
		_mm256_set1_epi32((int)size / 4));
	return _mm256_andnot_si256(
		_mm256_srai_epi32(from, 31), _mm256_permutevar8x32_epi32(words, from));
}

static inline WIDE __m128i low_half_times(__m128i sequence_space, long long factor)
{
	return _mm_clmulepi64_si128(sequence_space, _mm_cvtsi64_si128(factor), 0x00);
}

static inline WIDE uint32_t reduce(__m256i block)
{
	const long long k160 = 0x1751997D0, k96 = 0x0CCAA009E, k64 = 0x163CD6124;
	const long long polynomial = 0x1DB710641, quotient = 0x1F7011641; // P and x^64 / P
	const __m128i word = _mm_cvtsi32_si128(-1);
	__m128i sequence_space =
		_mm256_castsi256_si128(fold(block, k160, k96)) ^ _mm256_extracti128_si256(block, 1);
	sequence_space = low_half_times(sequence_space, k96) ^ _mm_srli_si128(sequence_space, 8);
	sequence_space =
		low_half_times(sequence_space & word, k64) ^ _mm_srli_si128(sequence_space, 4);
	sequence_space ^=
		low_half_times(low_half_times(sequence_space & word, quotient) & word, polynomial);
	return ~(uint32_t)_mm_extract_epi32(sequence_space, 1);
}

WIDE uint32_t crc_avx2_fetching(
	const void *data, uint64_t size, const uint8_t *later, uint64_t later_size)
{
	if (size < BLOCK || size % 4 != 0) // no Send indication has such a size
		return (uint32_t)crc32_z(0, data, size);
	const unsigned head = (unsigned)(size - 1) % BLOCK + 1;
	const uint8_t *p = (const uint8_t *)data + head, *end = (const uint8_t *)data + size;
	__m256i block = first_block(data, head);
	uint64_t fetched = LINE;
	if (end - p >= (CHAINS - 1) * BLOCK) {
		// Independent chains hide the latency of a multiplication.
		__m256i chain[CHAINS] = {block, load(p), load(p + BLOCK), load(p + 2 * BLOCK)};
		for (p += (CHAINS - 1) * BLOCK; end - p >= CHAINS * BLOCK; p += CHAINS * BLOCK) {
			if (fetched + LINE < later_size) {
				fetch_start(later + fetched);
				fetch_start(later + fetched + LINE);
				fetched += 2 * LINE;
			}
			for (unsigned i = 0; i < CHAINS; i++)
				chain[i] = fold(chain[i], 0x1E88EF372, 0x14A7FE880) ^
					   load(p + i * BLOCK);
		}
		block = fold(fold_one_block(chain[0]) ^ chain[1], 0x154442BD4, 0x1C6E41596) ^
			fold_one_block(chain[2]) ^ chain[3];
	}
	for (; fetched < later_size; fetched += LINE)
		fetch_start(later + fetched);
	for (; p < end; p += BLOCK)
		block = fold_one_block(block) ^ load(p);
	return reduce(block);
}

uint32_t crc_avx2(const void *data, uint64_t size)
{
	return crc_avx2_fetching(data, size, NULL, 0);
}
