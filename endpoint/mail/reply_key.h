// SPDX-License-Identifier: BSD-3-Clause
// A reply key is a prekey for one device of one contact. It travels in the note of a letter, so no
// relay can withhold it (docs/protocol/letters.md).
//
// Several letters can be written before the next answer. So each letter also takes one of the key's
// one-time secrets, which the owner wipes when it answers. No secret follows from another.
//
// Plain functions of any thread.
#pragma once

#include "endpoint/mail/pqxdh.h"
#include "lib/wire/native_fields.h"

enum {
	REPLY_SECRETS = 64, // of one key; the last one serves all further letters
	REPLY_LOST_MAX = 4,
	REPLY_KEY_SIZE = 4 + 2 + 2 * PQXDH_KEY_SIZE + MLKEM1024_PUBLIC_SIZE,
	REPLY_NOTE_MAX = 7 + 4 * REPLY_LOST_MAX + REPLY_KEY_SIZE,
};

// What the contact gets of a key.
struct reply_key {
	uint32_t number;       // not 0; a later key has a higher one
	uint16_t installation; // of the owner, as its bundles name it
	uint8_t x25519[PQXDH_KEY_SIZE], kem[MLKEM1024_PUBLIC_SIZE];
	uint8_t seed[PQXDH_KEY_SIZE]; // secret; gives the one-time secrets
};

// What a letter says about reply keys.
struct reply_note {
	uint32_t held; // the number of the recipient's key that the sender holds; 0: none
	uint8_t used;  // how many of that key's secrets the sender has used
	// The recipient's one-time items that earlier letters of this message have used.
	uint8_t lost_count;
	uint32_t lost[REPLY_LOST_MAX];
	bool has_key;
	struct reply_key key; // the sender's
};

// Reads or writes a key.
void reply_key_fields(struct native_fields *f, struct reply_key *key);
// Derives the one-time secret `index`, from 0. The caller wipes it.
void reply_key_secret(const uint8_t seed[static PQXDH_KEY_SIZE], uint8_t index,
	uint8_t out[static PQXDH_KEY_SIZE]);

// Returns the size of the note.
size_t reply_note_build(uint8_t out[static REPLY_NOTE_MAX], struct reply_note *note);
// Returns 0 or -EBADMSG. The caller wipes *out.
int reply_note_parse(const uint8_t *data, size_t size, struct reply_note *out);
