// SPDX-License-Identifier: BSD-3-Clause
// Parses and builds the array and string fields of a message. Parsing copies the bytes into the
// caller's buffer, whereas the functions of native_fields.h return pointers into the message.
//
// Each function works in both directions. Its argument `f` holds the position in the message, and
// selects parsing or building.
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
