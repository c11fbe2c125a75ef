// SPDX-License-Identifier: BSD-3-Clause
// Bodies of HTTP requests to relay-services for waking. docs/protocol/services.md specifies them.
// The rules of services.h hold here, except that a parsed token is a copy.
#pragma once

#include "lib/wire/services.h"

enum {
	SERVICES_POINT_SIZE = 65, // of P-256, uncompressed
	SERVICES_AUTH_SIZE = 16,
	SERVICES_CODE_SIZE = 16, // the payload of a push
	SERVICES_TOKEN_MAX = 1536,
	SERVICES_WAKE_COUNT = 256,  // addresses of a request
	SERVICES_WAKE_EPOCHS = 720, // for which a client registers addresses in advance
	SERVICES_WAKE_MAX = 72 + SERVICES_TOKEN_MAX + SERVICES_WAKE_COUNT * 128,
	SERVICES_NO_WAKE = 1, // first byte of services_letter.wake
	SERVICES_WAKE_ANSWER_SIZE = 1 + SERVICES_CODE_SIZE,
};

enum services_platform { SERVICES_APNS = 1, SERVICES_FCM, SERVICES_WEB_PUSH };

// The first byte of an answer.
enum services_wake_result {
	SERVICES_WAKE_OK,
	SERVICES_WAKE_UNKNOWN, // the relay does not hold this token
	SERVICES_WAKE_GONE,    // the provider has withdrawn the token
	SERVICES_WAKE_WRONG_CODE,
	SERVICES_WAKE_NO_KEY,   // the relay has no key for this app
	SERVICES_WAKE_REJECTED, // by the provider
	SERVICES_WAKE_LATER,    // the provider is not reached, not allowed, or busy
};

// Why a push has failed. It may end the answer to a test or a query. Zeros: there is no reason.
struct services_wake_reason {
	uint16_t status; // of HTTP; 0: the provider has not answered
	char name[34];   // of the error, in SERVICES_REASON_ALPHABET; may be empty
};
#define SERVICES_REASON_ALPHABET "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_"
enum { SERVICES_REASON_MAX = 37, SERVICES_REASON_TEXT_SIZE = 48 };
int services_wake_reason_parse(const uint8_t *data, size_t size, struct services_wake_reason *out);
size_t services_wake_reason_build(uint8_t *out, size_t room, const struct services_wake_reason *in);
// Writes a text like "BadJwtToken (HTTP 403)", and returns it.
const char *services_wake_reason_format(
	const struct services_wake_reason *reason, char text[static SERVICES_REASON_TEXT_SIZE]);

// Tells whether there is a reason.
static inline bool services_wake_reason_is_set(const struct services_wake_reason *reason)
{
	return reason->status != 0 || reason->name[0] != 0;
}

// Where pushes go. No text has a character that needs escaping in a header.
struct services_token {
	uint8_t platform; // enum services_platform
	bool is_visible;  // iPhones: an alert, not a background push
	bool takes_calls;
	char device[1400]; // the device token, or the endpoint's URL
	char app[156];     // APNs: the topic; FCM: the project id
	char voip[201];    // APNs: the device token for calls
	uint8_t p256dh[SERVICES_POINT_SIZE], auth[SERVICES_AUTH_SIZE]; // Web Push
	uint8_t vapid[SERVICES_KEY_SIZE];                              // Web Push; a secret
};
int services_token_parse(const uint8_t *data, size_t size, struct services_token *out);
size_t services_token_build(uint8_t *out, size_t room, const struct services_token *in);

// POST /v1/wake/test
struct services_wake_test {
	const uint8_t *credit; // SERVICES_CREDIT_SIZE
	const uint8_t *secret; // SERVICES_KEY_SIZE; names the registration
	struct services_token token;
};
int services_wake_test_parse(const uint8_t *data, size_t size, struct services_wake_test *out);
size_t services_wake_test_build(uint8_t *out, size_t room, const struct services_wake_test *in);
// Computes the hash by which a client recognises the code among its pushes.
void services_code_hash(
	uint8_t out[static SERVICES_CODE_SIZE], const uint8_t code[static SERVICES_CODE_SIZE]);

// PUT /v1/wake
struct services_wake_put {
	const uint8_t *cookie; // SERVICES_COOKIE_SIZE
	const uint8_t *secret; // SERVICES_KEY_SIZE
	const uint8_t *code;   // SERVICES_CODE_SIZE
	uint32_t month;
	uint16_t count; // up to SERVICES_WAKE_COUNT; 0: only asks for the state
	struct services_token token;
	const uint8_t *last;   // with count 0: an address that `month` must hold, or NULL
	const uint8_t *owned;  // for each: an address and its key
	const uint8_t *proofs; // BLINDING_SIGNATURE_SIZE for each; NULL when building: zeros
};
enum { SERVICES_OWNED_SIZE = EPOCH_ADDRESS_SIZE + BLINDING_KEY_SIZE };
int services_wake_put_parse(const uint8_t *data, size_t size, struct services_wake_put *out);
size_t services_wake_put_build(uint8_t *out, size_t room, const struct services_wake_put *in);

// POST /v1/wake/remind
struct services_wake_remind {
	const uint8_t *address; // EPOCH_ADDRESS_SIZE
	uint32_t epoch;         // of the address
};
int services_wake_remind_parse(const uint8_t *data, size_t size, struct services_wake_remind *out);
size_t services_wake_remind_build(uint8_t *out, size_t room, const struct services_wake_remind *in);
