// SPDX-License-Identifier: BSD-3-Clause
// Tracks the rotation of identity keys. An identity key is the public key that identifies a person.
// The address book stores two things for each contact:
//
// - The contact's former keys.
// - Which of the user's own keys the contact knows. If the contact's software is too old to
//   support key rotation, the user must keep using that key with this contact.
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

// Returns true if the contact's software supports key rotation. The evidence is that the contact
// has sent a signed list of its keys, relays and devices (an account record).
bool contacts_is_follower(const struct contacts *book, const uint8_t *identity_key);
// Chooses the user's own keys for talking to a contact that does not support key rotation.
// `identity_key` is the contact's key, and `ring` holds the user's current and former keys. Returns
// the keys that the contact knows, or the oldest keys if that is not recorded.
const struct card_keys *contacts_known_keys(
	const struct contacts *book, const uint8_t *identity_key, const struct keyring *ring);
// Records that the peer `identity_key` knows `own_key`, one of the user's identity keys.
// `is_current` is false if `own_key` is a former key. Returns 0, or a negative errno and a reason
// in *why.
//
// Stores nothing if the peer supports key rotation. If the peer was already seen to use another of
// the user's keys, only the current key replaces it, because messages can arrive out of order.
int contacts_note_known(struct contacts_store *store, const uint8_t *identity_key,
	const uint8_t *own_key, bool is_current, struct reason *why);
