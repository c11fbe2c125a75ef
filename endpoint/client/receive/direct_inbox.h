// SPDX-License-Identifier: BSD-3-Clause
// Files that contacts send by the best path between the two, beside what `listen` takes by its
// relay: a phone for quiet calls (phone_streams.h), which is another device of the same address.
// Contacts alone are answered, because an answer tells where we are.
// A second inbox without relays takes texts and files from the LAN.
#pragma once

#include "endpoint/phone/phone_driver.h"
#include "endpoint/phone/phone_streams.h"
#include "endpoint/client/base/id_set.h"
#include "lib/file/inbox.h"
#include "endpoint/client/relay/session.h"
#include "endpoint/transfer.h"

enum { DIRECT_FILES = 8 };

struct direct_inbox {
	struct operation *op;
	struct session *session;     // NULL: on the LAN
	struct phone_driver *driver; // NULL: not begun
	struct direct_file {
		uint64_t call, stream; // call: 0, free
		uint8_t identity_key[ENDPOINT_KEY_SIZE];
		struct phone_thing thing;
		struct inbox file;
		bool open;
		char *text;  // in the place of `file`, from malloc
		br_id offer; // that the user was asked about; 0: none
		bool asking;
		uint64_t size;    // of what is there
		uint64_t came_ms; // when something last came of it
	} files[DIRECT_FILES];
	struct id_set refused; // contacts' delivery keys that last came with another identity
	bool leaving;          // the relay has not confirmed it yet
	void (*came)(void *context, bool kept);
	void *context;
};

// Begins on the session's loop, with its relays. came: a file is over, and not broken off. Without
// it, files come by the relay: a failure is said, and no more. seed: of registration_seed.
void direct_inbox_begin(struct direct_inbox *inbox, struct session *session,
	const struct identity *identity, uint64_t seed, void (*came)(void *context, bool kept),
	void *context);
// Begins to listen on the LAN. Returns false after a reported failure.
bool direct_inbox_begin_lan(struct direct_inbox *inbox, struct operation *op,
	void (*came)(void *context, bool kept), void *context);
// Takes br_accept or br_end, perhaps for another's offer.
void direct_inbox_answer(struct direct_inbox *inbox, br_id id, bool yes);
// Gives the phone's lease back. True: session_left follows.
bool direct_inbox_leave(struct direct_inbox *inbox);
void direct_inbox_end(struct direct_inbox *inbox);

// Whether an invitation is for us, and is to be left alone by others.
bool direct_inbox_takes(const struct direct_inbox *inbox, const uint8_t *offer, size_t size);
// Returns true for a large file whose sender has just failed the identity check. That sender offers
// the file again by the relay, where it shows no identity.
bool direct_inbox_has_refused(const struct direct_inbox *inbox, const struct endpoint_peer *from,
	const struct endpoint_offer *offer);
