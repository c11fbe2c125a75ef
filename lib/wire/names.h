// SPDX-License-Identifier: BSD-3-Clause
// The wire formats and rules of the name service. This HTTP service of the relay maps a user's name
// to a contact card, which lists the user's public keys and relays. docs/protocol/services.md is
// the specification.
//
// The relay stores one record for each name, signed by the name's owner. A record may contain a
// second public key, `next_owner`, whose holder may take over the name. The owner uses that field
// to transfer the name, or to store a recovery key (a "guard") in case the name is stolen.
//
// The structs for HTTP bodies have the exact byte layout of the wire. The functions keep no state,
// and any thread may call them.
#pragma once

#include "lib/crypto/blinding.h"
#include "lib/crypto/voprf.h"
#include "lib/wire/services.h"

struct record_signer;

enum {
	NAMES_VERSION = 1,
	NAMES_CARD_MAX = 456,
	NAMES_LIFE_S = 180 * 86400,
	// How long an expired name stays reserved for its last owner.
	NAMES_HOLD_S = 7 * 86400,
	// Clients round the timestamp in a record down to a multiple of this many seconds.
	NAMES_TIME_STEP_S = 3600,
	// `next_owner` is a recovery key if the record's `nonce` begins with the same bytes as that
	// key. This many bytes must match. Otherwise `next_owner` is a new owner's key.
	NAMES_GUARD_MARK = 8,
	// Claiming a name costs a proof of work. This is its highest difficulty, in zero bits.
	NAMES_PUZZLE_MAX = 26,
};

enum names_kind { NAMES_SET = 1, NAMES_OFFER, NAMES_RELEASE };
enum names_policy { NAMES_SIGNED_TRANSFER, NAMES_LAST_WRITER };

// The answer to GET /v1/names/key: the public keys of the name service, signed by the relay.
struct names_certificate {
	uint8_t signer[32]; // the relay's Ed25519 public key
	uint8_t voprf_key[VOPRF_ELEMENT_SIZE], stamp_key[32];
	uint8_t signature[64];
};

// The body of POST /v1/names/ask. With this request, a client obtains the id of a name's record
// without revealing the name to the relay. It is a VOPRF request (RFC 9497) with the name as input.
// The client computes the id from the answer, struct names_evaluated.
struct names_ask {
	uint8_t credit[SERVICES_CREDIT_SIZE];
	struct voprf_element blinded;
};
struct names_evaluated {
	struct voprf_element element;
	uint8_t proof[VOPRF_PROOF_SIZE];
};

struct names_slot {
	uint8_t group[32], id[32];
};

struct names_record {
	uint8_t version, kind, zero[2], number[4], time[4];
	struct names_slot slot;
	uint8_t previous[32]; // BLAKE3 of the record that this record replaces
	uint8_t owner[32], next_owner[32], relay_key[32];
	uint8_t nonce[24], card[4 + NAMES_CARD_MAX + 16];
	uint8_t signature[64];
};

// The body of POST /v1/names/find, which looks up a name's record.
struct names_find {
	uint8_t challenge[16];
	struct names_slot slot;
};

// The body of PUT /v1/names, which stores a name's record.
struct names_put {
	uint8_t credit[SERVICES_CREDIT_SIZE], solution[SERVICES_SOLUTION_SIZE];
	struct names_record record;
};

// The answer to names_find and names_put, with the record that the relay now holds.
struct names_answer {
	uint8_t policy, puzzle, zero[2], time[4];
	struct names_record record; // all zeros if the name has no record
	uint8_t stamp[64];
};

// The relay's private keys for the name service, from names_keys_derive. The caller must wipe the
// struct after use.
struct names_keys {
	struct voprf_key voprf;
	struct blinding_secret stamp;
	uint8_t stamp_key[32];
};

uint32_t names_number(const uint8_t bytes[static 4]);
void names_set_number(uint8_t bytes[static 4], uint32_t number);
// Derives 32 bytes from `input` and a context string, with BLAKE3's key derivation.
void names_derive(uint8_t out[static 32], const char *context, const void *input, size_t size);
// Derives the name service's master secret from the relay's secret key. The relay also uses the
// result to encrypt the long-lived data in its storage.
void names_secret(uint8_t out[static 32], const uint8_t relay_secret[static 32]);
// Computes the id of an application's namespace. Each application has its own set of names. `tag`
// is the hash of the application's id, from app_tag_parse (app_id.h).
void names_group(uint8_t out[static 32], uint64_t tag);

void names_keys_derive(struct names_keys *out, const uint8_t secret[static 32]);
void names_certify(struct names_certificate *out, const struct names_keys *keys,
	const struct record_signer *signer);
// Returns true if the name service's public keys in `certificate` are signed by the expected relay.
// `relay_key` is that relay's X25519 public key. It must equal certificate->signer, converted from
// Ed25519 to X25519.
bool names_is_certified(
	const struct names_certificate *certificate, const uint8_t relay_key[static 32]);

// Signs the relay's answer to a request that looks up or stores a name, and sets answer->stamp to
// the signature. The signature also covers the request's body, so that the answer cannot be
// replayed for another request.
void names_stamp(struct names_answer *answer, const void *request, size_t size,
	const struct names_keys *keys);
bool names_is_stamped(const struct names_answer *answer, const void *request, size_t size,
	const uint8_t stamp_key[static 32]);

// Sets the record's owner to the public key of `owner`, and signs the record with that key.
void names_sign(struct names_record *record, const struct blinding_secret *owner);
// Verifies a name's record. Returns 0, -EBADMSG if it is malformed, or -EKEYREJECTED if its owner
// has not signed it for the relay whose public key is `relay_key`.
int names_check(const struct names_record *record, const uint8_t relay_key[static 32]);
// Returns when the record expires, in seconds since 1970. From then on, the name leads to no
// contact card.
uint32_t names_expiry(const struct names_record *record);
// Makes `next` the successor of `current`, by setting its sequence number and its hash of the
// previous record. `current` is all zeros if the name has no record.
void names_follow(struct names_record *next, const struct names_record *current);

// Returns true if record->next_owner is a recovery key (a guard), with which the owner can take
// back a stolen name.
//
// If an update removes a recovery key, the relay still accepts that key for NAMES_HOLD_S seconds
// minus two hours, because the update may come from a thief. The relay remembers only one removed
// key per name.
bool names_has_guard(const struct names_record *record);

enum names_verdict {
	NAMES_REFUSED,
	// A new owner takes a free name, and must supply a proof of work. If the relay lets anyone
	// overwrite a name (policy NAMES_LAST_WRITER), the name need not be free.
	NAMES_CLAIMED,
	// The owner has updated the record. The update may offer the name to a new owner.
	NAMES_RENEWED,
	NAMES_TRANSFERRED,
	NAMES_RELEASED,
};
// Decides whether the record `next`, which names_check has accepted, may replace `current`. Returns
// the kind of change, or NAMES_REFUSED.
enum names_verdict names_judge(const struct names_record *current, const struct names_record *next,
	enum names_policy policy);
