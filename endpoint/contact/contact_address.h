// SPDX-License-Identifier: BSD-3-Clause
// Compares the relays that contact cards list. A card holds a user's public keys and relays. This
// header is internal to the library. Any thread may call the functions.
#pragma once

#include "endpoint/contact.h"

// Returns true if the relay has this address or name, with this port.
bool contact_relay_has_address(
	const struct endpoint_contact_relay *relay, const struct endpoint_contact_address *address);
// Returns true if two relays have the same list of addresses, and also the same key or both no key.
bool contact_relay_equals(
	const struct endpoint_contact_relay *a, const struct endpoint_contact_relay *b);
// Returns true if `a` and `b` are the same relay: they share an address or have the same key.
bool contact_same_relay(
	const struct endpoint_contact_relay *a, const struct endpoint_contact_relay *b);
