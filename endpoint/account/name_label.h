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

// Writes the label (the contact name) for an @name that the user has entered. `self` is the user's
// own contact card, of which only the relays are read.
//
//     entered                            label
//     @alice@HOST                        @alice@HOST
//     @alice@HOST#KEY                    @alice#KEY, with the first 132 bits of KEY
//     @alice@HOST#KEY, the user's relay  @alice@HOST
//
// If @alice@HOST is too long for a label, writes @alice#HASH, with a hash of the @name.
void name_label(const struct name_address *address, const struct endpoint_contact *self,
	char label[CONTACTS_NAME_MAX + 1]);
// Returns true if a contact name has the form @NAME@HOST.
bool name_label_has_host(const char *name);
// Repairs the contact names that release 0.3 stored as @NAME@HOST with an unverified or truncated
// HOST. Renames such contacts to @NAME#KEY or @NAME#HASH, in memory only.
//
// The stored results of earlier lookups (name_book.h) show whether HOST was verified. If they
// cannot be read, nothing changes. A contact without a lookup result is renamed only if it may have
// been copied from another of the user's devices.
void name_label_correct(struct contacts *contacts);
