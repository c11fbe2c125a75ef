// SPDX-License-Identifier: BSD-3-Clause
// Cards from the client's own storage.
#pragma once

#include "endpoint/contact.h"

// Parses a card from the client's own storage. Works as endpoint_contact_parse, but does not check
// that the keys are curve points. That check takes nearly all of the time, and the card has passed
// it before it was stored.
int contact_parse_stored(const char *text, struct endpoint_contact *out);
