// SPDX-License-Identifier: BSD-3-Clause
// BLAKE3's key derivation in one call. Any thread.
#pragma once

#include "lib/crypto/blake3.h"

#include <string.h>

struct derive_part {
	const void *data;
	size_t size;
};

// Derives `size` bytes with BLAKE3 from a context string and one or more input parts. Write each
// part as {pointer, size}, such as {key, 32}. `out` may be the buffer of an input part.
#define DERIVE(out, size, context, ...)                                                            \
	derive_from(out, size, context, (const struct derive_part[]){__VA_ARGS__, {NULL, SIZE_MAX}})

static inline void derive_from(
	void *out, size_t size, const char *context, const struct derive_part *parts)
{
	struct blake3 state;

	blake3_begin_derive(&state, context, strlen(context));
	for (; parts->size != SIZE_MAX; parts++)
		blake3_add(&state, parts->data, parts->size);
	blake3_finish(&state, out, size);
	blake3_wipe(&state);
}
