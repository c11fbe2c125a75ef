// SPDX-License-Identifier: BSD-3-Clause
// The setting "introduce": a recipient becomes a contact, and gets the user's card before a letter.
// That repeats once an hour, until a receipt shows that the contact has stored the card. Without
// the setting, these functions do nothing.
#pragma once

#include "endpoint/client/base/operation.h"

// Stores op->contact, unless it is a contact. Only contacts get receipts and repeated letters.
int introduction_store(struct operation *op);
// Returns true if op->contact has to get the card now.
bool introduction_is_due(struct operation *op, const struct contacts *book);
// Notes that the relay of op->contact has taken the card.
void introduction_note(struct operation *op);
// Notes a receipt of this identity.
void introduction_confirm(
	struct operation *op, const struct contacts *book, const uint8_t *identity_key);
