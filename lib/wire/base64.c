// SPDX-License-Identifier: BSD-3-Clause
// See base64.h.
#include "lib/wire/base64.h"

#include <sodium.h>

bool base64_decode(
	const char *text, size_t length, int variant, uint8_t *out, size_t room, size_t *size)
{
	unsigned high = 0;

	for (size_t i = 0; i < length; i++)
		high |= (unsigned char)text[i];
	return (high & 0x80) == 0 &&
	       sodium_base642bin(out, room, text, length, NULL, size, NULL, variant) == 0;
}

bool base64_decode_public(const char *text, size_t length, uint8_t *out, size_t room, size_t *size)
{
	// Each character's value plus 1; 0: it is not in the alphabet.
	// clang-format off
	static const uint8_t values[256] = {
		['A'] = 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13,
		['N'] = 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26,
		['a'] = 27, 28, 29, 30, 31, 32, 33, 34, 35, 36, 37, 38, 39,
		['n'] = 40, 41, 42, 43, 44, 45, 46, 47, 48, 49, 50, 51, 52,
		['0'] = 53, 54, 55, 56, 57, 58, 59, 60, 61, 62, ['-'] = 63, ['_'] = 64,
	};
	// clang-format on
	const uint8_t *in = (const uint8_t *)text;
	unsigned bits = 0, count = 0;

	*size = length / 4 * 3 + length % 4 * 3 / 4;
	if (length % 4 == 1 || *size > room)
		return false;
	for (; length >= 4; length -= 4, in += 4) {
		const unsigned group = (values[in[0]] - 1u) << 18 | (values[in[1]] - 1u) << 12 |
				       (values[in[2]] - 1u) << 6 | (values[in[3]] - 1u);
		if (group >> 24 != 0) // a foreign character sets all high bits
			return false;
		*out++ = (uint8_t)(group >> 16);
		*out++ = (uint8_t)(group >> 8);
		*out++ = (uint8_t)group;
	}
	for (size_t i = 0; i < length; i++) {
		const unsigned value = values[in[i]];
		if (value == 0)
			return false;
		bits = bits << 6 | (value - 1);
		count += 6;
		if (count >= 8) {
			count -= 8;
			*out++ = (uint8_t)(bits >> count);
		}
	}
	return (bits & ((1u << count) - 1)) == 0;
}
