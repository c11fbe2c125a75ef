// SPDX-License-Identifier: BSD-3-Clause
// Caches the contacts and the user's public identity, so that the client need not read them from
// the storage each time. Secret keys are never cached, so that an idle client does not hold them.
//
// Several processes can share one storage. So before each use of the cache, the client checks
// whether the stored data has changed, and reloads it if so. Call the functions on the client's
// thread.
#pragma once

#include "endpoint/account/contacts.h"
#include "endpoint/account/identity.h"

struct state {
	struct contacts_store contacts;
	// The user's public keys and relays, cached by state_load_identity.
	struct endpoint_contact card;
	// Also cached by state_load_identity:
	// is_further: this is an additional device of the user, not the first one.
	// has_devices: the user has several devices.
	// has_new_keys: the user has rotated keys.
	bool is_further, has_devices, has_new_keys;
	// The cached identity has passed the check that it belongs to this application.
	bool is_checked;
};

enum {
	// The caller needs the user's secret keys, so read the identity from the storage even if
	// its public part is cached.
	STATE_SEEDS = 1,
	// Only read the identity: never create one, and do not check which application it belongs
	// to.
	STATE_AS_STORED = 2,
};

// Where state_load_identity got the identity: from the cache, from the storage, or newly created.
enum state_source { STATE_KEPT, STATE_READ, STATE_MADE };

// Initializes the state, and reads nothing. `changed` tells whether a stored record has changed. It
// is NULL if the storage cannot detect changes.
void state_open(struct state *state, const struct br_storage *storage, record_changed_fn *changed);
void state_close(struct state *state);
// Loads the user's identity, and updates state->card. Returns an enum state_source, or a negative
// errno with the reason in *why.
//
// With the flag STATE_SEEDS, *out gets the identity and its secrets. Without the flag, a cache hit
// leaves *out unset. The caller wipes *out.
[[nodiscard]] int state_load_identity(struct state *state, uint64_t app, unsigned flags,
	struct identity *out, struct reason *why);
// Returns true if the storage has an identity with several devices.
bool state_has_devices(struct state *state);
// Returns true if the storage has an identity with this key.
bool state_is_own(struct state *state, const uint8_t identity_key[ENDPOINT_KEY_SIZE]);
// Returns true if the user has rotated keys since the identity was created.
bool state_has_new_keys(struct state *state);
