// SPDX-License-Identifier: BSD-3-Clause
// The trust check (endpoint/account/trust.h) for `send` and `listen`. Each function reads the
// contacts anew, and prints a refusal that the user has to act on. If the contacts cannot be read,
// no sender is admitted.
#pragma once

#include "endpoint/relaycall/relaycall.h"

#define ADMISSION_DOWNGRADE_ADVICE                                                                 \
	"if the contact confirms using an older program, run relaycall contacts accept NAME CARD"

// Tells the user that a sent message is not post-quantum. JSON has a field instead.
void admission_warn(const struct relaycall_options *options, const char *advice);

// Judges a sender by its delivery key, before the user is asked.
bool admission_of_invitation(
	const struct relaycall_options *options, const struct endpoint_peer *from);
// Judges a sender after its handshake, and notes a hybrid one. identity_key: NULL if not proven.
bool admission_of_message(const struct relaycall_options *options, const uint8_t *identity_key,
	const struct endpoint_peer *from);
// Judges the sender of a text message by address or in a box.
bool admission_of_datagram(
	const struct relaycall_options *options, const struct endpoint_peer *from);

// Finds out whether a receiver has shown the hybrid handshake before. Returns an exit code.
int admission_of_receiver(
	const struct relaycall_options *options, const struct endpoint_contact *to, bool *hybrid);
// Notes that the owner of this key has shown the hybrid handshake, if it is a contact.
void admission_note_hybrid(const struct relaycall_options *options, const uint8_t *identity_key);
