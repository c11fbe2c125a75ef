// SPDX-License-Identifier: BSD-3-Clause
// Hash table from a relay's id (16 bytes) to the slot of its trunk. Main writes, any worker reads.
//
//    keyed hash of the id -> bucket of 16 words, a cache line -> tag (16) | slot + 1 (16)
//
// The hash is keyed, because ids come from public keys, which an attacker can generate cheaply.
// With four words for each slot, a bucket is almost never full. If one is, relay_ids_add fails as
// if no slot were left. Each word is stored atomically. A reader that races with a removal finds a
// trunk without a key or with another id, and treats that as a miss.
#pragma once

#include "dataplane/table/keyed_hash.h"

#ifdef __SSE2__
#include <emmintrin.h>
#endif
#include <stdatomic.h>
#include <stdint.h>
#include <string.h>

enum { RELAY_ID_SIZE = 16, RELAY_IDS_BUCKET = 16, RELAY_IDS_MAX = 0xFFFF };

struct relay_ids {
	_Atomic uint32_t *words;
	uint32_t mask; // buckets - 1
	struct keyed_hash_key key;
};

// Allocates a table for `count` slots, at most RELAY_IDS_MAX. Returns false without memory.
[[nodiscard]] bool relay_ids_open(struct relay_ids *ids, uint32_t count);
void relay_ids_close(struct relay_ids *ids);

// Maps the id to a slot. Returns false if the bucket is full.
bool relay_ids_add(struct relay_ids *ids, const uint8_t id[static RELAY_ID_SIZE], uint32_t slot);
void relay_ids_remove(struct relay_ids *ids, const uint8_t id[static RELAY_ID_SIZE], uint32_t slot);

static inline uint64_t relay_ids_hash(const struct relay_ids *ids, const uint8_t *id)
{
	uint64_t words[RELAY_ID_SIZE / 8];
	memcpy(words, id, sizeof(words));
	return keyed_hash(&ids->key, words, RELAY_ID_SIZE / 8);
}

static inline _Atomic uint32_t *relay_ids_bucket(const struct relay_ids *ids, uint64_t hash)
{
	return &ids->words[((uint32_t)hash & ids->mask) * RELAY_IDS_BUCKET];
}

// Returns a bit mask of the bucket's words that have the hash's tag. Compares all words, because an
// early exit would cause branch mispredictions.
static inline unsigned relay_ids_match(const struct relay_ids *ids, uint64_t hash)
{
	const _Atomic uint32_t *bucket = relay_ids_bucket(ids, hash);
	const uint32_t tag = (uint32_t)(hash >> 48);
	unsigned mask = 0;
#ifdef __SSE2__
	// Each word is read at once: a processor's vector loads do not tear aligned words.
	const __m128i *words = (const __m128i *)(const void *)bucket,
		      want = _mm_set1_epi32((int)tag);
	__m128i found[4];
	for (unsigned i = 0; i < 4; i++)
		found[i] = _mm_cmpeq_epi32(_mm_srli_epi32(_mm_load_si128(&words[i]), 16), want);
	mask = (unsigned)_mm_movemask_epi8(_mm_packs_epi16(
		_mm_packs_epi32(found[0], found[1]), _mm_packs_epi32(found[2], found[3])));
#else
	for (unsigned i = 0; i < RELAY_IDS_BUCKET; i++)
		mask |= (unsigned)(atomic_load_explicit(&bucket[i], memory_order_relaxed) >> 16 ==
				   tag)
			<< i;
#endif
	return mask;
}

// Removes the next candidate from *mask and sets *slot. The caller must compare the ids. Returns
// false if no candidate is left.
static inline bool relay_ids_next(
	const struct relay_ids *ids, uint64_t hash, unsigned *mask, uint32_t *slot)
{
	const _Atomic uint32_t *bucket = relay_ids_bucket(ids, hash);
	while (*mask != 0) {
		uint32_t word =
			atomic_load_explicit(&bucket[__builtin_ctz(*mask)], memory_order_acquire);
		*mask &= *mask - 1;
		// A free word has tag 0, as some ids have.
		if (__builtin_expect((uint16_t)word != 0, 1)) {
			*slot = (uint16_t)word - 1u;
			return true;
		}
	}
	return false;
}
