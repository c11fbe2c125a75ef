// SPDX-License-Identifier: BSD-3-Clause
// Caches session keys, so that later text messages to or from a peer need no new handshake. Each
// key comes from an earlier hybrid (post-quantum) handshake, and is called a "thread". A thread
// encrypts messages in one direction only: it is outgoing or incoming. docs/users/messages.md has
// the rules.
//
// The keys are stored in the file "threads". If that file cannot be read, the cache is empty. `now`
// is the local clock, in seconds since 1970.
#pragma once

#include "endpoint/account/contacts.h"
#include "endpoint/account/record.h"

enum {
	THREADS_KEY_SIZE = 32,
	THREADS_SEND_S = 7 * 86400,
	THREADS_RECEIVE_S = 8 * 86400,
	// Lifetime of a cache entry, in seconds. The key in the entry expires sooner. After that,
	// the entry only records that the peer supports the hybrid handshake.
	THREADS_REMEMBER_S = 90 * 86400,
	THREADS_PER_SENDER = 4,
	// Most incoming keys that the cache holds from senders who are not contacts.
	THREADS_OF_STRANGERS = 256,
	THREADS_OF_OTHERS = 4096,
};

enum threads_kind { THREADS_OUTGOING, THREADS_FROM_CONTACT, THREADS_FROM_STRANGER };

// One cached session key. The file stores this struct byte for byte, so its layout is fixed.
struct threads_entry {
	uint8_t kind;
	uint8_t hour[3]; // time of the handshake, in hours since 1970, big endian
	uint8_t own_identity[ENDPOINT_KEY_SIZE];
	// The peer's two public keys. `identity_key` authenticates the peer, and `delivery_key` is
	// used to route messages to it.
	uint8_t identity_key[ENDPOINT_KEY_SIZE], delivery_key[ENDPOINT_KEY_SIZE];
	// The session key. All zeros once it has expired. An outgoing key is also all zeros if the
	// peer has not confirmed that it has stored the key.
	uint8_t key[THREADS_KEY_SIZE];
};

struct threads {
	struct threads_entry *entries; // the newest first
	size_t count;
	char *record; // the contents of the file "threads"; `entries` points into them
	size_t size;
};

// Loads the thread keys from the storage. Wipes expired keys, both in memory and in the storage.
void threads_load(struct threads *threads, const struct br_storage *storage, uint64_t now);
void threads_free(struct threads *threads);

// Returns the cached key for sending to the contact `to`, or NULL if there is none. `own_identity`
// is the user's public identity key. Sets *hybrid to whether the cache remembers a hybrid handshake
// with this contact, even one whose key has expired.
const uint8_t *threads_sending_key(const struct threads *threads, const uint8_t *own_identity,
	const struct endpoint_contact *to, bool *hybrid);
// Returns true if `entry` holds an unexpired key for messages from the peer `from` to the user.
// `own_identity` is the user's public identity key.
bool threads_receives(const struct threads_entry *entry, const uint8_t *own_identity,
	const struct endpoint_peer *from);

// Adds a key to the cache, and evicts the oldest keys if the cache is full. The caller fills in all
// of `entry` except `hour`. Returns 0 or a negative errno.
//
// For an incoming key, always set entry->kind to THREADS_FROM_STRANGER. The function stores it as
// THREADS_FROM_CONTACT if the sender is in `contacts`.
int threads_add(const struct br_storage *storage, const struct contacts *contacts,
	const struct threads_entry *entry, uint64_t now, char error[RECORD_ERROR_SIZE]);
// Removes all cached keys, incoming and outgoing, of the peer with this identity key. Returns 0 or
// a negative errno.
int threads_forget(const struct br_storage *storage, const uint8_t *identity_key,
	char error[RECORD_ERROR_SIZE]);
