// SPDX-License-Identifier: BSD-3-Clause
// The number that people compare to verify a card (docs/protocol/security.md). It covers the
// namespace id, the identity key, the delivery key and the keys of the relays, but no address of a
// relay.
#pragma once

#include "endpoint/contact.h"

enum { SAFETY_NUMBER_SIZE = 48 };

// Writes 8 groups of 5 decimal digits (132 bits), and returns text. Any thread.
const char *safety_number(const struct endpoint_contact *contact, char text[SAFETY_NUMBER_SIZE]);
