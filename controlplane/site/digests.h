// SPDX-License-Identifier: BSD-3-Clause
// The keyed digests by which a site's machines compare what must be equal. No I/O. The event loop's
// thread.
//
//     key    = BLAKE2b(key: the relay's secret key; "digests of a site")
//     state  = BLAKE2b(key; the subject's items as a sorted set of keyed hashes)
//     digest = BLAKE2b(key; salt, subject, state)
//
// Anybody can read the digests. Without the relay's key, a reader cannot test a guess at a
// password. The salt is new each time, so a reader cannot see when something changes, either.
// Machines of different releases compare these values, so the encoding of the items must stay as it
// is.
#pragma once

#include "controlplane/service.h"

// All zeros at the start. It holds a secret.
struct digests {
	bool is_current; // clear it after a reload
	uint64_t rules_version, blocked_users_version;
	uint8_t key[32];
	uint8_t states[SITE_SUBJECTS][32];
};

// Hashes the subjects again if one has changed. Returns false if there are no digests, for lack of
// the relay's key or of memory, or because the guard's rules are not known yet.
bool digests_update(struct digests *self, const struct service_context *context);
// Makes this machine's digests, with a new salt.
void digests_make(const struct digests *self, struct site_digests *out);
// Returns a bit for each subject in which another machine differs. With another relay key, the
// other subjects cannot be compared, so only SITE_KEY is set.
unsigned digests_compare(const struct digests *self, const struct site_digests *other);
