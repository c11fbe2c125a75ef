// SPDX-License-Identifier: BSD-3-Clause
// Parses and builds the HTTP bodies that clients exchange with relay-services, the relay's HTTPS
// daemon. docs/protocol/services.md specifies them byte by byte.
//
// - letter: an encrypted message that the relay stores until its recipient fetches (pulls) it.
// - address: a user's 32-byte pseudonym. It changes with each epoch, an hour by default.
// - queue: the letters that wait for one address.
// - credit: a voucher from the relay, which lets a client upload a number of bytes.
// - cookie: a short-lived value from the relay. Requests include it, to prevent later replays.
// - puzzle: a proof of work. Its difficulty is the number of leading zero bits of a hash.
// - postage: the puzzle that a sender must solve to add a letter to a queue that is filling up.
//
// Parsers return 0 or -EBADMSG, and their output points into the parsed buffer. A builder writes at
// most `room` bytes and returns the body's size. It returns 0 if the body does not fit or a field
// is invalid. Numbers in the structs are in host order. No state, any thread; call sodium_init
// first.
#pragma once

#include "lib/crypto/blinding.h"
#include "lib/crypto/epoch.h"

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
	// A client that asks for a credit with an access token adds a MAC to its request. The MAC
	// covers this many bytes at the start of the body.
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

// The sizes in bytes that a letter may have. An index into this array is called a size class.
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
	// Advises clients to encrypt delivery receipts with the recipient's reusable public keys
	// (POST /v1/prekeys/bundle). Receipts then use up none of the recipient's single-use keys.
	SERVICES_BUNDLES = 32,
	// The relay is about to shut down. If a recipient also uses a second relay, senders should
	// prefer that one.
	SERVICES_DRAINS = 128,
};

struct services_node {
	// How a client gets a credit: for free, by solving a puzzle, or with an access token from
	// the relay's operator (enum native_admission).
	uint8_t admission;
	uint8_t difficulty; // difficulty of the puzzle that buys a credit (upload allowance)
	uint8_t offers;     // bit set of enum services_offer; unknown bits are allowed
	uint32_t time;      // the relay's time, in seconds since 1970
	uint32_t epoch_seconds;
	uint16_t epochs; // the relay keeps a letter for this many epochs
	// A new cookie for the client's next requests, SERVICES_COOKIE_SIZE bytes.
	const uint8_t *cookie;
	// A free credit of SERVICES_CREDIT_SIZE bytes. NULL if the client must get one by POST
	// /v1/credit.
	const uint8_t *credit;
	const uint8_t *signer;  // the relay's Ed25519 public key, SERVICES_KEY_SIZE bytes
	const uint8_t *tls_key; // SHA-256 of the TLS key's SubjectPublicKeyInfo
	uint32_t valid_until;   // when `signature` expires, in seconds since 1970
	// The signature of `tls_key` and `valid_until` by `signer`, BLINDING_SIGNATURE_SIZE bytes.
	const uint8_t *signature;
	// Reserved; relays send no value. NULL stands for SERVICES_KEY_SIZE zeros in the body.
	const uint8_t *names_key;
};
[[nodiscard]] int services_node_parse(const uint8_t *data, size_t size, struct services_node *out);
size_t services_node_build(uint8_t *out, size_t room, const struct services_node *in);

// Signs `tls_key` and `valid_until` with the relay's long-term key. `tls_key` is the hash of the
// relay's TLS public key.
void services_key_sign(uint8_t signature[static BLINDING_SIGNATURE_SIZE],
	const uint8_t tls_key[static SERVICES_KEY_SIZE], uint32_t valid_until,
	const struct record_signer *signer);
// Authenticates a TLS server. Returns true if `node` holds the expected relay's unexpired signature
// of the server's TLS key.
// - relay_key: the expected relay's public key, converted from Ed25519 to X25519.
// - tls_key: SHA-256 of the public key that the server has presented.
bool services_node_genuine(const struct services_node *node,
	const uint8_t relay_key[static SERVICES_KEY_SIZE],
	const uint8_t tls_key[static SERVICES_KEY_SIZE], uint32_t now);

// ---- errors ----

// The error codes in an HTTP error's body. Codes below 32 are shared with the relay's UDP protocol,
// and are defined in native.h (enum native_reason).
enum services_reason {
	// The request lacks a valid credit or cookie. The error's body includes a new cookie.
	SERVICES_CREDIT_WANTED = 32,
	SERVICES_NOT_FOUND,
	// The request conflicts with the relay's state. Examples:
	// - A client uploads an outdated version of its public keys. The error's `detail` is the
	//   version that the relay has.
	// - A file upload starts at the wrong offset. The error's `detail` is the right offset.
	// - A relay cannot decrypt a request that was forwarded to it (HTTP status 502).
	SERVICES_CONFLICT,
	SERVICES_WRONG_SIZE,
	SERVICES_CANNOT_WRITE,
	SERVICES_NOT_SERVED, // the relay to which the request was forwarded runs no relay-services
	// The relay to which the request was forwarded is too old to accept forwarded requests.
	SERVICES_OLD_RELEASE,
};

struct services_error {
	uint16_t reason;
	uint32_t detail;
	// A copy of the answer to GET /v1/node, which has a new cookie (SERVICES_NODE_SIZE bytes).
	// NULL unless `reason` is SERVICES_CREDIT_WANTED.
	const uint8_t *node;
	// If a pull has failed because some queues are unreadable at present: a bitmap of those
	// queues, so that the client can retry without them. Bit n stands for queue n of the
	// request. SERVICES_SILENT_SIZE bytes, or NULL.
	const uint8_t *silent;
};
[[nodiscard]] int services_error_parse(
	const uint8_t *data, size_t size, struct services_error *out);
