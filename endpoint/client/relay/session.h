// SPDX-License-Identifier: BSD-3-Clause
// A stage of an operation with one relay or two: their drivers, and an orderly end. session_finish
// withdraws what the relays hold, waits shortly for the confirmation, and resumes the operation.
#pragma once

#include "endpoint/account/identity.h"
#include "endpoint/client/relay/link.h"
#include "endpoint/client/relay/resolve_again.h"
#include "endpoint/client/relay/way_words.h"

struct session_relay {
	struct session *session;
	struct link *link;
	struct endpoint_driver *driver;
	struct endpoint *core;
	struct endpoint_config config;
	// The user's relay, while its key is unknown. Otherwise NULL.
	const struct endpoint_contact_relay *unpinned;
	struct resolve_again again;               // while the relay is silent
	struct way_words_silence silence;         // that was told
	char text[ENDPOINT_CONTACT_NAME_MAX + 8]; // for messages
	bool foreign;                             // it is the contact's, and none of ours
	bool hopeless;                            // it refuses for good
};

struct session {
	struct operation *op;
	struct timer closing; // the end, outside of all callbacks
	struct session_relay relays[ENDPOINT_CONTACT_RELAYS_MAX];
	size_t relay_count;
	uint32_t open_timeout_ms; // as in endpoint.h
	bool as_device;   // a further device registers its own key, and so learns of its letters
	bool anonymous;   // registers a random address in the place of the user's
	bool shares_link; // borrows an idle link, and keeps its link after a success (link.h)
	int code;
	bool ending;
	unsigned leaving; // withdrawals that no relay has confirmed yet

	void *context;
	void (*event)(struct session_relay *relay, const struct endpoint_event *event);
	void (*due)(struct session *session);         // session_wake's time has come
	void (*interrupted)(struct session *session); // tell; session_finish follows
	// The run ends: withdraw what the owner holds besides. True: session_left follows.
	bool (*leave)(struct session *session);
	void (*ended)(struct session *session); // close what is left of the owner's handles
};

// Makes a driver for each of `count` relays from op->relays[first] on that was found. One is
// enough. Returns false if the stage has failed; the operation then resumes.
bool session_begin(struct session *session, struct operation *op, size_t first, size_t count);
// Ends the run in order. Again is harmless; the first code counts.
void session_finish(struct session *session, int code);
// What `leave` has withdrawn is confirmed, or given up.
void session_left(struct session *session);

// `due` is called at this time (monotonic ms); ENDPOINT_NEVER: not.
void session_wake(struct session *session, uint64_t at_ms);

// What the events that concern the relay mean, as notices: true when the owner cannot go on
// (and session_finish was called).
bool session_trouble(struct session_relay *relay, const struct endpoint_event *event, bool patient);
