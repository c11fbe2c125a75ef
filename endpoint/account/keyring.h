// SPDX-License-Identifier: BSD-3-Clause
// The user's current and former sets of secret keys. Each set belongs to one version of the user's
// contact card (public keys and relays). A "seed" is a private key. The keys are replaced when the
// user removes a device (docs/users/accounts.md). The structs hold secrets, so their owners wipe
// them. Pure functions.
#pragma once

#include "endpoint/account/identity.h"
#include "lib/wire/owned_fields.h"

enum { KEYRING_MAX = 8 };

struct card_keys {
	uint8_t identity_key[ENDPOINT_KEY_SIZE], namespace_id[ENDPOINT_KEY_SIZE];
	uint8_t identity_seed[ENDPOINT_KEY_SIZE], delivery_seed[ENDPOINT_KEY_SIZE];
};

struct keyring {
	uint8_t count;
	struct card_keys keys[KEYRING_MAX]; // the newest first
};

void card_keys_read(struct card_keys *out, const struct identity *identity);
void card_keys_write(const struct card_keys *keys, struct identity *identity);
// Writes the public part of `keys` into a card, and keeps the card's relays.
void card_keys_to_card(const struct card_keys *keys, struct endpoint_contact *card);
// Returns false if these two private keys are the user's original ones, and true if keyring_replace
// has generated them. Only keyring_replace derives the second key from the first, so this function
// checks for that derivation. The identity file has no flag for this, because older releases would
// refuse a file with such a flag.
bool card_keys_are_replacement(const uint8_t *identity_seed, const uint8_t *delivery_seed);

void keyring_fields(struct native_fields *f, struct keyring *ring);
// Returns the set of keys in `ring` whose public key for authenticating the user is `identity_key`,
// or NULL.
const struct card_keys *keyring_find(const struct keyring *ring, const uint8_t *identity_key);
// Adds a set of former keys to a ring that already has current keys. A full ring drops its second
// oldest set. The oldest set stays, because a contact may know only that set.
void keyring_add_former(struct keyring *ring, const struct card_keys *keys);
// Generates new random keys as the ring's current keys. The old keys stay in the ring as former
// keys.
void keyring_replace(struct keyring *ring);
