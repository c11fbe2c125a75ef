// SPDX-License-Identifier: BSD-3-Clause
// The grant: what the first device sends a new one, in letters of the kind 'd', or as a file if
// it is large. It holds the contacts, their marks and the identity. docs/client-formats.md has the
// format.
#pragma once

#include "endpoint/account/identity.h"

enum {
	GRANT_HASH_SIZE = 16,
	GRANT_PIECE = 14336,
	GRANT_PART_MAX = GRANT_HASH_SIZE + 4 + GRANT_PIECE,
	GRANT_PARTS_MAX = 60, // a relay takes so many large letters from one sender in an hour
	GRANT_LETTERS_MAX = GRANT_PARTS_MAX * GRANT_PIECE,
	GRANT_MAX = 320 << 20, // above the largest contacts and marks
};

// Holds secrets, so its owner calls grant_free.
struct grant {
	uint8_t *data;
	size_t size;
};

// Returns 0, or a negative errno and a message in error.
int grant_make(struct grant *out, const struct identity *identity, char error[RECORD_ERROR_SIZE]);
// Writes the data of one letter, and returns its size. Returns 0 behind the last part.
size_t grant_part(const struct grant *grant, unsigned number, uint8_t out[static GRANT_PART_MAX]);
void grant_free(struct grant *grant);

// Stores a part on a device that joins. The last one replaces its identity and its contacts.
// Ignores a part that does not fit. Returns 0, or an error of the storage.
int grant_take(
	struct identity *identity, const uint8_t *part, size_t size, char error[RECORD_ERROR_SIZE]);
// Takes a whole grant in the same way.
int grant_install(
	struct identity *identity, const struct grant *grant, char error[RECORD_ERROR_SIZE]);
