// SPDX-License-Identifier: BSD-3-Clause
// What the book knows about replaced keys: those of contacts, and which of the user's own keys a
// contact knows. A contact with a released program cannot follow to new ones.
#pragma once

#include "endpoint/account/contacts.h"
#include "endpoint/account/keyring.h"

// Returns true if a contact has replaced this identity key.
bool contacts_is_retired(const struct contacts *book, const uint8_t *identity_key);
// Returns the contact who has this identity key or has replaced it, or NULL.
const struct contacts_entry *contacts_find_account(
	const struct contacts *book, const uint8_t *identity_key);
// Writes one of a contact's replaced keys. Returns false behind the last one.
bool contacts_former_key(const struct contacts *book, const uint8_t *identity_key, unsigned number,
	uint8_t out[static ENDPOINT_KEY_SIZE]);

// Returns true if the contact has shown a record, and so follows ours.
bool contacts_follows(const struct contacts *book, const uint8_t *identity_key);
// Returns the own keys that this contact knows without following.
const struct card_keys *contacts_known_keys(
	const struct contacts *book, const uint8_t *identity_key, const struct keyring *ring);
// Notes which own key a person uses, unless it follows. A former key replaces only a guess, because
// letters come in any order. Returns 0, or a negative errno and a reason.
int contacts_note_known(struct contacts_store *store, const uint8_t *identity_key,
	const uint8_t *own_key, bool is_current, struct reason *why);
