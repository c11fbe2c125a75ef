// SPDX-License-Identifier: BSD-3-Clause
// Updates a contact's stored card (its public keys and relays) from its account record. That record
// is the contact's signed statement of its current keys, relays and devices. Each record has a
// rank, a version by which the records of one account are ordered. The record with the highest rank
// is valid, and the contacts book stores that rank.
#pragma once

#include "endpoint/account/account_heirs.h"
#include "endpoint/account/contacts_keys.h"

// Compares `record` with the newest known account record of the contact `identity_key`. Returns
// whether `record` is older, the same or newer. Returns ACCOUNT_FOREIGN if it belongs to another
// account, or conflicts with the known record.
enum account_order contacts_compare(const struct contacts *book, const uint8_t *identity_key,
	const struct account_record *record);
// If `record` announces new keys, returns the contact whose stored keys it claims to replace.
// Returns NULL if there is no such contact.
const struct contacts_entry *contacts_find_replaced(
	const struct contacts *book, const struct account_record *record);
// Applies a verified account record to the contact `identity_key`, if the record is newer than the
// known one. Stores the record's version (rank). If the record announces new keys or relays, also
// replaces the contact's card by `card`. Returns 0, or a negative errno and a reason in *why.
int contacts_follow(struct contacts_store *store, const uint8_t *identity_key,
	const struct account_record *record, const struct endpoint_contact *card,
	struct reason *why);
// Returns true if `card` is an old card of a contact, which the contact's account record has
// replaced. The caller can then use the contact's stored card in its place.
bool contacts_is_former(const struct contacts *book, const struct endpoint_contact *card);
