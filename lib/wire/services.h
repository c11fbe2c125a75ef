// SPDX-License-Identifier: BSD-3-Clause
// The bodies of HTTP requests to relay-services, the relay's HTTPS daemon, and of its answers. Each
// body has one parser and one builder. docs/protocol/services.md specifies them byte by byte.
//
// A letter is an encrypted message that the relay stores for an offline user. It waits in the queue
// of the user's address until the user fetches (pulls) it. An address is 32 bytes, and changes with
// each epoch (an hour by default). A credit is a sender's upload allowance. A cookie is a
// short-lived value from the relay, which keeps requests from being replayed later. A puzzle is a
// proof of work.
//
// The pointers of a parsed body point into the parsed buffer. Each pointer's comment gives the
// number of bytes. Parsers return 0 or -EBADMSG. A builder writes at most `room` bytes and returns
// the body's size. It returns 0 if the body does not fit or a field is not allowed. Numbers in the
// structs are in host order. No state, any thread; call sodium_init first.
#pragma once

#include "lib/crypto/blinding.h"
#include "lib/crypto/epoch.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct record_signer; // defined in lib/wire/record.h

enum {
	SERVICES_COOKIE_SIZE = 16,
	SERVICES_CREDIT_SIZE = 32,
	SERVICES_KEY_SIZE = 32,
	SERVICES_NODE_SIZE = 256,
	SERVICES_ERROR_SIZE = 8,
	SERVICES_SOLUTION_SIZE = 8,
	// Bytes at the start of a POST /v1/credit body that an admission token's MAC covers.
	SERVICES_TOKEN_COVERED = 56,
	SERVICES_MAC_SIZE = 32,
	SERVICES_PUT_COUNT = 64,   // the most letters in one request
	SERVICES_PULL_COUNT = 256, // the most queues in one pull request
	SERVICES_SILENT_SIZE = SERVICES_PULL_COUNT / 8,
	SERVICES_WAIT_MAX = 50,        // the longest wait of a long poll, in seconds
	SERVICES_WAIT_COUNT = 8,       // the most queues in a long poll
	SERVICES_PULLED_MAX = 1 << 20, // the most bytes in the answer to a pull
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
	// A client that sends a delivery receipt should fetch the recipient's keys by POST
	// /v1/prekeys/bundle. That request uses up no one-time prekey.
	SERVICES_BUNDLES = 32,
	// This flag names no service. It says that the relay is about to shut down (draining), so
	// senders should prefer the recipient's other relay.
	SERVICES_DRAINS = 128,
};

struct services_node {
	uint8_t admission;  // how clients get a credit: enum native_admission
	uint8_t difficulty; // difficulty of the puzzle that buys a credit (upload allowance)
	uint8_t offers;     // bit set of enum services_offer; unknown bits are allowed
	uint32_t time;      // the relay's time, in seconds since 1970
	uint32_t epoch_seconds;
	uint16_t epochs;       // for how many epochs letters are kept
	const uint8_t *cookie; // SERVICES_COOKIE_SIZE bytes
	// SERVICES_CREDIT_SIZE bytes, or NULL if the client must buy a credit.
	const uint8_t *credit;
	const uint8_t *signer;    // the relay's Ed25519 public key, SERVICES_KEY_SIZE bytes
	const uint8_t *tls_key;   // SHA-256 of the TLS key's SubjectPublicKeyInfo
	uint32_t valid_until;     // when `signature` expires, in seconds since 1970
	const uint8_t *signature; // BLINDING_SIGNATURE_SIZE bytes
	// SERVICES_KEY_SIZE bytes, or NULL if the relay has no name service.
	const uint8_t *names_key;
};
int services_node_parse(const uint8_t *data, size_t size, struct services_node *out);
size_t services_node_build(uint8_t *out, size_t room, const struct services_node *in);

// Signs `tls_key`, the hash of the relay's TLS key, and its expiry time with the relay's long-term
// key.
void services_key_sign(uint8_t signature[static BLINDING_SIGNATURE_SIZE],
	const uint8_t tls_key[static SERVICES_KEY_SIZE], uint32_t valid_until,
	const struct record_signer *signer);
// Returns true if `node` has the relay's unexpired signature of `tls_key`, the hash of this
// connection's TLS key. `relay_key` is the relay's long-term X25519 key, which the client already
// knows.
bool services_node_genuine(const struct services_node *node,
	const uint8_t relay_key[static SERVICES_KEY_SIZE],
	const uint8_t tls_key[static SERVICES_KEY_SIZE], uint32_t now);

// ---- errors ----

enum services_reason { // values below 32 are those of enum native_reason
	// The request lacks a valid credit or cookie. The error is followed by a struct
	// services_node, which has a new cookie.
	SERVICES_CREDIT_WANTED = 32,
	SERVICES_NOT_FOUND,
	SERVICES_CONFLICT, // a version conflict; services_error.detail has the current version
	SERVICES_WRONG_SIZE,
	SERVICES_CANNOT_WRITE,
	SERVICES_NOT_SERVED, // the relay to which the request was forwarded runs no relay-services
	// The relay to which the request was forwarded is too old to accept forwarded requests.
	SERVICES_OLD_RELEASE,
};

struct services_error {
	uint16_t reason;
	uint32_t detail;
	// If `reason` is SERVICES_CREDIT_WANTED, an encoded struct services_node
	// (SERVICES_NODE_SIZE bytes). Otherwise NULL.
	const uint8_t *node;
	// A bitmap of SERVICES_SILENT_SIZE bytes, or NULL. Bit n is set if the relay cannot read
	// queue n of the pull request from its storage now.
	const uint8_t *silent;
};
int services_error_parse(const uint8_t *data, size_t size, struct services_error *out);
size_t services_error_build(uint8_t *out, size_t room, const struct services_error *in);

