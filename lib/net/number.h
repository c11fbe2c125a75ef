// SPDX-License-Identifier: BSD-3-Clause
// Helpers for unsigned numbers: read or write 1 to 8 bytes in network order, and take the minimum.
#pragma once

#include <stdint.h>

static inline uint64_t number_read(const uint8_t *in, unsigned size)
{
	uint64_t number = 0;

	for (unsigned i = 0; i < size; i++)
		number = number << 8 | in[i];
	return number;
}

static inline void number_write(uint8_t *out, uint64_t number, unsigned size)
{
	for (unsigned i = 0; i < size; i++)
		out[i] = (uint8_t)(number >> 8 * (size - 1 - i));
}

static inline uint64_t number_min(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}
