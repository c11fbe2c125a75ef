// SPDX-License-Identifier: BSD-3-Clause
// The bodies of HTTP requests to relay-services and of its answers, as docs/protocol/services.md
// specifies them byte by byte: one parser and one builder each.
//
// A parsed body borrows its buffer; each pointer leads into that buffer, to as many bytes as its
// comment says. Parsers return 0 or -EBADMSG. A builder writes at most `room` bytes and returns the
// body's size, or 0 when it does not fit or a field is not allowed. Numbers are in host order here.
// No state, any thread; call sodium_init first.
#pragma once

#include "lib/crypto/blinding.h"
#include "lib/crypto/epoch.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct record_signer; // lib/wire/record.h

enum {
	SERVICES_COOKIE_SIZE = 16,
	SERVICES_CREDIT_SIZE = 32,
	SERVICES_KEY_SIZE = 32,
	SERVICES_NODE_SIZE = 256,
	SERVICES_ERROR_SIZE = 8,
	SERVICES_SOLUTION_SIZE = 8,
	SERVICES_TOKEN_COVERED = 56, // bytes of a credit request that a token's mac covers
	SERVICES_MAC_SIZE = 32,
	SERVICES_PUT_COUNT = 64,   // letters of a request
	SERVICES_PULL_COUNT = 256, // queues of a request
	SERVICES_SILENT_SIZE = SERVICES_PULL_COUNT / 8,
	SERVICES_WAIT_MAX = 50,        // seconds
	SERVICES_WAIT_COUNT = 8,       // queues of a request that waits
	SERVICES_PULLED_MAX = 1 << 20, // bytes of an answer
	SERVICES_LETTER_SIZES = 3,
	SERVICES_LETTER_MAX = 16320,
	SERVICES_PUT_MAX = 36 + SERVICES_PUT_COUNT * (68 + SERVICES_LETTER_MAX),
	SERVICES_PULL_MAX = 20 + SERVICES_PULL_COUNT * (76 + BLINDING_SIGNATURE_SIZE),
};

// The bytes of a letter in each size class.
extern const uint16_t services_letter_size[SERVICES_LETTER_SIZES];

// ---- GET /v1/node ----

#define SERVICES_ENTRANCE_HEADER "Blindrelay-Entrance"
#define SERVICES_MACHINE_HEADER  "Blindrelay-Machine"

enum services_offer {
	SERVICES_LETTERS = 1,
	SERVICES_WAKING = 2,
	SERVICES_BLOBS = 4,
	SERVICES_PREKEYS = 8,
	SERVICES_NAMES = 16,
	SERVICES_BUNDLES = 32, // receipts should use POST /v1/prekeys/bundle
	SERVICES_DRAINS = 128, // no service: senders should prefer the recipient's other relay
};

struct services_node {
	uint8_t admission;  // enum native_admission
	uint8_t difficulty; // of the puzzle that a credit costs
	uint8_t offers;     // set of enum services_offer; unknown ones are allowed
	uint32_t time;      // seconds since 1970
	uint32_t epoch_seconds;
	uint16_t epochs;          // how long letters are kept
	const uint8_t *cookie;    // SERVICES_COOKIE_SIZE
	const uint8_t *credit;    // SERVICES_CREDIT_SIZE; NULL: the client must request one
	const uint8_t *signer;    // SERVICES_KEY_SIZE, of Ed25519
	const uint8_t *tls_key;   // SHA-256 of the TLS key's SubjectPublicKeyInfo
	uint32_t valid_until;     // seconds since 1970
	const uint8_t *signature; // BLINDING_SIGNATURE_SIZE
	const uint8_t *names_key; // SERVICES_KEY_SIZE; NULL: there are no names
};
int services_node_parse(const uint8_t *data, size_t size, struct services_node *out);
size_t services_node_build(uint8_t *out, size_t room, const struct services_node *in);

// Signs the relay's TLS key with the relay key.
void services_key_sign(uint8_t signature[static BLINDING_SIGNATURE_SIZE],
	const uint8_t tls_key[static SERVICES_KEY_SIZE], uint32_t valid_until,
	const struct record_signer *signer);
// Returns true if the relay with that key (X25519, as in contact cards) has signed the TLS key of
// this connection, and the signature is still valid.
bool services_node_genuine(const struct services_node *node,
	const uint8_t relay_key[static SERVICES_KEY_SIZE],
	const uint8_t tls_key[static SERVICES_KEY_SIZE], uint32_t now);

// ---- errors ----

enum services_reason {               // those below 32 are enum native_reason
	SERVICES_CREDIT_WANTED = 32, // or a cookie; a node body follows
	SERVICES_NOT_FOUND,
	SERVICES_CONFLICT, // detail: the current version
	SERVICES_WRONG_SIZE,
	SERVICES_CANNOT_WRITE,
	SERVICES_NOT_SERVED,  // the target of a forwarded request runs no relay-services
	SERVICES_OLD_RELEASE, // the target's release takes no forwarded requests
};

