// SPDX-License-Identifier: BSD-3-Clause
// A client's push notification state: the record `waking`. The lock of `letters` covers it. The
// struct has only bytes, and is stored as it is.
#pragma once

#include "endpoint/account/record.h"
#include "lib/wire/services_wake.h"

#include <assert.h>

enum { WAKE_RELAYS = 4, WAKE_PAYLOADS = 4 };

enum wake_phase : uint8_t {
	WAKE_UNTESTED,
	WAKE_TESTED,    // `code` is the hash of the code, or zeros if no answer has come
	WAKE_CONFIRMED, // `code` is the code
	WAKE_REVOKED,   // by the provider
	WAKE_REMOVED,
};

struct wake_state {
	char magic[16];
	uint8_t vapid[SERVICES_KEY_SIZE];
	uint8_t vapid_public[SERVICES_POINT_SIZE]; // zeros: not known yet
	uint8_t removes;                           // 1: the user has turned waking off
	uint8_t token_size[4], token[SERVICES_TOKEN_MAX];
	// The latest push payloads. A test push can arrive before the answer that names its code.
	uint8_t payloads[WAKE_PAYLOADS][SERVICES_CODE_SIZE];
	struct wake_relay {
		uint8_t key[SERVICES_KEY_SIZE];
		enum wake_phase phase;
		uint8_t code[SERVICES_CODE_SIZE];
		uint8_t tested[4]; // time of the last test push
		uint8_t filed[4];  // the first epoch that the relay lacks
	} relays[WAKE_RELAYS];
	uint8_t checksum[32]; // BLAKE3 of all above, as last read or written
};
static_assert(sizeof(struct wake_state) == 1978, "a stored format");

// Read and write a big-endian member.
uint32_t wake_number(const uint8_t bytes[static 4]);
void wake_set_number(uint8_t bytes[static 4], uint32_t number);

// Makes an empty state with a new VAPID key.
void wake_state_begin(struct wake_state *state);
// Returns 0, -ENOENT, -EBADMSG or an error of the storage.
int wake_state_read(
	const struct br_storage *storage, struct wake_state *state, char error[RECORD_ERROR_SIZE]);
// Writes the state if it has changed, and wipes it.
int wake_state_close(
	const struct br_storage *storage, struct wake_state *state, char error[RECORD_ERROR_SIZE]);

// Sets the token, or turns waking off if it is NULL. The same token again stays confirmed.
void wake_state_subscribe(struct wake_state *state, const struct services_token *token);
// Stores a push's payload if a relay waits for its confirmation code. If waking is off, schedules
// the token's removal from the relays again.
void wake_state_hear(struct wake_state *state, const uint8_t payload[static SERVICES_CODE_SIZE]);
// Returns a relay's entry, confirmed if its code has come. A new entry replaces the oldest.
struct wake_relay *wake_state_relay(struct wake_state *state, const uint8_t *relay_key);
