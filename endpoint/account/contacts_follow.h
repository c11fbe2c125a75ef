// SPDX-License-Identifier: BSD-3-Clause
// Keeps the rank of each contact's account record, and follows the contact's moves.
#pragma once

#include "endpoint/account/account_record.h"
#include "endpoint/account/contacts.h"

struct account_rank contacts_rank(const struct contacts *book, const uint8_t *identity_key);
// Stores the rank of a verified record if it is higher. If the record names a move, stores its card
// too. Returns 0, or a negative errno and a reason.
int contacts_follow(struct contacts_store *store, const struct account_record *record,
	const struct endpoint_contact *card, struct reason *why);
// Returns true if a record has replaced this card. It then stands for the contact's stored card.
bool contacts_is_former(const struct contacts *book, const struct endpoint_contact *card);
