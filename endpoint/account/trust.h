// SPDX-License-Identifier: BSD-3-Clause
// Decides whether the client accepts a peer's call or message, and which contact the peer is. No
// other code decides this. The functions have no state, and any thread may call them.
//
// A peer has two public keys. The identity key says who the peer is, and the delivery key is used
// to route messages to it. The hybrid (post-quantum) handshake authenticates both keys. The plain
// X25519 handshake authenticates only the delivery key.
#pragma once

#include "endpoint/account/contacts.h"

enum trust {
	TRUST_CONTACT,         // accepted: the peer is one of the user's contacts
	TRUST_STRANGER,        // accepted, although the peer is not a contact
	TRUST_UNKNOWN_REFUSED, // refused: a stranger, and the flag TRUST_KNOWN_ONLY is set
	// Refused: the user has blocked the peer, or the peer shows an old key that a contact has
	// replaced.
	TRUST_BLOCKED,
	// Refused: the peer shows a contact's delivery key, but not that contact's identity key.
	TRUST_CHANGED,
	TRUST_DOWNGRADED, // refused: the peer used X25519 alone, but hybrid is required
};

enum {
	TRUST_KNOWN_ONLY = 1,  // refuses strangers
	TRUST_HYBRID_ONLY = 2, // refuses the X25519 handshake from all peers
	// Accepts plain X25519 even from a contact that has used the hybrid handshake before. Pass
	// this flag when checking an incoming call request, because a call runs the hybrid
	// handshake only later. TRUST_HYBRID_ONLY overrides this flag.
	TRUST_INVITATION = 4,
};

// Decides whether to accept a peer's call or message. Pass only keys that were authenticated.
//     identity_key   the peer's identity key, or NULL
//     peer           holds the peer's delivery key, or is NULL
//     flags          any of TRUST_KNOWN_ONLY, TRUST_HYBRID_ONLY and TRUST_INVITATION
//     entry          receives the matching contact, or NULL for a stranger; may itself be NULL
// If several refusals apply, returns the first of TRUST_BLOCKED, TRUST_CHANGED,
// TRUST_UNKNOWN_REFUSED and TRUST_DOWNGRADED.
enum trust trust_check(const struct contacts *contacts, const uint8_t *identity_key,
	const struct endpoint_peer *peer, unsigned flags, const struct contacts_entry **entry);

// Returns true for TRUST_CONTACT and TRUST_STRANGER.
bool trust_admits(enum trust trust);
