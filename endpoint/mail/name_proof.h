// SPDX-License-Identifier: BSD-3-Clause
// Proves to the recipient of a first message that the sender owns a public name, such as @alice.
// The proof holds signed answers of the relay that stores the name. So the recipient checks it
// offline, and a sender cannot make the recipient connect to a relay.
#pragma once

#include "endpoint/account/name_address.h"
#include "lib/wire/names.h"

// The proof that a sender owns a name, in its wire layout.
struct name_proof {
	char name[32]; // the name, padded with zeros
	struct names_certificate certificate;
	uint8_t blind[VOPRF_SCALAR_SIZE];
	struct names_evaluated evaluated;
	uint8_t challenge[16];
	struct names_answer answer;
};

// Returns true if the proof shows that the user with `identity_key` has owned the name within the
// last week. On success, writes the name and its relay's key to *out. Has no other side effects.
// - app: the number that identifies the recipient's application (see app_tag).
// - now: seconds since 1970.
bool name_proof_check(const struct name_proof *proof, const uint8_t identity_key[static 32],
	uint64_t app, uint32_t now, struct name_address *out);