struct services_error {
	uint16_t reason;
	uint32_t detail;
	const uint8_t *node; // SERVICES_NODE_SIZE, with SERVICES_CREDIT_WANTED; else NULL
	// SERVICES_SILENT_SIZE, or NULL: a bit for each queue of a pull that cannot be read now.
	const uint8_t *silent;
};
int services_error_parse(const uint8_t *data, size_t size, struct services_error *out);
size_t services_error_build(uint8_t *out, size_t room, const struct services_error *in);

// ---- POST /v1/credit ----

struct services_purchase {
	const uint8_t *cookie;   // SERVICES_COOKIE_SIZE
	uint8_t kind;            // enum native_admission, but not OPEN
	const uint8_t *solution; // SERVICES_SOLUTION_SIZE, of a puzzle
	uint32_t key_id;         // of a token
	const uint8_t *nonce;    // 32, of a token
	// SERVICES_MAC_SIZE, of a token; covers the SERVICES_TOKEN_COVERED bytes before it. For
	// NULL, the builder writes zeros.
	const uint8_t *mac;
};
int services_purchase_parse(const uint8_t *data, size_t size, struct services_purchase *out);
size_t services_purchase_build(uint8_t *out, size_t room, const struct services_purchase *in);
// Returns the number of leading zero bits in the hash of a puzzle's solution.
unsigned services_puzzle_bits(const uint8_t cookie[static SERVICES_COOKIE_SIZE],
	const uint8_t solution[static SERVICES_SOLUTION_SIZE]);

// ---- POST /v1/letters ----

enum {
	SERVICES_WAKE_FIELD_SIZE = 23,
	SERVICES_PAYS_POSTAGE = 1,
	SERVICES_POSTAGE_MIN = 16, // prices, in zero bits of a puzzle
	SERVICES_POSTAGE_MAX = 22,
};

struct services_letter {
	const uint8_t *address;  // EPOCH_ADDRESS_SIZE
	const uint8_t *wake;     // SERVICES_WAKE_FIELD_SIZE, or NULL; see SERVICES_NO_WAKE
	const uint8_t *solution; // SERVICES_SOLUTION_SIZE, or NULL: it has no postage
	uint8_t postage;         // SERVICES_PAYS_POSTAGE: the answer may be a price
	uint8_t size;            // number in services_letter_size
	const uint8_t *bytes;
};
struct services_put {
	const uint8_t *credit; // SERVICES_CREDIT_SIZE
	uint16_t count;        // 1 to SERVICES_PUT_COUNT
	struct services_letter letters[SERVICES_PUT_COUNT];
};
int services_put_parse(const uint8_t *data, size_t size, struct services_put *out);
size_t services_put_build(uint8_t *out, size_t room, const struct services_put *in);

// Derives the challenge of a letter's postage puzzle, which uses it instead of a cookie.
void services_postage_challenge(
	const struct services_letter *letter, uint8_t out[static SERVICES_COOKIE_SIZE]);
// Returns the zero bits that a letter of this size needs beyond the price.
unsigned services_postage_surcharge(uint8_t size);
// Returns the highest price that the letter's solution pays, or 0.
uint8_t services_postage_paid(const struct services_letter *letter);

// The answer has a byte for each letter: one of these, or the price of its postage.
enum services_put_result { SERVICES_STORED, SERVICES_ALREADY_THERE, SERVICES_QUEUE_FULL };

// ---- POST /v1/letters/pull ----

struct services_queue {
	uint32_t epoch;
	const uint8_t *address; // EPOCH_ADDRESS_SIZE
	const uint8_t *key;     // BLINDING_KEY_SIZE
	uint64_t seen;          // letters up to this number are deleted
};
struct services_pull {
	const uint8_t *cookie; // SERVICES_COOKIE_SIZE
	uint16_t count;        // 1 to SERVICES_PULL_COUNT
	uint8_t wait;          // seconds, up to SERVICES_WAIT_MAX; more than 0 with few queues only
	uint8_t most;          // letters; 0: only delete
	struct services_queue queues[SERVICES_PULL_COUNT];
	const uint8_t *proofs; // BLINDING_SIGNATURE_SIZE for each queue; NULL when building: zeros
};
int services_pull_parse(const uint8_t *data, size_t size, struct services_pull *out);
size_t services_pull_build(uint8_t *out, size_t room, const struct services_pull *in);

struct services_pulled_letter {
	uint16_t queue; // the queue's index in the request
	uint8_t size;   // number in services_letter_size
	uint64_t number;
	const uint8_t *bytes;
};
struct services_pulled {
	uint16_t count;
	bool more; // letters are left
	struct services_pulled_letter letters[UINT8_MAX];
};
int services_pulled_parse(const uint8_t *data, size_t size, struct services_pulled *out);
size_t services_pulled_build(uint8_t *out, size_t room, const struct services_pulled *in);

// ---- proofs ----

enum { SERVICES_PROVEN_MAX = 160 };

// The message that a client signs with the key of each address in a request.
struct services_proven {
	size_t size;
	uint8_t message[SERVICES_PROVEN_MAX];
};
// Builds the message that a request's proofs sign. request: method and path, such as "POST
// /v1/letters/pull". body: the bytes before the proofs.
void services_proven_make(struct services_proven *out, const char *request,
	const uint8_t relay_key[static SERVICES_KEY_SIZE], const uint8_t *body, size_t size);
