// SPDX-License-Identifier: BSD-3-Clause
// Updates a contact's relays and keys from its account record, the signed statement of its current
// keys, relays and devices. Also stores the record's rank. Of two records of one account, the
// record with the higher rank is valid.
#pragma once

#include "endpoint/account/account_heirs.h"
#include "endpoint/account/contacts_keys.h"

// Compares `record` with the highest-ranking account record that is known for the contact with this
// identity key. Returns how `record` ranks against the known record.
enum account_order contacts_compare(const struct contacts *book, const uint8_t *identity_key,
	const struct account_record *record);
// Returns the contact whose keys this account record claims to replace by new keys, or NULL.
const struct contacts_entry *contacts_find_replaced(
	const struct contacts *book, const struct account_record *record);
// Stores the rank of a contact's verified account record, if it exceeds the stored rank. If the
// record announces a change of the contact's card, also stores the new card `card`. Returns 0, or a
// negative errno and a reason.
int contacts_follow(struct contacts_store *store, const uint8_t *identity_key,
	const struct account_record *record, const struct endpoint_contact *card,
	struct reason *why);
// Returns true if `card` is an old card of a contact, which the contact's account record has
// replaced. The old card then stands for the contact's stored card.
bool contacts_is_former(const struct contacts *book, const struct endpoint_contact *card);