// ---- POST /v1/credit ----

struct services_purchase {
	const uint8_t *cookie; // SERVICES_COOKIE_SIZE bytes
	// How the client pays for the credit: by a puzzle or by an admission token (enum
	// native_admission).
	uint8_t kind;
	const uint8_t *solution; // for a puzzle: its solution, SERVICES_SOLUTION_SIZE bytes
	uint32_t key_id;         // for a token: the id of the key that issued it
	const uint8_t *nonce;    // for a token: its nonce, 32 bytes
	// For a token: its MAC (SERVICES_MAC_SIZE bytes), which covers the SERVICES_TOKEN_COVERED
	// bytes before it. If it is NULL, the builder writes zeros.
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
	// Postage is the proof of work that a crowded queue demands for a letter. These are its
	// lowest and highest price, in leading zero bits of the hash.
	SERVICES_POSTAGE_MIN = 16,
	SERVICES_POSTAGE_MAX = 22,
};

struct services_letter {
	const uint8_t *address; // EPOCH_ADDRESS_SIZE bytes
	// Options for the push that announces the letter: SERVICES_WAKE_FIELD_SIZE bytes, or NULL.
	// If the first byte is SERVICES_NO_WAKE, the relay sends no push.
	const uint8_t *wake;
	// The letter's proof of work (postage): SERVICES_SOLUTION_SIZE bytes, or NULL.
	const uint8_t *solution;
	// SERVICES_PAYS_POSTAGE if the client can pay a proof of work. A crowded queue then answers
	// with its price, instead of SERVICES_QUEUE_FULL.
	uint8_t postage;
	uint8_t size; // size class: an index into services_letter_size
	const uint8_t *bytes;
};
struct services_put {
	const uint8_t *credit; // SERVICES_CREDIT_SIZE bytes
	uint16_t count;        // number of letters, 1 to SERVICES_PUT_COUNT
	struct services_letter letters[SERVICES_PUT_COUNT];
};
int services_put_parse(const uint8_t *data, size_t size, struct services_put *out);
size_t services_put_build(uint8_t *out, size_t room, const struct services_put *in);

// Derives the challenge for a letter's proof of work (postage). Pass the challenge to
// services_puzzle_bits as `cookie`.
void services_postage_challenge(
	const struct services_letter *letter, uint8_t out[static SERVICES_COOKIE_SIZE]);
// Returns the extra proof of work that a letter of this size class must pay, in zero bits. It is
// added to the price that the queue demands.
unsigned services_postage_surcharge(uint8_t size);
// Returns the highest price, in zero bits, that the letter's proof of work pays. Returns 0 if the
// letter has none.
uint8_t services_postage_paid(const struct services_letter *letter);

// The answer to POST /v1/letters has a byte for each letter. It is one of these values, or a higher
// number. That number is the proof of work (postage), in zero bits, with which the client must send
// the letter again.
enum services_put_result { SERVICES_STORED, SERVICES_ALREADY_THERE, SERVICES_QUEUE_FULL };

// ---- POST /v1/letters/pull ----

struct services_queue {
	uint32_t epoch;
	const uint8_t *address; // EPOCH_ADDRESS_SIZE bytes
	const uint8_t *key;     // the address's public key, BLINDING_KEY_SIZE bytes
	// The number of the last letter that the client has stored. The relay deletes the letters
	// up to it, and returns the later ones.
	uint64_t seen;
};
struct services_pull {
	const uint8_t *cookie; // SERVICES_COOKIE_SIZE bytes
	uint16_t count;        // number of queues, 1 to SERVICES_PULL_COUNT
	// Seconds to wait for a letter, up to SERVICES_WAIT_MAX. A request that waits may have at
	// most SERVICES_WAIT_COUNT queues.
	uint8_t wait;
	// The most letters to return. With 0, the request only deletes the letters up to each
	// queue's `seen`.
	uint8_t most;
	struct services_queue queues[SERVICES_PULL_COUNT];
	// A signature of BLINDING_SIGNATURE_SIZE bytes for each queue. If it is NULL, the builder
	// writes zeros.
	const uint8_t *proofs;
};
int services_pull_parse(const uint8_t *data, size_t size, struct services_pull *out);
size_t services_pull_build(uint8_t *out, size_t room, const struct services_pull *in);

struct services_pulled_letter {
	uint16_t queue; // the queue's index in the request
	uint8_t size;   // size class: an index into services_letter_size
	uint64_t number;
	const uint8_t *bytes;
};
struct services_pulled {
	uint16_t count;
	bool more; // true if more letters wait
	struct services_pulled_letter letters[UINT8_MAX];
};
int services_pulled_parse(const uint8_t *data, size_t size, struct services_pulled *out);
size_t services_pulled_build(uint8_t *out, size_t room, const struct services_pulled *in);

// ---- proofs: signatures that show that a client owns an address ----

enum { SERVICES_PROVEN_MAX = 160 };

// The message that a client signs with the key of each address in a request.
struct services_proven {
	size_t size;
	uint8_t message[SERVICES_PROVEN_MAX];
};
// Builds the message that a client signs to prove that it owns the addresses in a request.
// `request` is the method and path, such as "POST /v1/letters/pull". `body` is the request's body
// up to the signatures.
void services_proven_make(struct services_proven *out, const char *request,
	const uint8_t relay_key[static SERVICES_KEY_SIZE], const uint8_t *body, size_t size);
