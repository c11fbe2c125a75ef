// SPDX-License-Identifier: BSD-3-Clause
// A label is the name under which the contacts book stores a person who was found by an @name. The
// label has only those parts of the @name that the lookup has verified.
//
// If an @name includes a relay's key, the lookup goes to the relay with that key, and never
// contacts the host. So the owner of @alice@HOST#KEY appears as @alice#KEY, unless host and key
// belong to one of the user's relays. The label has 132 bits of the key. If an address is too long
// for a label, its hash takes the key's place.
#pragma once

#include "endpoint/account/contacts.h"
#include "endpoint/account/name_address.h"

// Writes the label (the contact name) for an @name that the user has entered. self: the user's
// card, of which only the relays are read.
void name_label(const struct name_address *address, const struct endpoint_contact *self,
	char label[CONTACTS_NAME_MAX + 1]);
// Returns true if a contact name has the form @NAME@HOST.
bool name_label_has_host(const char *name);
// Corrects contact names that release 0.3 has built from an unverified or truncated host name.
// Renames such contacts in memory, and marks the other names of the form @NAME@HOST as verified. A
// device that has joined the identity trusts only these marks and its own lookups. Changes nothing
// if the record "names" cannot be read.
void name_label_correct(struct contacts *contacts);
