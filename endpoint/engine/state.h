// SPDX-License-Identifier: BSD-3-Clause
// An open client's cache of its storage: the indexed contacts, and the public part of the identity.
// The seeds of the secret keys are read again for each use, so that an idle client does not hold
// them.
//
// Several processes can share one storage. So before each use of the cache, the client asks the
// callback `changed` whether a record has changed, and reads the record again if so. Call the
// functions on the client's thread.
#pragma once

#include "endpoint/account/contacts.h"
#include "endpoint/account/identity.h"

struct state {
	struct contacts_store contacts;
	// The user's public keys and relays. state_load_identity sets this field, and also
	// is_further, has_devices and has_new_keys.
	struct endpoint_contact card;
	bool is_further, has_devices, has_new_keys;
	// identity_load_app has checked that the identity belongs to this application.
	bool is_checked;
};

enum {
	// The caller needs the secret seeds, so read the identity even if it is cached.
	STATE_SEEDS = 1,
	STATE_AS_STORED = 2, // read with identity_read, which never creates an identity
};

// Where state_load_identity got the identity: from the cache, from the storage, or newly created.
enum state_source { STATE_KEPT, STATE_READ, STATE_MADE };

// Initializes the state, and reads nothing. `changed` tells whether a stored record has changed. It
// is NULL if the storage cannot detect changes.
void state_open(struct state *state, const struct br_storage *storage, record_changed_fn *changed);
void state_close(struct state *state);
// Loads the user's identity from the storage, unless the cache is still valid, and updates
// state->card. Returns an enum state_source, or a negative errno with the reason in *why.
//
// To be sure of getting the identity in *out, pass STATE_SEEDS. Without that flag, a cache hit
// leaves *out unset. The caller wipes *out.
int state_load_identity(struct state *state, uint64_t app, unsigned flags, struct identity *out,
	struct reason *why);
// Returns true if the storage has an identity with several devices.
bool state_has_devices(struct state *state);
// Returns true if the storage has an identity with this key.
bool state_is_own(struct state *state, const uint8_t identity_key[ENDPOINT_KEY_SIZE]);
// Returns true if the user has rotated keys since the identity was created.
bool state_has_new_keys(struct state *state);
