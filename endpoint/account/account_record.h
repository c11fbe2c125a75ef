// SPDX-License-Identifier: BSD-3-Clause
// The signed record that names an account's card and devices. Its rules and its format are in
// docs/protocol/client-formats.md#account-records. Pure functions of any thread.
#pragma once

#include "endpoint/account/keyring.h"

enum {
	ACCOUNT_LINKS_MAX = 16,
	ACCOUNT_SIGNATURE_SIZE = 64,
	ACCOUNT_RECORD_MAX = 9800, // bytes
	ACCOUNT_ROOT_SIZE = 16,
	ACCOUNT_RANK_SIZE = 69, // the root, 3 bytes for each link, the number, zeros
};

// One link of the record's signature chain: the device list and card that a first device has
// signed.
struct account_link {
	uint8_t signer[ENDPOINT_KEY_SIZE];
	uint16_t term;
	uint32_t number;
	struct device_list devices;
	uint8_t card_hash[32], signature[ACCOUNT_SIGNATURE_SIZE];
};

struct account_record {
	uint8_t count; // 0: there is no record
	struct account_link links[ACCOUNT_LINKS_MAX];
	bool has_moved; // the card has had other relays or keys
	char card[ENDPOINT_CONTACT_TEXT_SIZE];
	// The card's identity key and then former ones. Each has signed the last link's signature.
	uint8_t key_count, keys[KEYRING_MAX][ENDPOINT_KEY_SIZE];
	uint8_t endorsements[KEYRING_MAX][ACCOUNT_SIGNATURE_SIZE];
};

// Orders the records of an account. Zeros: the reader has seen none.
struct account_rank {
	uint8_t bytes[ACCOUNT_RANK_SIZE];
};

enum account_order { ACCOUNT_FOREIGN, ACCOUNT_OLDER, ACCOUNT_SAME, ACCOUNT_NEWER };

// Reads or writes a record, also an empty one.
void account_record_fields(struct native_fields *f, struct account_record *record);
// Parses a record, and checks no signature. Returns false if it is malformed or empty.
[[nodiscard]] bool account_record_parse(
	struct account_record *out, const uint8_t *data, size_t size);
// Returns the size, which is 0 for an empty record.
size_t account_record_write(struct account_record *record, uint8_t out[static ACCOUNT_RECORD_MAX]);
// Returns true and the card if all signatures are valid.
[[nodiscard]] bool account_record_verify(
	const struct account_record *record, struct endpoint_contact *card);
// Signs the record's card and these devices. Replaces the signer's own link, or appends one if the
// signer is listed. Any other signer begins a new record. revokes: the new link outranks all that
// the replaced one allows. now: s since 1970.
void account_record_sign(struct account_record *record, const uint8_t *signer_seed,
	const struct keyring *ring, const struct device_list *devices, bool revokes, uint32_t now);
// Returns the last link of a record that is not empty.
const struct account_link *account_record_last(const struct account_record *record);
// Returns the index of the link that this key has signed, or record->count.
unsigned account_record_find_signer(const struct account_record *record, const uint8_t *key);
// Returns true if the record names this identity key as the current or a former one.
bool account_record_has_key(const struct account_record *record, const uint8_t *identity_key);
// Returns true if the key is that of the first device or of a listed one.
bool account_record_lists(const struct account_record *record, const uint8_t *key);

struct account_rank account_record_rank(const struct account_record *record);
// Returns the last link's number: when its signer has last replaced it, in s since 1970, or 1.
uint32_t account_rank_number(const struct account_rank *rank);
enum account_order account_rank_compare(
	const struct account_rank *shown, const struct account_rank *known);

// Sign and check the BLAKE3-derive of some data under a context.
void account_sign(uint8_t out[static ACCOUNT_SIGNATURE_SIZE], const char *context, const void *data,
	size_t size, const uint8_t *seed);
bool account_is_signed(const uint8_t signature[static ACCOUNT_SIGNATURE_SIZE], const char *context,
	const void *data, size_t size, const uint8_t *key);
