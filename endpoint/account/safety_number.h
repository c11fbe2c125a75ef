// SPDX-License-Identifier: BSD-3-Clause
// Computes the safety number that two people compare to verify a contact card, which holds a user's
// public keys and relays. The number is a hash of the card's namespace id and all its keys,
// including the relays' keys. It does not cover the relays' addresses. See
// docs/protocol/security.md.
#pragma once

#include "endpoint/account/devices.h"

enum { SAFETY_NUMBER_SIZE = 48 };

// Writes 8 groups of 5 decimal digits (132 bits), and returns text. Any thread.
const char *safety_number(const struct endpoint_contact *contact, char text[SAFETY_NUMBER_SIZE]);
// Writes the number of a join code in the same way: 4 groups (66 bits) that cover both of its keys.
const char *safety_number_of_device(const struct device_code *code, char text[SAFETY_NUMBER_SIZE]);
