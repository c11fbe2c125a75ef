// SPDX-License-Identifier: BSD-3-Clause
// The number that two people compare to verify a contact card (docs/protocol/security.md). It is a
// hash of the card's keys: namespace id, identity key, delivery key and the relays' keys. It does
// not cover the relays' addresses.
#pragma once

#include "endpoint/contact.h"

enum { SAFETY_NUMBER_SIZE = 48 };

// Writes 8 groups of 5 decimal digits (132 bits), and returns text. Any thread.
const char *safety_number(const struct endpoint_contact *contact, char text[SAFETY_NUMBER_SIZE]);
