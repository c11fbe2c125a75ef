// SPDX-License-Identifier: BSD-3-Clause
// Tracks key replacement: the former keys of contacts, and which of the user's keys each contact
// knows. A contact who runs an older release cannot switch to the user's new keys.
#pragma once

#include "endpoint/account/contacts.h"
#include "endpoint/account/keyring.h"

// Returns true if a contact has replaced this identity key.
bool contacts_is_retired(const struct contacts *book, const uint8_t *identity_key);
// Returns the contact who has this identity key or has replaced it, or NULL.
const struct contacts_entry *contacts_find_account(
	const struct contacts *book, const uint8_t *identity_key);
// Copies to `out` one of the identity keys that a contact had before `identity_key`. `number`
// selects the key, starting at 0. Returns false if the contact has no more former keys.
bool contacts_former_key(const struct contacts *book, const uint8_t *identity_key, unsigned number,
	uint8_t out[static ENDPOINT_KEY_SIZE]);

// Returns true if the contact has sent an account record. Its program is then new enough to switch
// to the user's new keys.
bool contacts_follows(const struct contacts *book, const uint8_t *identity_key);
// Returns the set of the user's keys in `ring` that the contact with this identity key knows. Use
// it for a contact whose program cannot switch to new keys. If nothing is stored about the contact,
// returns the oldest set.
const struct card_keys *contacts_known_keys(
	const struct contacts *book, const uint8_t *identity_key, const struct keyring *ring);
// Stores that the peer `identity_key` knows the user under the identity key `own_key`. is_current:
// `own_key` is the user's current key. Stores nothing if the peer's program can switch to new keys.
// A former key overwrites only an entry that was guessed, because letters arrive in any order.
// Returns 0, or a negative errno and a reason.
int contacts_note_known(struct contacts_store *store, const uint8_t *identity_key,
	const uint8_t *own_key, bool is_current, struct reason *why);
