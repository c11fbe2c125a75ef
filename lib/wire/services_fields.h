// SPDX-License-Identifier: BSD-3-Clause
// How the bodies of docs/protocol/services.md are laid out once for both directions. Private to
// lib/wire/services*.c; native_fields.h has the fields.
#pragma once

#include "lib/wire/native_fields.h"

#include <sodium.h>

// Parser and builder of a body whose layout is name_fields().
#define BODY(name)                                                                                 \
	int services_##name##_parse(const uint8_t *data, size_t size, struct services_##name *out) \
	{                                                                                          \
		struct native_fields f = {.in = cursor_make(data, size)};                          \
		*out = (struct services_##name){0};                                                \
		name##_fields(&f, out);                                                            \
		return fields_read_end(&f);                                                        \
	}                                                                                          \
	size_t services_##name##_build(                                                            \
		uint8_t *out, size_t room, const struct services_##name *in)                       \
	{                                                                                          \
		struct services_##name copy = *in;                                                 \
		struct native_fields f = {.out = out, .room = room};                               \
		name##_fields(&f, &copy);                                                          \
		return fields_write_end(&f);                                                       \
	}

// Zeros for none.
static inline void field_or_none(struct native_fields *f, const uint8_t **bytes, size_t size)
{
	field_computed(f, bytes, size);
	if (!fields_writing(f) && !f->failed && sodium_is_zero(*bytes, size))
		*bytes = NULL;
}
