// SPDX-License-Identifier: BSD-3-Clause
// The trust check (endpoint/account/trust.h) of operations. Each function reads the
// contacts anew, and reports a refusal that the user has to act on. If the contacts cannot be read,
// no sender is admitted.
#pragma once

#include "endpoint/client/base/operation.h"
#include "endpoint/messages/live.h"

// Judges the caller of a phone, by contacts that were read already.
enum phone_trust admission_of_caller(struct operation *op, const struct contacts *contacts,
	const uint8_t *identity_key, const struct endpoint_peer *from);
// Judges a sender by its delivery key, before the user is asked.
bool admission_of_invitation(struct operation *op, const struct endpoint_peer *from);
// Judges a sender after its handshake or by its thread, and notes a hybrid one. identity_key: NULL
// if not proven.
bool admission_of_message(
	struct operation *op, const uint8_t *identity_key, const struct endpoint_peer *from);

// What a sender knows of a receiver's hybrid handshake.
enum admission_hybrid {
	HYBRID_UNKNOWN,
	// The receiver has sent a letter of format 2, so we demand the handshake when we send. It
	// may not know the same of us, so we still accept its messages without.
	HYBRID_SUPPORTED,
	HYBRID_SHOWN,
};

// Finds that out, and returns a result.
int admission_of_receiver(
	struct operation *op, const struct endpoint_contact *to, enum admission_hybrid *hybrid);
// Notes that the owner of this key has sent a letter of format 2, if it is a contact.
void admission_note_format_2(struct operation *op, const uint8_t *identity_key);
// Notes that the owner of this key has shown the hybrid handshake, if it is a contact.
void admission_note_hybrid(struct operation *op, const uint8_t *identity_key);
// Stores the thread of a session that has proven the peer's identity. An outgoing one gets its key
// only if the receiver has confirmed it. Returns false if it is not stored.
bool admission_keep_thread(struct operation *op, enum threads_kind kind, const struct live *live,
	const struct endpoint_peer *peer);
