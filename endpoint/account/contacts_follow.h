// SPDX-License-Identifier: BSD-3-Clause
// Updates a contact's stored card (its public keys and relays) when the contact sends a newer
// account record. An account record is a signed list of a person's current keys, relays and
// devices. The contacts book stores the version ("rank") of each contact's newest record.
#pragma once

#include "endpoint/account/account_heirs.h"
#include "endpoint/account/contacts_keys.h"

// Compares `record` with the newest known account record of the contact `identity_key`. Returns
// whether `record` is older, the same or newer. Returns ACCOUNT_FOREIGN if it belongs to another
// account, or conflicts with the known record.
enum account_order contacts_compare(const struct contacts *book, const uint8_t *identity_key,
	const struct account_record *record);
// If `record` announces a key change, returns the contact that is still stored under the old key.
// Otherwise returns NULL. Does not verify the record.
const struct contacts_entry *contacts_find_replaced(
	const struct contacts *book, const struct account_record *record);
// Updates the contact `identity_key` from a verified account record. `card` is the card that the
// record contains. Stores the record's version, and also `card` if the keys or relays have changed.
// Does nothing unless the record is newer than the stored version. Returns 0, or a negative errno
// and a reason in *why.
int contacts_follow(struct contacts_store *store, const uint8_t *identity_key,
	const struct account_record *record, const struct endpoint_contact *card,
	struct reason *why);
// Returns true if `card` is an old card of a contact, which the contact's account record has
// replaced. The caller can then use the contact's stored card in its place.
bool contacts_is_former(const struct contacts *book, const struct endpoint_contact *card);
