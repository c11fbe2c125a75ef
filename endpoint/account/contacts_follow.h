// SPDX-License-Identifier: BSD-3-Clause
// Keeps a contact's stored card up to date when the contact changes keys or relays.
//
//    card             a person's public keys and relays
//    account record   a signed, versioned list of a person's current keys, relays and devices
//
// Contacts send their account records to the user. The address book remembers the newest version
// from each contact.
#pragma once

#include "endpoint/account/account_heirs.h"
#include "endpoint/account/contacts_keys.h"

// Compares `record` with the newest account record known from a contact. `identity_key` is the
// contact's public key. Returns ACCOUNT_OLDER, ACCOUNT_SAME or ACCOUNT_NEWER. Returns
// ACCOUNT_FOREIGN if `record` belongs to another account, or conflicts with the known record.
enum account_order contacts_compare(const struct contacts *book, const uint8_t *identity_key,
	const struct account_record *record);
// Returns when the contact has signed its newest known record, as account_rank_number does.
uint32_t contacts_record_time(const struct contacts *book, const uint8_t *identity_key);
// If `record` announces a key change, returns the contact that is still stored under the old key.
// Otherwise returns NULL. Does not verify the record.
const struct contacts_entry *contacts_find_replaced(
	const struct contacts *book, const struct account_record *record);
// Applies an account record to the contact whose public key is `identity_key`. The caller must have
// verified the record, and passes the record's card as `card`.
//
// If the record is newer than the stored version, stores the new version. If the contact has
// changed keys or relays, also stores `card`. Ignores a record that is not newer. Returns 0, or a
// negative errno and a reason in *why.
int contacts_follow(struct contacts_store *store, const uint8_t *identity_key,
	const struct account_record *record, const struct endpoint_contact *card,
	struct reason *why);
// Returns true if `card` is an old card of a contact, which the contact's account record has
// replaced. The caller can then use the contact's stored card in its place.
bool contacts_is_former(const struct contacts *book, const struct endpoint_contact *card);
