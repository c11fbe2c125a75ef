// SPDX-License-Identifier: BSD-3-Clause
// The record "threads": keys from hybrid sessions, for text messages in boxes and datagrams
// (docs/users/messages.md). A thread has one direction. Only its sender needs to know that both
// ends have the key. The record is a cache: if it cannot be read, there are no threads. `now` is
// the own clock, in seconds since 1970.
#pragma once

#include "endpoint/account/contacts.h"
#include "endpoint/account/record.h"

enum {
	THREADS_KEY_SIZE = 32,
	THREADS_SEND_S = 7 * 86400,
	THREADS_RECEIVE_S = 8 * 86400,
	THREADS_REMEMBER_S = 90 * 86400, // without its key, as a sign of the hybrid handshake
	THREADS_PER_SENDER = 4,
	THREADS_OF_STRANGERS = 256, // incoming ones
	THREADS_OF_OTHERS = 4096,
};

enum threads_kind { THREADS_OUTGOING, THREADS_FROM_CONTACT, THREADS_FROM_STRANGER };

// One thread key. The storage holds the bytes of this struct unchanged.
struct threads_entry {
	uint8_t kind;
	uint8_t hour[3]; // of the session, since 1970, big endian
	uint8_t own_identity[ENDPOINT_KEY_SIZE];
	uint8_t identity_key[ENDPOINT_KEY_SIZE], delivery_key[ENDPOINT_KEY_SIZE]; // of the peer
	uint8_t key[THREADS_KEY_SIZE]; // zeros: expired, or the receiver has not confirmed it
};

struct threads {
	struct threads_entry *entries; // the newest first
	size_t count;
	char *record; // holds the entries
	size_t size;
};

// Reads the threads, and wipes expired keys in the storage too.
void threads_load(struct threads *threads, const struct br_storage *storage, uint64_t now);
void threads_free(struct threads *threads);

// Returns the key for a message to this card, or NULL. Sets *hybrid to whether there is any entry
// of that identity.
const uint8_t *threads_sending_key(const struct threads *threads, const uint8_t *own_identity,
	const struct endpoint_contact *to, bool *hybrid);
// Returns true if the entry has a key for messages from this peer.
bool threads_receives(const struct threads_entry *entry, const uint8_t *own_identity,
	const struct endpoint_peer *from);

// Stores a thread key, and drops the oldest keys beyond the limits. The caller sets each field
// except `hour`. Pass an incoming thread as THREADS_FROM_STRANGER; the function corrects the kind
// from `contacts`. Returns 0 or a negative errno, as threads_forget does.
int threads_add(const struct br_storage *storage, const struct contacts *contacts,
	const struct threads_entry *entry, uint64_t now, char error[RECORD_ERROR_SIZE]);
// Removes the threads of both directions with this identity.
int threads_forget(const struct br_storage *storage, const uint8_t *identity_key,
	char error[RECORD_ERROR_SIZE]);