size_t services_error_build(uint8_t *out, size_t room, const struct services_error *in);

// ---- POST /v1/credit ----

struct services_purchase {
	const uint8_t *cookie; // the relay's anti-replay value, SERVICES_COOKIE_SIZE bytes
	// What the client offers for the credit: a solved puzzle or an access token (enum
	// native_admission).
	uint8_t kind;
	const uint8_t *solution; // for a puzzle: its solution, SERVICES_SOLUTION_SIZE bytes
	uint32_t key_id;         // for an access token: the id of the key that issued it
	const uint8_t *nonce;    // for an access token: its nonce, 32 bytes
	// For an access token: a MAC of the body's first SERVICES_TOKEN_COVERED bytes, with a key
	// derived from the token. SERVICES_MAC_SIZE bytes. If NULL, the builder writes zeros.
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
	// The lowest and highest difficulty of postage that a relay demands, in zero bits.
	SERVICES_POSTAGE_MIN = 16,
	SERVICES_POSTAGE_MAX = 22,
};

struct services_letter {
	const uint8_t *address; // the recipient's address, EPOCH_ADDRESS_SIZE bytes
	// If the first byte is SERVICES_NO_WAKE, the relay sends no push notification for this
	// letter. The other bytes are unused. SERVICES_WAKE_FIELD_SIZE bytes, or NULL.
	const uint8_t *wake;
	// The letter's proof of work (postage): SERVICES_SOLUTION_SIZE bytes, or NULL.
	const uint8_t *solution;
	// Set to SERVICES_PAYS_POSTAGE if the client can solve postage puzzles. If postage is due,
	// the relay then answers with the puzzle's difficulty instead of SERVICES_QUEUE_FULL.
	uint8_t postage;
	uint8_t size; // size class: an index into services_letter_size
	const uint8_t *bytes;
};
struct services_put {
	const uint8_t *credit; // pays for the letters; SERVICES_CREDIT_SIZE bytes
	uint16_t count;        // number of letters, 1 to SERVICES_PUT_COUNT
	struct services_letter letters[SERVICES_PUT_COUNT];
};
int services_put_parse(const uint8_t *data, size_t size, struct services_put *out);
size_t services_put_build(uint8_t *out, size_t room, const struct services_put *in);

// Derives the challenge for a letter's proof of work (postage). Pass the challenge to
// services_puzzle_bits as `cookie`.
void services_postage_challenge(
	const struct services_letter *letter, uint8_t out[static SERVICES_COOKIE_SIZE]);
// Returns the extra difficulty of postage for a large letter, in bits. The sender adds it to the
// difficulty that the relay demands. `size` is an index into services_letter_size.
unsigned services_postage_surcharge(uint8_t size);
// Returns the difficulty that the letter's proof of work meets: the leading zero bits of its hash,
// minus the extra bits that a large letter needs. Returns 0 if letter->solution is NULL.
uint8_t services_postage_paid(const struct services_letter *letter);

// The answer to POST /v1/letters has one of these result bytes for each letter. A value above
// SERVICES_QUEUE_FULL means that postage is due. The client must then solve a puzzle with that
// value as its difficulty, and send the letter again.
enum services_put_result { SERVICES_STORED, SERVICES_ALREADY_THERE, SERVICES_QUEUE_FULL };

// ---- POST /v1/letters/pull ----

struct services_queue {
	uint32_t epoch;
	const uint8_t *address; // the client's address in `epoch`, EPOCH_ADDRESS_SIZE bytes
	// The public key from which `address` is derived, BLINDING_KEY_SIZE bytes.
	const uint8_t *key;
	// The sequence number of the last letter that the client has saved, or 0. The relay deletes
	// that letter and the older ones, and returns the newer ones.
	uint64_t seen;
};
struct services_pull {
	const uint8_t *cookie; // the relay's anti-replay value, SERVICES_COOKIE_SIZE bytes
	uint16_t count;        // number of queues, 1 to SERVICES_PULL_COUNT
	// Seconds to wait for a letter, up to SERVICES_WAIT_MAX. A request that waits may have at
	// most SERVICES_WAIT_COUNT queues.
	uint8_t wait;
	// The most letters to return. With 0, the request only deletes the letters up to each
	// queue's `seen`.
	uint8_t most;
	struct services_queue queues[SERVICES_PULL_COUNT];
	// For each queue, a signature of the request by the queue's `key`, which proves that the
	// client owns the queue. BLINDING_SIGNATURE_SIZE bytes each. If NULL, the builder writes
	// zeros.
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
	bool more; // true if the queues hold more letters than this answer returns
	struct services_pulled_letter letters[UINT8_MAX];
};
[[nodiscard]] int services_pulled_parse(
	const uint8_t *data, size_t size, struct services_pulled *out);
size_t services_pulled_build(uint8_t *out, size_t room, const struct services_pulled *in);

// ---- proofs: signatures that show that a client owns an address ----

enum { SERVICES_PROVEN_MAX = 160 };

// The bytes that a client signs to prove that it owns an address.
struct services_proven {
	size_t size;
	uint8_t message[SERVICES_PROVEN_MAX];
};
// Builds the message that a client signs to prove that it owns the addresses in a request.
// `request` is the method and path, such as "POST /v1/letters/pull". `body` is the request's body
// up to the signatures.
void services_proven_make(struct services_proven *out, const char *request,
	const uint8_t relay_key[static SERVICES_KEY_SIZE], const uint8_t *body, size_t size);
