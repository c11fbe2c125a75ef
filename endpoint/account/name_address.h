// SPDX-License-Identifier: BSD-3-Clause
// A name as people write it: @alice, @alice@HOST[:PORT], or @alice@HOST[:PORT]#KEY. Pure functions.
#pragma once

#include "endpoint/contact.h"

enum { NAME_LEAST = 3, NAME_MOST = 30, NAME_ADDRESS_SIZE = 352 };

struct name_address {
	char name[NAME_MOST + 1]; // in lower case
	// The relay that holds the name. If it has no address, the user's first relay is meant.
	struct endpoint_contact_relay relay;
};

// Returns true if the text begins with @, after blanks.
bool name_address_has_at_prefix(const char *text);
// Parses a name such as @alice@HOST. The leading @ may be missing. Returns NULL on success, or else
// a message that says what is wrong.
const char *name_address_parse(const char *text, struct name_address *out);
// Writes the canonical form of an address, and returns text.
char *name_address_format(const struct name_address *address, char text[NAME_ADDRESS_SIZE]);
