// SPDX-License-Identifier: BSD-3-Clause
// The client's only trust check. It decides whether a call or a message of a peer is admitted, and
// under which name. A peer has two public keys. Its identity key identifies it, and its addresses
// are derived from its delivery key. The handshake is either hybrid (post-quantum) or X25519 alone.
// The functions have no state, and any thread may call them.
#pragma once

#include "endpoint/account/contacts.h"

enum trust {
	TRUST_CONTACT,         // admitted under the contact's name
	TRUST_STRANGER,        // admitted without a name
	TRUST_UNKNOWN_REFUSED, // refused: a stranger, and the flag TRUST_KNOWN_ONLY is set
	TRUST_BLOCKED, // refused: the user has blocked this key, or its owner has replaced it
	// Refused: the peer shows a contact's delivery key, but not that contact's identity key.
	TRUST_CHANGED,
	TRUST_DOWNGRADED, // refused: the peer used X25519 alone, but hybrid is required
};

enum {
	TRUST_KNOWN_ONLY = 1,  // refuses strangers
	TRUST_HYBRID_ONLY = 2, // refuses the X25519 handshake from all peers
	// The check is for a call's first message (the invitation), which comes before the hybrid
	// handshake. The peer is then not refused for using X25519 alone.
	TRUST_INVITATION = 4,
};

// Decides from a peer's authenticated keys whether its call or message is admitted. flags:
// TRUST_KNOWN_ONLY, TRUST_HYBRID_ONLY, TRUST_INVITATION. identity_key is NULL after the X25519
// handshake, which proves only the delivery key. `peer` holds the delivery key, and is NULL if only
// the identity key was proven. Sets *entry, unless entry is NULL, to the contact that the result is
// about, or to NULL for a stranger. If several refusals apply, the order is: blocked, changed,
// unknown, downgraded.
enum trust trust_check(const struct contacts *contacts, const uint8_t *identity_key,
	const struct endpoint_peer *peer, unsigned flags, const struct contacts_entry **entry);

// Returns true for TRUST_CONTACT and TRUST_STRANGER.
bool trust_admits(enum trust trust);
