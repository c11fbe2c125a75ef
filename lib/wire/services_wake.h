// SPDX-License-Identifier: BSD-3-Clause
// Parses and builds the HTTP bodies by which clients ask a relay to wake devices with push
// notifications (docs/protocol/services.md).
//
// - provider: a push service, which is Apple's APNs, Google's FCM or a Web Push server.
// - address: a client's 32-byte pseudonym. It changes with each epoch, an hour by default.
// - push token: tells the relay where to send a device's pushes.
//
// To register a push token, a client first asks for a test push. It then sends the token, the test
// push's payload and its addresses to the relay.
//
// services.h describes what parsers and builders return. A parsed struct services_token is a copy,
// and does not point into the body.
#pragma once

#include "lib/wire/services.h"

enum {
	SERVICES_POINT_SIZE = 65, // bytes of an uncompressed P-256 point
	SERVICES_AUTH_SIZE = 16,
	// Bytes of the payload that the relay puts into a push, before hex encoding.
	SERVICES_CODE_SIZE = 16,
	SERVICES_TOKEN_MAX = 1536,
	SERVICES_WAKE_COUNT = 256, // the most addresses in one request
	// A client registers its addresses for this many coming epochs, so that pushes still reach
	// it after a long time offline.
	SERVICES_WAKE_EPOCHS = 720,
	SERVICES_WAKE_MAX = 72 + SERVICES_TOKEN_MAX + SERVICES_WAKE_COUNT * 128,
	// If the field `wake` of an offline message (struct services_letter) begins with this byte,
	// the relay sends no push for that message.
	SERVICES_NO_WAKE = 1,
	SERVICES_WAKE_ANSWER_SIZE = 1 + SERVICES_CODE_SIZE,
};

enum services_platform : uint8_t { SERVICES_APNS = 1, SERVICES_FCM, SERVICES_WEB_PUSH };

// The result in the first byte of the answer to a /v1/wake request.
enum services_wake_result : uint8_t {
	SERVICES_WAKE_OK,
	SERVICES_WAKE_UNKNOWN, // the relay has no such push token
	SERVICES_WAKE_GONE,    // the provider says that the push token is no longer valid
	SERVICES_WAKE_WRONG_CODE,
	SERVICES_WAKE_NO_KEY,   // the relay has no provider credentials for this app
	SERVICES_WAKE_REJECTED, // the push provider has rejected the push
	// The push was not sent, and the client should try again later. The provider is unreachable
	// or busy, or the relay's own rules or limits have stopped the push.
	SERVICES_WAKE_LATER,
};

// Why a push has failed, or all zeros if no reason is known. The relay reports it in two answers:
// - to a request for a test push;
// - to a client that asks whether its push token is still registered.
struct services_wake_reason {
	uint16_t status; // the provider's HTTP status; 0 if it has not answered
	char name[34];   // the error's name, of letters and underscores; may be empty
};
#define SERVICES_REASON_ALPHABET "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_"
enum { SERVICES_REASON_MAX = 37, SERVICES_REASON_TEXT_SIZE = 48 };
[[nodiscard]] int services_wake_reason_parse(
	const uint8_t *data, size_t size, struct services_wake_reason *out);
size_t services_wake_reason_build(uint8_t *out, size_t room, const struct services_wake_reason *in);
// Writes a text like "BadJwtToken (HTTP 403)", and returns it.
const char *services_wake_reason_format(
	const struct services_wake_reason *reason, char text[static SERVICES_REASON_TEXT_SIZE]);

// Returns true if the struct holds a reason, which means that it is not zeroed.
static inline bool services_wake_reason_is_set(const struct services_wake_reason *reason)
{
	return reason->status != 0 || reason->name[0] != 0;
}

// A push token, which tells the relay where to send a device's pushes. No string contains a
// character that needs escaping in an HTTP header.
struct services_token {
	enum services_platform platform;
	bool is_visible; // for iPhones: send an alert instead of a background push
	bool takes_calls;
	char device[1400]; // APNs and FCM: the device token; Web Push: the endpoint's URL
	char app[156];     // APNs: the topic; FCM: the project id
	char voip[201];    // APNs: the device token for calls
	// For Web Push: the subscription's keys.
	uint8_t p256dh[SERVICES_POINT_SIZE], auth[SERVICES_AUTH_SIZE];
	uint8_t vapid[SERVICES_KEY_SIZE]; // for Web Push: the secret VAPID key
};
[[nodiscard]] int services_token_parse(
	const uint8_t *data, size_t size, struct services_token *out);
size_t services_token_build(uint8_t *out, size_t room, const struct services_token *in);

// The body of POST /v1/wake/test, which asks for a test push to the token.
struct services_wake_test {
	// The client's voucher (credit), which pays for the test. SERVICES_CREDIT_SIZE bytes.
	const uint8_t *credit;
	// SERVICES_KEY_SIZE secret bytes that the client chooses. They identify its registration in
	// later requests.
	const uint8_t *secret;
	struct services_token token;
};
int services_wake_test_parse(const uint8_t *data, size_t size, struct services_wake_test *out);
size_t services_wake_test_build(uint8_t *out, size_t room, const struct services_wake_test *in);
// Hashes `code`, the payload of a test push. The relay's answer to POST /v1/wake/test has this
// hash, so that the client can tell which incoming push is the test.
void services_code_hash(
	uint8_t out[static SERVICES_CODE_SIZE], const uint8_t code[static SERVICES_CODE_SIZE]);

// The body of PUT /v1/wake, which registers a push token for a client's addresses.
struct services_wake_put {
	const uint8_t *cookie; // the relay's anti-replay value, SERVICES_COOKIE_SIZE bytes
	// The secret that the client chose when it asked for the test push. It identifies the push
	// token's registration. SERVICES_KEY_SIZE bytes.
	const uint8_t *secret;
	// The payload of the test push (POST /v1/wake/test). It proves that the client receives the
	// pushes that go to `token`. SERVICES_CODE_SIZE bytes.
	const uint8_t *code;
	uint32_t month; // the period of 720 epochs to which the addresses belong
	// Number of addresses, up to SERVICES_WAKE_COUNT. With 0, the request only asks whether the
	// relay holds the token.
	uint16_t count;
	struct services_token token;
	// Lets a client check that the relay has not lost its addresses. Holds the last address
	// that the client registered for `month`, or NULL. If the relay lacks that address, it
	// answers SERVICES_WAKE_UNKNOWN. Used only if `count` is 0.
	const uint8_t *last;
	// The `count` addresses to register. Each is followed by the public key from which it is
	// derived.
	const uint8_t *owned;
	// For each address, a signature of the request, which proves that the client owns the
	// address. BLINDING_SIGNATURE_SIZE bytes each. If NULL, the builder writes zeros.
	const uint8_t *proofs;
};
enum { SERVICES_OWNED_SIZE = EPOCH_ADDRESS_SIZE + BLINDING_KEY_SIZE };
int services_wake_put_parse(const uint8_t *data, size_t size, struct services_wake_put *out);
size_t services_wake_put_build(uint8_t *out, size_t room, const struct services_wake_put *in);

// The body of POST /v1/wake/remind, by which a sender asks the relay to push again. The sender does
// so if it has got no receipt for an offline message (a letter).
struct services_wake_remind {
	// The address to which the letter was sent, EPOCH_ADDRESS_SIZE bytes.
	const uint8_t *address;
	uint32_t epoch; // the epoch to which the address belongs
};
int services_wake_remind_parse(const uint8_t *data, size_t size, struct services_wake_remind *out);
size_t services_wake_remind_build(uint8_t *out, size_t room, const struct services_wake_remind *in);
