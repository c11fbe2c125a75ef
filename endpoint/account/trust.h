// SPDX-License-Identifier: BSD-3-Clause
// The one trust check: decides whether a call or a message of a peer is admitted, and under which
// name. Pure functions of any thread.
#pragma once

#include "endpoint/account/contacts.h"

enum trust {
	TRUST_CONTACT,         // admitted under the contact's name
	TRUST_STRANGER,        // admitted without a name
	TRUST_UNKNOWN_REFUSED, // a stranger, with TRUST_KNOWN_ONLY
	TRUST_BLOCKED,         // the user has blocked this key, or its owner has replaced it
	TRUST_CHANGED,         // a contact's delivery key with another identity key
	TRUST_DOWNGRADED,      // the X25519 handshake where the hybrid one is required
};

enum {
	TRUST_KNOWN_ONLY = 1,  // refuses strangers
	TRUST_HYBRID_ONLY = 2, // refuses the X25519 handshake from all peers
	TRUST_INVITATION = 4,  // the handshake is still to come, so X25519 is no downgrade
};

// Judges a peer by the keys that it has proven. identity_key is NULL after the X25519 handshake,
// which proves only the delivery key. peer is NULL if only the identity key was proven.
// Sets *entry, unless entry is NULL, to the contact that the result is about, or to NULL for a
// stranger. If several refusals apply, the order is: blocked, changed, unknown, downgraded.
enum trust trust_check(const struct contacts *contacts, const uint8_t *identity_key,
	const struct endpoint_peer *peer, unsigned flags, const struct contacts_entry **entry);

// Returns true for TRUST_CONTACT and TRUST_STRANGER.
bool trust_admits(enum trust trust);
