// SPDX-License-Identifier: BSD-3-Clause
// Pays for circuits at a first relay that admits by token (docs/protocol/onion.md). One token buys
// a lease for a random key. Each circuit registers that lease through its first hop, and the relay
// then admits the circuit. Moving a lease is free, so further circuits need no token. No I/O.
#pragma once

#include "endpoint/endpoint.h"

#include "lib/crypto/blinding.h"
#include "lib/wire/native.h"

// Holds secrets, which its owner wipes.
struct entry_lease {
	bool (*take_token)(void *context, struct endpoint_token *out);
	void *token_context;
	uint8_t seed[BLINDING_SEED_SIZE]; // random
	uint32_t epoch;                   // of the relay
	unsigned taken;                   // tokens since the relay last confirmed the lease
	bool has_token;
	struct endpoint_token token;
};

// Writes the lease's REGISTER, with the token if there is one. Returns its size.
size_t entry_lease_request(const struct entry_lease *lease, const uint8_t *transaction,
	const uint8_t *cookie, uint8_t out[static NATIVE_MESSAGE_MAX]);
// Wipes the token, after the relay has confirmed the lease.
void entry_lease_granted(struct entry_lease *lease);
// Handles the relay's refusal. Returns true if another request may succeed.
bool entry_lease_refused(struct entry_lease *lease, unsigned reason);
