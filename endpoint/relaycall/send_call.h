// SPDX-License-Identifier: BSD-3-Clause
// What `send` does at one relay: calls the contact and moves the line or the file, or sends the
// line by address.
#pragma once

#include "endpoint/relaycall/sending.h"

// Exit codes of a run that has said nothing: there is another way to try.
enum {
	SEND_NOT_PASSED_ON = -1, // our relay passes nothing on to the contact's
	SEND_ABSENT = -2,        // the contact has no lease at its relay
	SEND_SILENT = -3,        // it does not answer
};

// Begins the session at that relay. Wipes the identity. An exit code.
int send_start(struct sending *sending, const struct relaycall_options *options,
	struct identity *identity, const struct endpoint_contact_relay *relay);
// Calls, or sends by address. The session's code tells what came of it.
void send_call(struct sending *sending);
// Whether the relay can keep it for a contact that is away.
bool send_may_leave(const struct sending *sending);

// Forgets the last call, so that another one can be made.
void send_anew(struct sending *sending);

// --hidden: all of it, over circuits. An exit code.
int send_hidden(struct sending *sending, const struct relaycall_options *options);
