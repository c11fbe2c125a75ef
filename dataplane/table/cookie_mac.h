// SPDX-License-Identifier: BSD-3-Clause
// Computes the MAC in a cookie. A cookie proves that a client receives packets at its IP address
// and port (stage/cookies.h). The MAC has 64 bits, and covers that address, the port and the time
// of issue. Only the relay that made a cookie checks it. Any worker may call these functions.
//
// The algorithm is AES-128 CBC-MAC, or SipHash-2-4 on processors without AES instructions. With
// either, a forged cookie passes with a chance of 2^-64.
//
// The CBC-MAC input is one block for IPv4 and two for IPv6. Mixing these lengths is safe, because
// the first block holds the address family, so no input is a prefix of another.
#pragma once

#include "dataplane/table/keyed_hash_portable.h"
#include "lib/net/address.h"

#include <string.h>

// The transport address of the client that a cookie is for. `address` has 4 or 16 bytes in network
// order, depending on `family`. `port` is in host order.
struct cookie_holder {
	const uint8_t *address;
	uint16_t port;
	uint8_t family;
};

#ifdef __AES__

#include <tmmintrin.h>
#include <wmmintrin.h>

enum { COOKIE_MAC_ROUNDS = 10 };

struct cookie_mac {
	__m128i keys[COOKIE_MAC_ROUNDS + 1];
};

// Expands an AES-128 key into its round keys (FIPS 197 section 5.2). A byte shuffle does RotWord.
// AESENCLAST does SubWord and adds the round constant.
static inline void cookie_mac_expand_key(struct cookie_mac *mac, const uint8_t key[static 16])
{
	const __m128i turned = _mm_set1_epi32(0x0C0F0E0D);
	__m128i round = _mm_loadu_si128((const __m128i *)(const void *)key);
	unsigned constant = 1;
	mac->keys[0] = round;
	for (unsigned i = 1; i <= COOKIE_MAC_ROUNDS; i++) {
		__m128i word = _mm_aesenclast_si128(
			_mm_shuffle_epi8(round, turned), _mm_set1_epi32((int)constant));
		round = _mm_xor_si128(round, _mm_slli_si128(round, 4));
		round = _mm_xor_si128(round, _mm_slli_si128(round, 8));
		round = _mm_xor_si128(round, word);
		mac->keys[i] = round;
		constant = constant << 1 ^ (constant >> 7) * 0x11B;
	}
}

static inline __attribute__((always_inline)) __m128i cookie_mac_block(
	const struct cookie_mac *mac, __m128i block)
{
	block = _mm_xor_si128(block, mac->keys[0]);
	for (unsigned i = 1; i < COOKIE_MAC_ROUNDS; i++)
		block = _mm_aesenc_si128(block, mac->keys[i]);
	return _mm_aesenclast_si128(block, mac->keys[COOKIE_MAC_ROUNDS]);
}

// Returns the MAC of a cookie for the client `holder`. `tick` is the time of issue, as the TSC
// divided by 2^22. It must be below 2^48.
static inline __attribute__((always_inline)) uint64_t cookie_mac_of(
	const struct cookie_mac *mac, const struct cookie_holder *holder, uint64_t tick)
{
	const bool ipv4 = holder->family == NET_IPV4;
	uint32_t address = 0;
	if (__builtin_expect(ipv4, 1))
		memcpy(&address, holder->address, 4);
	const uint64_t low =
		address | (uint64_t)holder->port << 32 | (uint64_t)holder->family << 48;
	__m128i state = cookie_mac_block(mac, _mm_set_epi64x((int64_t)tick, (int64_t)low));
	if (__builtin_expect(!ipv4, 0)) {
		__m128i rest = _mm_loadu_si128((const __m128i *)(const void *)holder->address);
		state = cookie_mac_block(mac, _mm_xor_si128(state, rest));
	}
	return (uint64_t)_mm_cvtsi128_si64(state);
}

// Generates 128 pseudorandom bits by encrypting the counter `number` with the key in `mac`. Use it
// for random values such as transaction ids. Never pass a key that is also used for cookies.
static inline __attribute__((always_inline)) void cookie_mac_draw(
	const struct cookie_mac *mac, uint64_t number, uint64_t bits[static 2])
{
	const __m128i block = cookie_mac_block(mac, _mm_cvtsi64_si128((int64_t)number));
	bits[0] = (uint64_t)block[0];
	bits[1] = (uint64_t)block[1];
}

#else

struct cookie_mac {
	struct siphash_key key;
};

static inline void cookie_mac_expand_key(struct cookie_mac *mac, const uint8_t key[static 16])
{
	memcpy(&mac->key, key, sizeof(mac->key));
}

static inline uint64_t cookie_mac_of(
	const struct cookie_mac *mac, const struct cookie_holder *holder, uint64_t tick)
{
	uint64_t words[4] = {holder->port | (uint64_t)holder->family << 16, tick};
	memcpy(words + 2, holder->address, holder->family == NET_IPV4 ? 4 : 16);
	return siphash_rounds(&mac->key, words, 4, 2, 4);
}

static inline void cookie_mac_draw(
	const struct cookie_mac *mac, uint64_t number, uint64_t bits[static 2])
{
	for (unsigned i = 0; i < 2; i++)
		bits[i] = siphash(&mac->key, (uint64_t[]){number, i}, 2);
}

#endif
