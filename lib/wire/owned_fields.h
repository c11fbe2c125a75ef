// SPDX-License-Identifier: BSD-3-Clause
// Functions that read or write one field of a message, like those of native_fields.h. When reading,
// these copy the bytes into the caller's struct, instead of storing a pointer into the message.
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
