// SPDX-License-Identifier: BSD-3-Clause
// Updates a contact's stored card (its public keys and relays) from its account record. That record
// is the contact's signed statement of its current keys, relays and devices. Each record has a
// rank, a version by which the records of one account are ordered. The record with the highest rank
// is valid, and the contacts book stores that rank.
#pragma once

#include "endpoint/account/account_heirs.h"
#include "endpoint/account/contacts_keys.h"

// Compares `record` with the highest-ranking account record that is known for the contact with this
// identity key. Returns whether `record` is older, the same, newer, or foreign to that account.
enum account_order contacts_compare(const struct contacts *book, const uint8_t *identity_key,
	const struct account_record *record);
// If `record` announces new keys, returns the contact whose stored keys it claims to replace.
// Returns NULL if there is no such contact.
const struct contacts_entry *contacts_find_replaced(
	const struct contacts *book, const struct account_record *record);
// Stores the rank of a contact's verified account record, if it exceeds the stored rank. If the
// record announces a change of the contact's card, also stores the new card `card`. Returns 0, or a
// negative errno and a reason.
int contacts_follow(struct contacts_store *store, const uint8_t *identity_key,
	const struct account_record *record, const struct endpoint_contact *card,
	struct reason *why);
// Returns true if `card` is an old card of a contact, which the contact's account record has
// replaced. The caller can then use the contact's stored card in its place.
bool contacts_is_former(const struct contacts *book, const struct endpoint_contact *card);
