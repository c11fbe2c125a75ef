// SPDX-License-Identifier: BSD-3-Clause
// A user name that is registered at a relay, as people write it: @alice, @alice@HOST[:PORT], or
// @alice@HOST[:PORT]#KEY. HOST is the relay, and KEY is the relay's public key. Pure functions.
#pragma once

#include "endpoint/contact.h"

enum { NAME_LEAST = 3, NAME_MOST = 30, NAME_ADDRESS_SIZE = 352 };

struct name_address {
	char name[NAME_MOST + 1]; // in lower case
	// The relay at which the name is registered. For a plain @alice, `relay` has no addresses,
	// which means the user's own first relay.
	struct endpoint_contact_relay relay;
};

// Returns true if the text begins with @, after blanks.
bool name_address_has_at_prefix(const char *text);
// Parses a name such as @alice@HOST. The leading @ may be missing. Returns NULL on success, or else
// a message that says what is wrong.
const char *name_address_parse(const char *text, struct name_address *out);
// Writes a name in its canonical form, and returns text.
char *name_address_format(const struct name_address *address, char text[NAME_ADDRESS_SIZE]);
