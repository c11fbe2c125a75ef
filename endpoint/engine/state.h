// SPDX-License-Identifier: BSD-3-Clause
// An open client's cache of its storage: the indexed contacts, and the public part of the identity.
// The secret seeds are read for each use, so that an idle client does not hold them.
//
// Several processes can share one storage. So each use first asks the host whether a record has
// changed, and reads it again if so. For the client's thread.
#pragma once

#include "endpoint/account/contacts.h"
#include "endpoint/account/identity.h"

struct state {
	struct contacts_store contacts;
	// The user's card; state_load_identity sets it and the next three flags.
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

// Initializes the state, and reads nothing. changed: NULL if the host cannot detect changes.
void state_open(struct state *state, const struct br_storage *storage, record_changed_fn *changed);
void state_close(struct state *state);
// Updates state->card from the stored identity, which identity_load_app reads if it has changed.
// Returns an enum state_source, or a negative errno and a reason. Also fills *out with the
// identity, which the caller wipes. If the result is STATE_KEPT, fills *out only with the flag
// STATE_SEEDS.
int state_load_identity(struct state *state, uint64_t app, unsigned flags, struct identity *out,
	struct reason *why);
// Returns true if the storage has an identity with several devices.
bool state_has_devices(struct state *state);
// Returns true if the storage has an identity with this key.
bool state_is_own(struct state *state, const uint8_t identity_key[ENDPOINT_KEY_SIZE]);
// Returns true if the stored identity has replaced its original keys.
bool state_has_new_keys(struct state *state);
