// SPDX-License-Identifier: BSD-3-Clause
// Copies a user's data to a device that the user adds to the account. The copy is called a grant.
// It has the user's keys and relays, the contacts, and flags such as which keys are blocked.
//
// The user's first device sends the grant in parts. Each part is one letter: an encrypted message
// that a relay stores for an offline device. A grant that is too large for letters travels as a
// file. docs/protocol/client-formats.md has the format.
#pragma once

#include "endpoint/account/identity.h"

enum {
	GRANT_HASH_SIZE = 16,
	GRANT_PIECE = 14336,
	GRANT_PART_MAX = GRANT_HASH_SIZE + 4 + GRANT_PIECE,
	// Maximum number of parts in a grant. A larger grant is sent as a file instead of letters.
	// By default, a relay accepts this many large letters from one sender in an hour without a
	// proof of work.
	GRANT_PARTS_MAX = 60,
	GRANT_LETTERS_MAX = GRANT_PARTS_MAX * GRANT_PIECE,
	// Size limit of a grant in bytes. The largest possible list of contacts fits, with its
	// flags.
	GRANT_MAX = 320 << 20,
};

// The bytes of a grant. They include secret keys, so release them with grant_free.
struct grant {
	uint8_t *data;
	size_t size;
};

// Builds the grant for a new device. Returns 0, or a negative errno and a message in `error`.
int grant_make(struct grant *out, const struct identity *identity, char error[RECORD_ERROR_SIZE]);
// Writes part `number` of a grant, for one letter. Returns its size, or 0 past the last part.
size_t grant_part(const struct grant *grant, unsigned number, uint8_t out[static GRANT_PART_MAX]);
void grant_free(struct grant *grant);

// Stores one part of a grant on the new device. After the last part, the grant replaces the
// device's identity and contacts. Ignores a part with a wrong size or offset. Returns 0, or a
// negative errno and a message in `error`.
int grant_store_part(
	struct identity *identity, const uint8_t *part, size_t size, char error[RECORD_ERROR_SIZE]);
// Replaces the new device's identity and contacts by those in a whole grant. Returns 0, or an error
// of the storage.
int grant_install(
	struct identity *identity, const struct grant *grant, char error[RECORD_ERROR_SIZE]);
