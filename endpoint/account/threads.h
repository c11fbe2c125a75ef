// SPDX-License-Identifier: BSD-3-Clause
// Stores the client's thread keys, in the storage record "threads". A thread is a key from an
// earlier hybrid (post-quantum) handshake with a peer. It encrypts later text messages that travel
// without a handshake, in a datagram or a box (one onion-routed packet). A thread has one
// direction, and only its sender needs to know that both ends have the key. docs/users/messages.md
// has the rules.
//
// The record is a cache: if it cannot be read, there are no threads. `now` is the local clock, in
// seconds since 1970.
#pragma once

#include "endpoint/account/contacts.h"
#include "endpoint/account/record.h"

enum {
	THREADS_KEY_SIZE = 32,
	THREADS_SEND_S = 7 * 86400,
	THREADS_RECEIVE_S = 8 * 86400,
	// An entry stays for this many seconds, even after its key has expired. The entry then
	// still shows that the peer supports the hybrid handshake.
	THREADS_REMEMBER_S = 90 * 86400,
	THREADS_PER_SENDER = 4,
	THREADS_OF_STRANGERS = 256, // limit of incoming threads from strangers
	THREADS_OF_OTHERS = 4096,
};

enum threads_kind { THREADS_OUTGOING, THREADS_FROM_CONTACT, THREADS_FROM_STRANGER };

// One thread key. The storage holds the bytes of this struct unchanged.
struct threads_entry {
	uint8_t kind;
	uint8_t hour[3]; // time of the handshake, in hours since 1970, big endian
	uint8_t own_identity[ENDPOINT_KEY_SIZE];
	// The peer's public keys: one identifies the peer, and the other gives its addresses.
	uint8_t identity_key[ENDPOINT_KEY_SIZE], delivery_key[ENDPOINT_KEY_SIZE];
	// The thread key. All zeros if it has expired, or if the receiver has not confirmed it.
	uint8_t key[THREADS_KEY_SIZE];
};

struct threads {
	struct threads_entry *entries; // the newest first
	size_t count;
	char *record; // the stored bytes, into which `entries` points
	size_t size;
};

// Loads the thread keys from the storage. Wipes expired keys, both in memory and in the storage.
void threads_load(struct threads *threads, const struct br_storage *storage, uint64_t now);
void threads_free(struct threads *threads);

// Returns the thread key for a message from `own_identity` to the contact `to`, or NULL if there is
// none. Sets *hybrid if any entry has the recipient's identity key, which shows that the recipient
// supports the hybrid handshake.
const uint8_t *threads_sending_key(const struct threads *threads, const uint8_t *own_identity,
	const struct endpoint_contact *to, bool *hybrid);
// Returns true if the entry has a key for messages from this peer.
bool threads_receives(const struct threads_entry *entry, const uint8_t *own_identity,
	const struct endpoint_peer *from);

// Stores a thread key, and drops the oldest keys beyond the limits. The caller sets each field
// except `hour`. Give each incoming thread the kind THREADS_FROM_STRANGER. The function stores
// THREADS_FROM_CONTACT instead if the peer is in `contacts`. Returns 0 or a negative errno, as
// threads_forget does.
int threads_add(const struct br_storage *storage, const struct contacts *contacts,
	const struct threads_entry *entry, uint64_t now, char error[RECORD_ERROR_SIZE]);
// Removes the threads of both directions with this identity.
int threads_forget(const struct br_storage *storage, const uint8_t *identity_key,
	char error[RECORD_ERROR_SIZE]);
