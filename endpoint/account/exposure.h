// SPDX-License-Identifier: BSD-3-Clause
// Decides which destinations a client may send packets to under a privacy setting. The same rules
// limit which destinations the client may look up in the DNS. No other code decides this. Pure
// functions, any thread.
#pragma once

#include <stdint.h>

struct contacts;
struct contacts_entry;

// The privacy settings, from the most permissive to the strictest.
enum privacy {
	PRIVACY_DIRECT, // the client may send to any destination, even the contact's host
	// The client may send to any relay, but not to the contact's host. The client setting
	// "relay-only" selects this value for one call or message. This value is never stored for a
	// contact.
	PRIVACY_RELAY_ONLY,
	PRIVACY_RELAY,
	PRIVACY_HIDDEN,
};

// The kinds of destination that see the user's IP address when the client sends to them.
enum exposure {
	// The user's relay as the first hop of an onion route. It does not learn which relay the
	// contact uses.
	EXPOSURE_FIRST_HOP,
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
// Returns the privacy setting for one call or message: the stricter of the contact's stored setting
// and what the caller requests. `hidden` requests PRIVACY_HIDDEN (onion routing), and `relay_only`
// requests PRIVACY_RELAY_ONLY.
enum privacy privacy_in_force(const struct contacts_entry *entry, bool hidden, bool relay_only);
// Returns the privacy setting for an incoming call, given the caller's authenticated public key. A
// contact gets its stored setting.
//
// An unknown caller gets the strictest setting that any contact has. Otherwise a contact could pose
// as a stranger to learn the user's IP address.
enum privacy privacy_of_caller(const struct contacts *book, const uint8_t *identity_key);
// Returns true if an incoming call may take a direct path, which shows the user's IP address. A
// stranger's call stays on the relay, unless the user has chosen `direct_strangers`.
bool exposure_allows_caller(
	const struct contacts *book, const uint8_t *identity_key, bool direct_strangers);

// Returns "direct", "relay" or "hidden".
const char *privacy_name(enum privacy privacy);
// Parses "direct", "relay" or "hidden", ignoring case. Returns false for any other word.
[[nodiscard]] bool privacy_parse(const char *word, enum privacy *out);
