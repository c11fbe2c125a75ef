// SPDX-License-Identifier: BSD-3-Clause
// A reply key gives one-time secrets for the letters of one device of one contact. It travels in
// the note of a letter, so no relay can withhold it (docs/protocol/letters.md).
//
// The key is a hash ratchet with 256 secrets for each second. It moves only forward, and far in few
// steps. So an old copy of a key reaches the secret that either side uses today.
//
// Plain functions of any thread.
#pragma once

#include "endpoint/mail/seed_tree.h"

enum {
	REPLY_SECRET_SIZE = SEED_TREE_SEED_SIZE,
	REPLY_PARTS = 5, // one for each byte of a position
	REPLY_KEY_SIZE = REPLY_PARTS * REPLY_SECRET_SIZE,
	REPLY_LOST_MAX = 4,
	REPLY_NOTE_MAX = 28 + 4 * REPLY_LOST_MAX + REPLY_KEY_SIZE,
};

#define REPLY_POSITION_MAX ((UINT64_C(1) << 8 * REPLY_PARTS) - 1)

struct reply_key {
	uint32_t id;       // 0: there is no key
	uint64_t position; // s since 1970, times 256; the secrets before it are gone
	uint8_t parts[REPLY_PARTS][REPLY_SECRET_SIZE];
};

// What a letter says about reply keys.
struct reply_note {
	uint32_t held_id; // of the recipient's key that the sender holds; 0: none
	uint64_t held_position;
	// The recipient's one-time items that earlier letters of this message have used.
	uint8_t lost_count;
	uint32_t lost[REPLY_LOST_MAX];
	uint16_t installation; // of the sender, as its bundles name it
	bool has_parts;
	struct reply_key key; // the sender's
};

// Makes a key at position 0.
void reply_key_start(struct reply_key *key, const uint8_t seed[static REPLY_SECRET_SIZE]);
// Wipes the secrets before this position. Returns false if they are gone already.
bool reply_key_advance(struct reply_key *key, uint64_t position);
// Derives the secret of a position. Returns false if it is gone. The caller wipes it.
bool reply_key_secret(
	const struct reply_key *key, uint64_t position, uint8_t out[static REPLY_SECRET_SIZE]);
// Read or write a position, and a key.
void reply_position_field(struct native_fields *f, uint64_t *position);
void reply_key_fields(struct native_fields *f, struct reply_key *key);

// Returns the size of the note.
size_t reply_note_build(uint8_t out[static REPLY_NOTE_MAX], struct reply_note *note);
// Returns 0 or -EBADMSG. The caller wipes *out.
[[nodiscard]] int reply_note_parse(const uint8_t *data, size_t size, struct reply_note *out);
