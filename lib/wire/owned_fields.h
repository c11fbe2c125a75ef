// SPDX-License-Identifier: BSD-3-Clause
// Field codecs for message structs that own their data. As in native_fields.h, one function serves
// both to parse and to build a field, and its argument `f` selects the direction. When parsing,
// these functions copy the bytes into the caller's struct instead of pointing into the message.
#pragma once

#include "lib/wire/native_fields.h"

static inline void field_array(struct native_fields *f, void *array, size_t size)
{
	const uint8_t *bytes = array;

	field_bytes(f, &bytes, size);
	if (!fields_writing(f) && bytes != NULL)
		memcpy(array, bytes, size);
}

// Reads or writes a string as a 2-byte length and the text, which contains no zero byte. `size` is
// the size of the array `text`.
static inline void field_string(struct native_fields *f, char *text, size_t size)
{
	uint16_t length = fields_writing(f) ? (uint16_t)strlen(text) : 0;

	field_u16(f, &length);
	if (!fields_require(f, length < size))
		return;
	field_array(f, text, length);
	text[length] = 0;
	fields_require(f, strlen(text) == length);
}
