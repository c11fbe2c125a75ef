// SPDX-License-Identifier: BSD-3-Clause
// Parses contact cards (a user's public keys and relays, as text) that the client has stored.
#pragma once

#include "endpoint/contact.h"

// Parses a card from the client's own storage. Works as endpoint_contact_parse, but does not check
// that the keys are curve points. That check would take nearly all of the parsing time, and was
// already made when the card was stored.
[[nodiscard]] int contact_parse_stored(const char *text, struct endpoint_contact *out);
