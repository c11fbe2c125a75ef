// SPDX-License-Identifier: BSD-3-Clause
// Replaces the C library's memchr, strchr and strlen, which go by words, with ones that compare 16
// bytes at once. Each load is aligned, so it stays within the module's memory.
#include <stdint.h>
#include <string.h>

#ifdef __wasm_simd128__
#include <wasm_simd128.h>

// Returns the offset of the first `byte` or `other`, or at least `size` if there is none.
static size_t find(const void *data, int byte, int other, size_t size)
{
	const v128_t one = wasm_i8x16_splat((int8_t)byte), two = wasm_i8x16_splat((int8_t)other);

	for (size_t at = 0; at < size;) {
		const uintptr_t address = (uintptr_t)data + at, skipped = address % 16;
		const v128_t bytes = wasm_v128_load((const void *)(address - skipped));
		const uint32_t found =
			wasm_i8x16_bitmask(wasm_i8x16_eq(bytes, one) | wasm_i8x16_eq(bytes, two)) >>
			skipped;
		if (found != 0)
			return at + (size_t)__builtin_ctz(found);
		at += 16 - skipped;
	}
	return size;
}

void *memchr(const void *data, int byte, size_t size)
{
	const size_t at = find(data, byte, byte, size);

	return at < size ? (char *)data + at : NULL;
}

char *strchr(const char *text, int byte)
{
	text += find(text, byte, 0, SIZE_MAX);
	return *text == (char)byte ? (char *)text : NULL;
}

size_t strlen(const char *text)
{
	return find(text, 0, 0, SIZE_MAX);
}
#endif
