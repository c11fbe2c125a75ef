// SPDX-License-Identifier: BSD-3-Clause
// Caches the curve arithmetic that all letters to or from one contact repeat: blinded addresses,
// converted keys, checked signatures, and agreements with our identity key. An entry is named by a
// hash of all its inputs, so it never goes stale.
//
// It must hold no result of a prekey's or an ephemeral secret, because those are wiped earlier. Its
// owner zeroes it first, and wipes it at the end. One thread uses it. NULL caches nothing.
#pragma once

#include "lib/crypto/derive.h"

// A recipient's device takes up to seven entries.
enum { MEMO_ENTRIES = 128, MEMO_NAME_SIZE = 32, MEMO_VALUE_MAX = 64 };

struct memo_name {
	uint8_t bytes[MEMO_NAME_SIZE];
};

struct memo {
	struct memo_entry {
		struct memo_name name;
		uint8_t value[MEMO_VALUE_MAX];
	} entries[MEMO_ENTRIES];
	unsigned count, next; // a full cache replaces its oldest entry
};

// Names a result by its purpose and its inputs, which are written as for DERIVE.
#define MEMO_NAME(name, purpose, ...)                                                              \
	DERIVE((name)->bytes, MEMO_NAME_SIZE, "Blindrelay memo " purpose, __VA_ARGS__)

// Copies a value of `size` bytes, which may be 0. Returns false if the cache lacks it.
bool memo_get(const struct memo *memo, const struct memo_name *name, void *value, size_t size);
void memo_put(struct memo *memo, const struct memo_name *name, const void *value, size_t size);
