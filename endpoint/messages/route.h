// SPDX-License-Identifier: BSD-3-Clause
// Chooses the transport for a message, and the next one after a failure. Pure functions. Only the
// failures below lead to another transport, so a refused identity ends the attempt.
#pragma once

#include "endpoint/account/exposure.h"
#include "endpoint/contact.h"

enum {
	// Files of at least this many bytes try a direct path. Smaller files go through the relay,
	// which is ready sooner.
	ROUTE_DIRECT_LEAST = 1 << 20,
	// Bytes of text that fit into one cell of a circuit of four relays.
	ROUTE_CELL_TEXT_MAX = 860,
	ROUTE_NO_RELAY = ENDPOINT_CONTACT_RELAYS_MAX,
};

enum route_transport {
	ROUTE_NONE,    // nothing is left to try
	ROUTE_DIRECT,  // QUIC on the best path between two phones
	ROUTE_RELAY,   // a data call or a single datagram through the relay
	ROUTE_BOX,     // one onion-routed packet (mesh/box.h)
	ROUTE_CIRCUIT, // as ROUTE_RELAY, through circuits
	ROUTE_LETTER,  // a message that the contact's relay stores
	ROUTE_LAN,     // as ROUTE_DIRECT, without any relay
};

// Why a transport has failed. The values are negative, so that one int can hold either such a
// failure or an enum br_result.
enum route_failure {
	ROUTE_UNUSABLE = -1,    // the transport does not lead to the contact
	ROUTE_UNREACHABLE = -2, // the relay does not answer, or refuses
	ROUTE_ABSENT = -3,      // the contact is not registered at that relay
	ROUTE_SILENT = -4,      // the contact does not answer
	ROUTE_GONE = -5,        // the contact has left in the middle of a file
	ROUTE_DEVICES = -6,     // the contact has several devices, and only letters reach all
};

struct route_message {
	const struct endpoint_contact *from, *to;
	unsigned flags;       // the BR_* flags of client.h
	enum privacy privacy; // the contact's setting; BR_HIDDEN in `flags` overrides it
	uint64_t size;
	bool is_text;
	bool may_use_lan;
	bool has_thread;  // a thread key (account/threads.h) for the contact exists
	bool hybrid_only; // the contact has used the hybrid handshake, or the user demands it
	bool has_timeout; // the user has set a time-out, which is spent at one relay only
	bool has_devices; // the contact is known to have several devices
	bool is_late;     // the user's time-out has passed
};

struct route {
	enum route_transport transport;
	// Index of the user's relay to use. With ROUTE_RELAY, that relay forwards the message;
	// ROUTE_NO_RELAY then means that the client sends to the contact's relay itself.
	unsigned own;
	unsigned its;     // index of the contact's relay to use
	bool has_other;   // another relay is still to be tried, or has answered
	bool may_store;   // a letter follows if the contact is away
	bool datagram;    // ROUTE_RELAY and ROUTE_CIRCUIT send one datagram, and open no session
	bool boxed;       // the message was sent in a box, and no receipt has come
	bool lan_is_last; // no relay answers, so ROUTE_LAN may use its whole time-out
	unsigned absent;  // bit mask of the contact's relays at which circuits have not found it
	// Bit masks of the contact's relays. asked: the relay was already considered. unpassed:
	// none of the user's relays forwards to it.
	unsigned asked, unpassed;
	enum route_failure failure; // the most informative failure so far
	unsigned pair; // how many pairs (our relay, the contact's) a hidden message has tried
};

// Returns the index of the relay in `self` that shares its key or an address with the contact's
// relay `its`, or ROUTE_NO_RELAY.
unsigned route_own_relay(
	const struct endpoint_contact *self, const struct endpoint_contact_relay *its);

// Returns the first transport to try for a message.
struct route route_first(const struct route_message *message);
// Returns the transport to try after `route` has failed with `failure`, or a route with ROUTE_NONE.
struct route route_next(
	const struct route_message *message, struct route route, enum route_failure failure);
