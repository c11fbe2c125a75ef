// SPDX-License-Identifier: BSD-3-Clause
// The answer with which `listen` accepts a text or file by the relay. That call proves only the
// delivery key, so the answer shows that the identity key owns it (docs/calls.md).
//
// Plain functions of any thread. sodium_init comes first.
#pragma once

#include "endpoint/contact.h"
#include "endpoint/account/identity.h"

enum { IDENTITY_PROOF_SIZE = 1 + 64 }; // version, signature

void identity_proof_make(uint8_t out[static IDENTITY_PROOF_SIZE], const struct identity *identity);
// Returns 0; -EBADMSG if another identity has made the proof; -ENOENT if the answer holds none, as
// that of release 0.2 or of another program.
int identity_proof_check(
	const uint8_t *answer, size_t size, const struct endpoint_contact *contact);
