// SPDX-License-Identifier: BSD-3-Clause
// A label is the name under which the contacts book stores a person who was found by an @name. An
// @name is a user name that is registered at a relay. The label has only those parts of the @name
// that the lookup has verified.
//
// If an @name includes a relay's key, the lookup goes to the relay with that key, and never
// contacts HOST. So HOST is not verified, and @alice@HOST#KEY gets the label @alice#KEY. HOST stays
// only if host and key belong to one of the user's own relays. The label has 132 bits of the key.
// If @alice@HOST is too long for a label, the label is @alice#HASH, with a hash of the @name.
#pragma once

#include "endpoint/account/contacts.h"
#include "endpoint/account/name_address.h"

// Writes the label (the contact name) for an @name that the user has entered. `self` is the user's
// own contact card, of which only the relays are read.
void name_label(const struct name_address *address, const struct endpoint_contact *self,
	char label[CONTACTS_NAME_MAX + 1]);
// Returns true if a contact name has the form @NAME@HOST.
bool name_label_has_host(const char *name);
// Corrects the contact names of the form @NAME@HOST that release 0.3 has stored with an unverified
// or truncated HOST. Renames such contacts in memory, and marks the other names of that form as
// verified. A device that was added to the user's identity may have got names from another device.
// It therefore keeps a HOST only if the name has that mark, or if its own lookup confirms it.
// Changes nothing if the stored lookups (name_book.h) cannot be read.
void name_label_correct(struct contacts *contacts);
