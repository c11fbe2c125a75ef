// SPDX-License-Identifier: BSD-3-Clause
// Chooses the transport for sending a message, and the next transport if that one fails. Only the
// failures in enum route_failure allow another try. Any other failure, such as a wrong identity
// key, is final. The functions have no side effects.
//
// - Letter: a message that the contact's relay stores until the contact fetches it.
// - Circuit: an onion-routed path through several relays.
// - Hidden message: a message that is sent by onion routing, to hide the user's IP address.
#pragma once

#include "endpoint/account/exposure.h"
#include "endpoint/contact.h"

enum {
	// Files of at least this many bytes try a direct path. Smaller files go through the relay,
	// which is ready sooner.
	ROUTE_DIRECT_LEAST = 1 << 20,
	// Bytes of text that fit into one cell (fixed-size packet) of a circuit of four relays.
	ROUTE_CELL_TEXT_MAX = 860,
	ROUTE_NO_RELAY = ENDPOINT_CONTACT_RELAYS_MAX,
};

enum route_transport {
	ROUTE_NONE,    // nothing is left to try
	ROUTE_DIRECT,  // QUIC on the best network path between the two clients
	ROUTE_RELAY,   // through a relay to a contact who is online
	ROUTE_BOX,     // one onion-routed packet (mesh/box.h)
	ROUTE_CIRCUIT, // through circuits to a contact who is online
	ROUTE_LETTER,  // a message that the contact's relay stores
	ROUTE_LAN,     // QUIC on the local network, without any relay
};

// Why a transport has failed. The values are negative, so that one int can hold either such a
// failure or an enum br_result.
enum route_failure {
	ROUTE_UNUSABLE = -1,    // this transport cannot be used to reach the contact
	ROUTE_UNREACHABLE = -2, // the relay does not answer, or refuses
	ROUTE_ABSENT = -3,      // the contact is not registered at that relay
	ROUTE_SILENT = -4,      // the contact does not answer
	ROUTE_GONE = -5,        // the contact has disconnected during a file transfer
	ROUTE_DEVICES = -6,     // the contact has several devices, and only letters reach all
};

struct route_message {
	const struct endpoint_contact *from, *to;
	unsigned flags; // the BR_* flags of client.h
	// Our privacy setting for this contact, which says who may see our IP address. BR_HIDDEN in
	// `flags` overrides it.
	enum privacy privacy;
	uint64_t size;
	bool is_text;
	bool may_use_lan;
	// We have a key from an earlier handshake with the contact (account/threads.h).
	bool has_thread;
	// The hybrid (post-quantum) handshake is required, because the contact has used it before
	// or the user demands it.
	bool hybrid_only;
	// The user has set a time-out. If the contact stays silent at one relay for that long, no
	// other relay is tried.
	bool has_timeout;
	bool has_devices; // the contact is known to have several devices
	bool is_late;     // the time limit that the user has set for sending has passed
};

struct route {
	enum route_transport transport;
	// Index of our own relay through which we send. ROUTE_NO_RELAY if we send straight to the
	// contact's relay.
	unsigned own;
	unsigned its; // index of the contact's relay to use
	// True if the caller may give up early on this attempt. That is so if another attempt will
	// follow, or if a relay has already answered in an earlier attempt.
	bool has_other;
	bool may_store; // if the contact is offline, the message is sent as a letter
	// If true, the message goes through the relay or circuit as a single datagram, without a
	// handshake.
	bool datagram;
	bool boxed; // the message was already sent by ROUTE_BOX, and no receipt has come
	// If true, no relay is left to try, so ROUTE_LAN searches longer for the contact.
	bool lan_is_last;
	// Bit n is set if we have tried the contact's relay n through a circuit, and the contact
	// was offline there or did not answer.
	unsigned absent;
	// Bit n of these masks stands for the contact's relay n.
	// - asked: we have already considered relay n for this message.
	// - unpassed: our own relays cannot forward to relay n. A direct connection to it is still
	//   to be tried, if our privacy setting allows that.
	unsigned asked, unpassed;
	enum route_failure failure; // the most informative failure so far
	// For a hidden message: how many combinations of our relay and the contact's relay were
	// tried.
	unsigned pair;
};

// Checks whether `its`, a relay of the contact, is also one of our own relays. Returns the index in
// self->relays, or ROUTE_NO_RELAY. Two relays match if they share the key or an address.
unsigned route_own_relay(
	const struct endpoint_contact *self, const struct endpoint_contact_relay *its);

// Returns the first transport to try for a message.
struct route route_first(const struct route_message *message);
// Returns the transport to try after `route` has failed with `failure`, or a route with ROUTE_NONE.
struct route route_next(
	const struct route_message *message, struct route route, enum route_failure failure);
