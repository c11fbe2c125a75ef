// SPDX-License-Identifier: BSD-3-Clause
// Parses and builds the HTTP bodies for uploading and fetching prekeys (docs/protocol/services.md).
// Prekeys are public keys that a user leaves at a relay, so that others can encrypt messages to the
// user while the user is offline.
//
// - bundle: a user's reusable prekeys.
// - item: a one-time prekey.
// - epoch: the relay's unit of time, an hour by default. A month is 720 epochs.
// - address: the pseudonym under which the relay stores a user's prekeys for one month.
//
// services.h describes what parsers and builders return.
#pragma once

#include "lib/wire/services.h"

enum {
	SERVICES_MONTH_EPOCHS = 720,
	SERVICES_BUNDLE_SIZE = 2048,
	SERVICES_ITEM_SIZE = 1708,
	SERVICES_ITEMS_MAX = 100, // the most one-time prekeys in one request
	SERVICES_TAKES_MAX = 0xFFFFFF,
	SERVICES_PREKEYS_MAX = 124 + SERVICES_BUNDLE_SIZE +
			       SERVICES_ITEMS_MAX * SERVICES_ITEM_SIZE + BLINDING_SIGNATURE_SIZE,
	SERVICES_TAKEN_SIZE = 8 + SERVICES_BUNDLE_SIZE + SERVICES_ITEM_SIZE,
	SERVICES_LEFT_SIZE = 8,
};

static inline uint32_t services_month(uint32_t epoch)
{
	return epoch / SERVICES_MONTH_EPOCHS;
}

// Returns the number to pass as the epoch when deriving a user's address and keys for `month`
// (lib/crypto/epoch.h). The number's top bit is set, so it never equals a real epoch.
static inline uint32_t services_month_epoch(uint32_t month)
{
	return 0x80000000u + month;
}

// ---- PUT /v1/prekeys: the answer is a services_left ----

struct services_prekeys {
	const uint8_t *cookie; // the relay's anti-replay value, SERVICES_COOKIE_SIZE bytes
	const uint8_t *credit; // the client's upload allowance, SERVICES_CREDIT_SIZE bytes
	uint32_t month;
	const uint8_t *address; // the user's address for `month`, EPOCH_ADDRESS_SIZE bytes
	// The public key from which `address` is derived, BLINDING_KEY_SIZE bytes.
	const uint8_t *key;
	// The version number of this set of prekeys, from 1. The relay refuses the upload unless
	// the number is higher than that of the stored set.
	uint32_t version;
	uint8_t count;         // number of one-time prekeys in `items`; 0 keeps the stored ones
	const uint8_t *bundle; // the encrypted prekey bundle, SERVICES_BUNDLE_SIZE bytes
	const uint8_t *items;  // the encrypted one-time prekeys, SERVICES_ITEM_SIZE bytes each
	// A signature of the request by `key`, which proves that the client owns `address`.
	// BLINDING_SIGNATURE_SIZE bytes. If NULL, the builder writes zeros.
	const uint8_t *proof;
};
int services_prekeys_parse(const uint8_t *data, size_t size, struct services_prekeys *out);
size_t services_prekeys_build(uint8_t *out, size_t room, const struct services_prekeys *in);

// ---- POST /v1/prekeys/take ----

struct services_take {
	// The client's voucher (credit), which pays for this fetch. SERVICES_CREDIT_SIZE bytes.
	const uint8_t *credit;
	const uint8_t *address; // the recipient's address for the month, EPOCH_ADDRESS_SIZE bytes
};
int services_take_parse(const uint8_t *data, size_t size, struct services_take *out);
size_t services_take_build(uint8_t *out, size_t room, const struct services_take *in);

struct services_taken {
	uint32_t version;
	const uint8_t *bundle; // the encrypted reusable prekeys, SERVICES_BUNDLE_SIZE bytes
	// A one-time prekey of SERVICES_ITEM_SIZE bytes. It is NULL if the relay gives out none.
	// The sender then uses the reusable key in the bundle (the last-resort key).
	const uint8_t *item;
};
[[nodiscard]] int services_taken_parse(
	const uint8_t *data, size_t size, struct services_taken *out);
size_t services_taken_build(uint8_t *out, size_t room, const struct services_taken *in);

// ---- POST /v1/prekeys/left ----

struct services_ask_left {
	const uint8_t *cookie; // the relay's anti-replay value, SERVICES_COOKIE_SIZE bytes
	uint32_t month;
	const uint8_t *address; // the user's address for `month`, EPOCH_ADDRESS_SIZE bytes
	// The public key from which `address` is derived, BLINDING_KEY_SIZE bytes.
	const uint8_t *key;
	// A signature of the request by `key`, which proves that the client owns `address`.
	// BLINDING_SIGNATURE_SIZE bytes. If NULL, the builder writes zeros.
	const uint8_t *proof;
};
int services_ask_left_parse(const uint8_t *data, size_t size, struct services_ask_left *out);
size_t services_ask_left_build(uint8_t *out, size_t room, const struct services_ask_left *in);

struct services_left {
	uint32_t version;
	uint8_t items;
	// The number of fetches that got no one-time prekey, counted since the user last uploaded
	// one-time prekeys. Saturates at SERVICES_TAKES_MAX.
	uint32_t missed;
};
[[nodiscard]] int services_left_parse(const uint8_t *data, size_t size, struct services_left *out);
size_t services_left_build(uint8_t *out, size_t room, const struct services_left *in);
