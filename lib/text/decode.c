// SPDX-License-Identifier: BSD-3-Clause
// See decode.h. iconv(3) cannot do this job: glibc loads its UTF-16 module from a file, which the
// daemons' sandbox forbids, and it leaves copies of secrets in its own buffers.
#include "lib/text/decode.h"

#include <sodium.h>

#include <stdlib.h>
#include <string.h>

static constexpr uint32_t HIGH_SURROGATE = 0xd800;
static constexpr uint32_t LOW_SURROGATE = 0xdc00;
static constexpr uint32_t SURROGATES = 0x400; // of each kind
static constexpr char ILL_FORMED = '\xff';

// RFC 3629, section 3. Returns the position behind the character.
static char *put_utf8(char *out, uint32_t character)
{
	static constexpr uint8_t first[] = {0x00, 0xc0, 0xe0, 0xf0};
	unsigned more = character < 0x80 ? 0 : character < 0x800 ? 1 : character < 0x10000 ? 2 : 3;

	*out++ = (char)(first[more] | character >> 6 * more);
	while (more-- > 0)
		*out++ = (char)(0x80 | (character >> 6 * more & 0x3f));
	return out;
}

static uint32_t read_unit(const uint8_t *at, bool is_big_endian)
{
	return (uint32_t)at[!is_big_endian] << 8 | at[is_big_endian];
}

// RFC 2781, section 2.2.
static struct text convert_utf16(const uint8_t *at, size_t size, bool is_big_endian)
{
	// A unit gives at most 3 bytes. The spare ones hold an odd last byte and the final 0.
	char *const converted = calloc(size / 2 + 1, 3), *out = converted;

	if (converted == nullptr)
		return (struct text){};
	for (size_t i = 0; i + 2 <= size; i += 2) {
		const uint32_t unit = read_unit(at + i, is_big_endian);
		const uint32_t next = i + 4 <= size ? read_unit(at + i + 2, is_big_endian) : 0;
		const uint32_t high = unit - HIGH_SURROGATE, low = next - LOW_SURROGATE;
		if (high < SURROGATES && low < SURROGATES) {
			out = put_utf8(out, 0x10000 + high * SURROGATES + low);
			i += 2;
		} else if (high < 2 * SURROGATES) {
			*out++ = ILL_FORMED;
		} else {
			out = put_utf8(out, unit);
		}
	}
	if (size % 2 != 0)
		*out++ = ILL_FORMED;
	return (struct text){converted, (size_t)(out - converted), converted};
}

struct text text_decode(const char *bytes, size_t size, enum text_encodings accepted)
{
	if (size >= 3 && memcmp(bytes, "\xef\xbb\xbf", 3) == 0)
		return (struct text){.at = bytes + 3, .size = size - 3};
	if (accepted == TEXT_UTF8_OR_UTF16 && size >= 2 &&
		(memcmp(bytes, "\xff\xfe", 2) == 0 || memcmp(bytes, "\xfe\xff", 2) == 0))
		return convert_utf16((const uint8_t *)bytes + 2, size - 2, bytes[0] == '\xfe');
	return (struct text){.at = bytes, .size = size};
}

void text_free(struct text *text)
{
	if (text->converted != nullptr)
		sodium_memzero(text->converted, text->size);
	free(text->converted);
	*text = (struct text){};
}
