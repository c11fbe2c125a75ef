// SPDX-License-Identifier: BSD-3-Clause
// A user can replace the identity key (the public key that identifies the user) by a new one. This
// file tracks the former keys of contacts, and which of the user's own keys each contact knows. The
// latter matters because a contact who runs an older release cannot switch to new keys.
#pragma once

#include "endpoint/account/contacts.h"
#include "endpoint/account/keyring.h"

// Returns true if this is a former identity key of a contact, who has replaced it by a new one.
bool contacts_is_retired(const struct contacts *book, const uint8_t *identity_key);
// Returns the contact whose current or former identity key this is, or NULL.
const struct contacts_entry *contacts_find_account(
	const struct contacts *book, const uint8_t *identity_key);
// Copies to `out` one of the identity keys that a contact had before `identity_key`. `number`
// selects the key, starting at 0. Returns false if the contact has no more former keys.
bool contacts_former_key(const struct contacts *book, const uint8_t *identity_key, unsigned number,
	uint8_t out[static ENDPOINT_KEY_SIZE]);

// Returns true if the contact has sent an account record (a signed statement of its keys, relays
// and devices). Its program is then new enough to switch to the user's new keys.
bool contacts_is_follower(const struct contacts *book, const uint8_t *identity_key);
// Returns the user's own keys to use with the contact `identity_key`, whose release cannot switch
// to new keys. These are the keys that the contact knows. They are chosen from `ring`, the list of
// the user's current and former keys. If nothing is stored about the contact, returns the oldest.
const struct card_keys *contacts_known_keys(
	const struct contacts *book, const uint8_t *identity_key, const struct keyring *ring);
// Records that the peer `identity_key` knows the user by the user's key `own_key`. `is_current` is
// true for the user's current key, and false for a former one. Returns 0, or a negative errno and a
// reason in *why. Stores nothing in these cases:
//
// - The peer's release can switch to new keys.
// - `own_key` is a former key, and the peer has already used another one. Its messages may have
//   arrived out of order.
int contacts_note_known(struct contacts_store *store, const uint8_t *identity_key,
	const uint8_t *own_key, bool is_current, struct reason *why);
