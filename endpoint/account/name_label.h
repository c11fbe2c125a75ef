// SPDX-License-Identifier: BSD-3-Clause
// Chooses the name ("label") under which the contact list shows a person who was looked up by an
// @name. An @name is a user name that is registered at a relay, such as @alice@HOST or
// @alice@HOST#KEY. HOST is the relay, and KEY is the relay's public key.
//
// A label shows only what the lookup has verified. A lookup with KEY finds the relay by that key,
// so it does not verify HOST.
#pragma once

#include "endpoint/account/contacts.h"
#include "endpoint/account/name_address.h"

// Writes the label under which the contact list shows an @name that the user has entered:
//   - @alice@HOST keeps its form.
//   - @alice@HOST#KEY becomes @alice#KEY, with KEY cut to 132 bits.
//   - @alice@HOST#KEY becomes @alice@HOST instead if HOST and KEY match one of the user's own
//     relays. `self`, the user's contact card, lists those relays.
//
// If the label @alice@HOST would be too long, writes @alice#HASH, with a hash of the whole @name.
void name_label(const struct name_address *address, const struct endpoint_contact *self,
	char label[CONTACTS_NAME_MAX + 1]);
// Returns true if a contact name has the form @NAME@HOST.
bool name_label_has_host(const char *name);
// Repairs labels from release 0.3, which stored @NAME@HOST even if HOST was unverified or
// truncated. Changes such labels to @NAME#KEY or @NAME#HASH, in memory only.
//
// The file "names" (name_book.h) lists this device's past lookups, and so shows which HOST was
// verified. Does nothing if that file is unreadable. A label that is not in the file changes only
// if it may have been copied from another of the user's devices.
void name_label_correct(struct contacts *contacts);
