// SPDX-License-Identifier: BSD-3-Clause
// Builds the requests of a TURN client, and reads the challenges to them. No I/O; any thread.
#pragma once

#include "lib/wire/stun_integrity.h"

enum turn_step {
	TURN_STEP_CHALLENGE, // an Allocate without credentials: its 401 has the nonce
	TURN_STEP_ALLOCATE,
	TURN_STEP_BIND,
	TURN_STEP_REFRESH,
	TURN_STEP_DELETE, // Refresh with lifetime 0
	TURN_STEPS,
};

enum { TURN_NONCE_MAX = 128, TURN_REALM_SIZE = 256, TURN_LIFETIME = 600 };

struct turn_credentials {
	const char *user;
	const char *realm;
	struct stun_key key;
	uint8_t nonce[TURN_NONCE_MAX];
	size_t nonce_length; // 0: requests carry no credentials
};

struct turn_request {
	enum turn_step step;
	const uint8_t *transaction;
	const struct net_endpoint *peer; // of TURN_STEP_BIND
	uint16_t channel;                // of TURN_STEP_BIND; 0 makes it a CreatePermission
	uint8_t family; // of the relayed address: STUN_FAMILY_*, or 0 for the server's default
	bool fingerprint;
};

// Writes a request. Returns its length, or 0 if it does not fit.
size_t turn_request_write(uint8_t *to, size_t room, const struct turn_request *request,
	const struct turn_credentials *credentials);

// Returns the code of an error response, or 0 if it has none.
unsigned turn_request_error(const struct stun_message *answer);

// Takes the nonce and the realm of a 401 or 438, and computes the key of credentials->user. The
// credentials then point to `realm`. Returns false if the answer is no usable challenge.
bool turn_request_take_challenge(struct turn_credentials *credentials, const char *password,
	char realm[static TURN_REALM_SIZE], const struct stun_message *answer);
