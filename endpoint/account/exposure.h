// SPDX-License-Identifier: BSD-3-Clause
// Decides which destinations a client may send packets to under a privacy setting. No other code
// decides this. The decision also says whether the client may look the destination up in the DNS.
// Pure functions, any thread.
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct contacts;
struct contacts_entry;

// The privacy settings, from the most permissive to the strictest.
enum privacy {
	PRIVACY_DIRECT,
	// The contact's setting is "direct", but the option "relay-only" applies to this call or
	// message. This value is never stored.
	PRIVACY_RELAY_ONLY,
	PRIVACY_RELAY,
	PRIVACY_HIDDEN,
};

// The kinds of destination that see the user's IP address when the client sends to them.
enum exposure {
	EXPOSURE_FIRST_HOP, // the user's relay; it does not learn the contact's relay
	EXPOSURE_OWN_RELAY, // the user's relay, when it forwards to the contact's relay
	// The contact's relay. The client sends there directly only if none of the user's relays
	// can forward to it. The client then warns the user.
	EXPOSURE_ITS_RELAY,
	// The contact's own host. This includes giving ICE candidates to the contact, and mapping
	// router ports for the contact.
	EXPOSURE_CONTACT,
};

bool exposure_allows(enum privacy privacy, enum exposure destination);

// Returns a contact's stored privacy setting, or PRIVACY_DIRECT for a stranger (entry is NULL).
enum privacy privacy_of(const struct contacts_entry *entry);
// Returns the privacy setting for one operation, such as a call or a message. This is the contact's
// stored setting, unless the operation asks for more. `hidden` asks for onion circuits (the flag
// BR_HIDDEN), and `relay_only` forbids direct packets to the contact.
enum privacy privacy_in_force(const struct contacts_entry *entry, bool hidden, bool relay_only);
// Returns the privacy setting for an incoming call from this authenticated identity key. A stranger
// gets the strictest setting of any contact, because a contact could call under a new identity.
enum privacy privacy_of_caller(const struct contacts *book, const uint8_t *identity_key);

// Returns "direct", "relay" or "hidden".
const char *privacy_name(enum privacy privacy);
// Parses "direct", "relay" or "hidden", ignoring case. Returns false for any other word.
bool privacy_parse(const char *word, enum privacy *out);
