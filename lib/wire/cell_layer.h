// SPDX-License-Identifier: BSD-3-Clause
// What both sides of a cell (cell.h) do with bytes: numbers, nonces, and a layer without a tag. For
// cell.c and the tests' cell_relay.c.
#pragma once

#include "lib/wire/cell.h"

#include <string.h>

static inline uint32_t cell_number(const uint8_t *at)
{
	uint32_t number;
	memcpy(&number, at, sizeof(number));
	return __builtin_bswap32(number);
}

static inline void cell_number_write(uint8_t *at, uint32_t number)
{
	number = __builtin_bswap32(number | CELL_NUMBER_BIT);
	memcpy(at, &number, sizeof(number));
}

// first: 0 where there is a tag; 1 of a layer that is only enciphered.
static inline void cell_nonce(
	uint8_t out[static AES256GCM_NONCE_SIZE], unsigned first, uint32_t number)
{
	memset(out, 0, AES256GCM_NONCE_SIZE);
	out[0] = (uint8_t)first;
	cell_number_write(out + 8, number);
}

// Enciphers, or deciphers, which is the same: the stream of AES-256-GCM without its tag. size: at
// most CELL_LARGE_TEXT + CELL_LAYER.
static inline void cell_stream(
	const struct aes256gcm *key, uint32_t number, uint8_t *bytes, size_t size)
{
	uint8_t nonce[AES256GCM_NONCE_SIZE], out[CELL_LARGE_TEXT + CELL_LAYER + AES256GCM_TAG_SIZE];
	cell_nonce(nonce, 1, number);
	aes256gcm_seal(key, nonce, NULL, 0, bytes, size, out);
	memcpy(bytes, out, size);
}
