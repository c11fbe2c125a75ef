// SPDX-License-Identifier: BSD-3-Clause
// Fields of native_fields.h whose bytes the struct holds itself.
#pragma once

#include "lib/wire/native_fields.h"

static inline void field_array(struct native_fields *f, void *array, size_t size)
{
	const uint8_t *bytes = array;

	field_bytes(f, &bytes, size);
	if (!fields_writing(f) && bytes != NULL)
		memcpy(array, bytes, size);
}

// Reads or writes a length of 2 bytes, and a text without a zero byte. size: of the array.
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
