// SPDX-License-Identifier: BSD-3-Clause
// What somebody leaves at a relay so that strangers can write a first letter: a bundle, which each
// of them gets, and one-time items, which one of them gets. docs/protocol/letters.md has the
// fields.
//
// Both are signed by the owner's identity key and sealed under a key that follows from the contact
// card and the month. So the relay cannot tell whose they are, and holders of the card see that
// they are genuine.
//
// Plain functions of any thread, no randomness of their own. sodium_init comes first.
#pragma once

#include "endpoint/mail/letter.h"
#include "lib/wire/services_prekeys.h"

enum {
	BUNDLE_DEVICES_MAX = 7, // beside the one that the contact card names
	BUNDLE_NONCE_SIZE = 24,
};

// What the contact card says about a month. Not for the relay, which knows the address alone.
struct bundle_month {
	uint8_t address[EPOCH_ADDRESS_SIZE];
	uint8_t key[32];
};
// -EINVAL: the delivery key is none.
int bundle_month_make(struct bundle_month *out,
	const uint8_t namespace_id[static EPOCH_NAMESPACE_SIZE],
	const uint8_t delivery_key[static BLINDING_KEY_SIZE], uint32_t month);

enum bundle_flag {
	BUNDLE_WANTS_WAKING = 1,
	BUNDLE_READS_FORMAT_2 = 2,
	BUNDLE_READS_RECORDS = 4, // and updates; the bundle states its term
	BUNDLE_STANDS_IN = 8,     // a further device has made it for the first one
	BUNDLE_IS_FORMER = 16,    // its card has replaced keys
	BUNDLE_READS_NOTES = 32,  // about reply keys; the bundle names its installation
};

struct bundle {
	uint8_t flags; // set of enum bundle_flag; unknown ones are allowed
	uint32_t time; // s since 1970, when it was signed
	uint8_t identity[PQXDH_KEY_SIZE];
	uint32_t prekey_id; // no id is 0
	uint8_t prekey[PQXDH_KEY_SIZE];
	uint32_t last_resort_id;
	uint8_t last_resort[MLKEM1024_PUBLIC_SIZE];
	uint8_t device_count;
	uint8_t devices[BUNDLE_DEVICES_MAX][BLINDING_KEY_SIZE]; // their delivery keys
};

struct bundle_item {
	uint32_t id; // not 0
	uint8_t one_time[PQXDH_KEY_SIZE];
	uint8_t kem[MLKEM1024_PUBLIC_SIZE];
};

// identity_seed: the owner's; nonce: random, for one use. -EINVAL: a field is not allowed, or
// `identity` is not the seed's.
[[nodiscard]] int bundle_seal(uint8_t sealed[static SERVICES_BUNDLE_SIZE],
	const struct bundle *bundle, const struct bundle_month *month,
	const uint8_t identity_seed[static PQXDH_KEY_SIZE],
	const uint8_t nonce[static BUNDLE_NONCE_SIZE]);
[[nodiscard]] int bundle_item_seal(uint8_t sealed[static SERVICES_ITEM_SIZE],
	const struct bundle_item *item, const struct bundle_month *month,
	const uint8_t identity_seed[static PQXDH_KEY_SIZE],
	const uint8_t nonce[static BUNDLE_NONCE_SIZE]);

// identity: of the contact card. -EBADMSG: somebody else's, of another month, or altered. A relay
// can keep an old bundle of the month: the caller refuses one with an earlier time than it has
// seen. memo may be NULL.
[[nodiscard]] int bundle_open(struct bundle *out, const uint8_t sealed[static SERVICES_BUNDLE_SIZE],
	const struct bundle_month *month, const uint8_t identity[static PQXDH_KEY_SIZE],
	struct memo *memo);
[[nodiscard]] int bundle_item_open(struct bundle_item *out,
	const uint8_t sealed[static SERVICES_ITEM_SIZE], const struct bundle_month *month,
	const uint8_t identity[static PQXDH_KEY_SIZE], struct memo *memo);

// Set and return the first device's term. Released readers allow no new field, so the term is the
// difference between the low bits of both ids. Setting it changes last_resort_id.
void bundle_set_term(struct bundle *bundle, uint32_t term);
uint32_t bundle_term(const struct bundle *bundle);

// Set and return the random number that all bundles of one installation share. It is the difference
// between the high halves of both ids. Setting it changes last_resort_id.
void bundle_set_installation(struct bundle *bundle, uint16_t installation);
uint16_t bundle_installation(const struct bundle *bundle);

// For letter_write_first, which borrows both. item: NULL: the last resort has to do.
void bundle_choose(const struct bundle *bundle, const struct bundle_item *item,
	struct pqxdh_bundle *keys, struct letter_ids *ids);
