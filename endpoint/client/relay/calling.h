// SPDX-License-Identifier: BSD-3-Clause
// A stage of an operation with a phone (endpoint/phone): its driver, the contacts, and an orderly
// end.
#pragma once

#include "endpoint/phone/phone_driver.h"
#include "endpoint/phone/relay_moved.h"
#include "endpoint/account/contacts.h"
#include "endpoint/account/identity.h"
#include "endpoint/client/base/operation.h"
#include "endpoint/client/relay/resolve_again.h"
#include "endpoint/client/relay/slot_clock.h"

struct calling {
	struct operation *op;
	struct timer closing; // the end, outside of all callbacks
	struct phone_driver *driver;
	struct phone *phone;
	struct slot_clock *slots; // NULL: the phone sends files
	const struct contacts *contacts;
	bool sends_files;                                                 // phone_streams.h
	size_t relay_count;                                               // our own
	char relay_text[PHONE_RELAYS_MAX][ENDPOINT_CONTACT_NAME_MAX + 8]; // of these, for messages
	struct resolve_again again[PHONE_RELAYS_MAX]; // while one of them is silent
	int code;
	bool ending, asked_to_stop;
	uint64_t leave_ms; // when a phone on the LAN stops waiting for its peer and relays

	void *context;
	void (*event)(struct calling *calling, const struct phone_event *event);
	void (*interrupted)(struct calling *calling); // calling_finish, at once or later
	void (*ended)(struct calling *calling);       // close what is left of the owner's handles
};

// Makes the phone, with the relays that were looked up. listening: to be registered at ours.
// Returns false if the stage has failed; the operation then resumes.
bool calling_begin(struct calling *calling, struct operation *op, bool listening);
// Gives a phone that began on the LAN the relays that were looked up since.
void calling_add_relays(struct calling *calling, bool listening);
// Hangs up, gives leases back, and ends the stage. Again is harmless; the first code counts.
void calling_finish(struct calling *calling, int code);

// Fills in op->contact with its relays that were found, or that an own relay may reach by their
// keys. Returns false if there is none.
bool calling_contact(const struct operation *op, struct phone_contact *out);

// Warns if a contact calls with another delivery key than that of its stored card.
void calling_note_place(struct calling *calling, const uint8_t identity_key[ENDPOINT_KEY_SIZE],
	const struct endpoint_peer *peer);

// The name in the book, else "unknown" and the first digits of the identity's fingerprint.
enum { CALLING_NAME_SIZE = CONTACTS_NAME_MAX + 1 };
const char *calling_name(const struct calling *calling,
	const uint8_t identity_key[ENDPOINT_KEY_SIZE], char text[CALLING_NAME_SIZE]);
