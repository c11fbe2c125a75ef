// SPDX-License-Identifier: BSD-3-Clause
// The bodies of requests for names, and the rules for replacing a name's record.
// docs/protocol/services.md specifies both. Each struct has the layout of the wire. No state, any
// thread.
#pragma once

#include "lib/crypto/blinding.h"
#include "lib/crypto/voprf.h"
#include "lib/wire/services.h"

struct record_signer;

enum {
	NAMES_VERSION = 1,
	NAMES_CARD_MAX = 456,
	NAMES_LIFE_S = 180 * 86400,
	NAMES_HOLD_S = 7 * 86400, // an expired name stays reserved for its last owner
	NAMES_TIME_STEP_S = 3600, // clients round the time of a record down to this
	NAMES_GUARD_MARK = 8,     // bytes of the next owner's key with which a guarded nonce begins
	NAMES_PUZZLE_MAX = 26,    // bits
};

enum names_kind { NAMES_SET = 1, NAMES_OFFER, NAMES_RELEASE };
enum names_policy { NAMES_SIGNED_TRANSFER, NAMES_LAST_WRITER };

// GET /v1/names/key
struct names_certificate {
	uint8_t signer[32]; // the relay's key, of Ed25519
	uint8_t voprf_key[VOPRF_ELEMENT_SIZE], stamp_key[32];
	uint8_t signature[64];
};

// POST /v1/names/ask, and its answer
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
	uint8_t previous[32]; // BLAKE3 of the record that it replaces
	uint8_t owner[32], next_owner[32], relay_key[32];
	uint8_t nonce[24], card[4 + NAMES_CARD_MAX + 16];
	uint8_t signature[64];
};

// POST /v1/names/find
struct names_find {
	uint8_t challenge[16];
	struct names_slot slot;
};

// PUT /v1/names
struct names_put {
	uint8_t credit[SERVICES_CREDIT_SIZE], solution[SERVICES_SOLUTION_SIZE];
	struct names_record record;
};

// The answer to names_find and names_put, with the record that the relay now holds.
struct names_answer {
	uint8_t policy, puzzle, zero[2], time[4];
	struct names_record record; // zeros: none
	uint8_t stamp[64];
};

// The keys that a relay derives from its secret for names. The owner wipes it.
struct names_keys {
	struct voprf_key voprf;
	struct blinding_secret stamp;
	uint8_t stamp_key[32];
};

uint32_t names_number(const uint8_t bytes[static 4]);
void names_set_number(uint8_t bytes[static 4], uint32_t number);
// Computes BLAKE3-derive.
void names_derive(uint8_t out[static 32], const char *context, const void *input, size_t size);
// Derives the secret of names and of the store's lasting records from the relay's secret key.
void names_secret(uint8_t out[static 32], const uint8_t relay_secret[static 32]);
// Computes the group of an application's tag.
void names_group(uint8_t out[static 32], uint64_t tag);

void names_keys_derive(struct names_keys *out, const uint8_t secret[static 32]);
void names_certify(struct names_certificate *out, const struct names_keys *keys,
	const struct record_signer *signer);
// Returns true if the relay with this X25519 key has signed the certificate.
bool names_is_certified(
	const struct names_certificate *certificate, const uint8_t relay_key[static 32]);

// Signs an answer together with the request's body, so that it answers no other request.
void names_stamp(struct names_answer *answer, const void *request, size_t size,
	const struct names_keys *keys);
bool names_is_stamped(const struct names_answer *answer, const void *request, size_t size,
	const uint8_t stamp_key[static 32]);

// Sets the record's owner and signature.
void names_sign(struct names_record *record, const struct blinding_secret *owner);
// Returns 0, -EBADMSG for a malformed record, or -EKEYREJECTED unless its owner has signed it for
// this relay.
int names_check(const struct names_record *record, const uint8_t relay_key[static 32]);
// Returns the time from which the record leads to no card, in s since 1970.
uint32_t names_expiry(const struct names_record *record);
// Sets the number and the hash by which `next` follows `current`, which is zeros if there is none.
void names_follow(struct names_record *next, const struct names_record *current);

// Returns true if the record's next owner is a guard. A guard can still take the name for
// NAMES_HOLD_S after another record has dropped it.
bool names_has_guard(const struct names_record *record);

enum names_verdict {
	NAMES_REFUSED,
	NAMES_CLAIMED, // a free name, or a taken name under NAMES_LAST_WRITER; it costs a puzzle
	NAMES_RENEWED, // by its owner, also with an offer
	NAMES_TRANSFERRED,
	NAMES_RELEASED,
};
// Decides whether a checked record may replace `current`.
enum names_verdict names_judge(const struct names_record *current, const struct names_record *next,
	enum names_policy policy);
