// SPDX-License-Identifier: BSD-3-Clause
// Chooses the contact name ("label") for a person whom the user has looked up by an @name. An @name
// is a user name that is registered at a relay. HOST is that relay, and KEY is its public key. A
// label shows only what the lookup has verified:
//
//     @name             label
//     @alice@HOST       @alice@HOST
//     @alice@HOST#KEY   @alice#KEY, with the first 132 bits of KEY
//
// The second label omits HOST, because that lookup finds the relay by KEY and never contacts HOST.
// If HOST and KEY belong to one of the user's own relays, the label is @alice@HOST. If @alice@HOST
// is too long for a label, the label is @alice#HASH, with a hash of the @name.
#pragma once

#include "endpoint/account/contacts.h"
#include "endpoint/account/name_address.h"

// Writes the label (the contact name) for an @name that the user has entered. `self` is the user's
// own contact card, of which only the relays are read.
void name_label(const struct name_address *address, const struct endpoint_contact *self,
	char label[CONTACTS_NAME_MAX + 1]);
// Returns true if a contact name has the form @NAME@HOST.
bool name_label_has_host(const char *name);
// Repairs contact names from release 0.3, which could store @NAME@HOST with an unverified or
// truncated HOST. Compares each such name with the stored lookup results (name_book.h). Renames the
// contact in memory if HOST was not verified, and otherwise flags the name as checked.
//
// A name without a lookup result normally stays. It loses its HOST if it may have been copied from
// another of the user's devices. Changes nothing if the lookup results cannot be read.
void name_label_correct(struct contacts *contacts);
