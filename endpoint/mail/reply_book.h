// SPDX-License-Identifier: BSD-3-Clause
// The stored reply keys (reply_key.h) of some contacts: one of the records `reply-keys-N`. They are
// not in `letters`, so a step reads only the keys of its own contact and of a few others.
//
// The format is "blindrelay-reply-keys\n", the version (4 bytes), the peers, and a BLAKE3 hash (32
// bytes). One thread uses a book.
#pragma once

#include "endpoint/mail/mail_state.h"
#include "endpoint/mail/reply_key.h"

enum { REPLY_BOOKS = 64, REPLY_OWN_MAX = 3, REPLY_ITEMS_MAX = 64 };

// A key that we have made.
struct reply_own {
	uint32_t number;
	uint16_t installation;
	uint32_t made, until; // s since 1970
	uint8_t x25519[PQXDH_KEY_SIZE], kem_seed[MLKEM1024_SEED_SIZE];
	// So many one-time secrets were used by the peer, and so many are wiped. The first wiping
	// replaces the seed by the remaining secrets.
	uint8_t used, wiped;
	uint8_t seed[PQXDH_KEY_SIZE], secrets[REPLY_SECRETS][PQXDH_KEY_SIZE];
};

// One device of a contact.
struct reply_peer {
	struct reply_peer *next;
	struct mail_person self, other; // the keys that our letters and its letters show
	uint32_t until;                 // when this entry is wiped

	// ---- for our letters ----
	struct reply_key key; // number 0: none
	uint32_t key_until;
	uint8_t used; // of its secrets
	// The one-time items of our letters that have no receipt yet, oldest first.
	uint8_t item_count;
	struct reply_item {
		uint8_t message[8]; // the first bytes of the id
		uint32_t id;
	} items[REPLY_ITEMS_MAX];

	// ---- for its letters ----
	uint32_t held;    // the number of our key that its last note has named
	uint32_t highest; // the highest such number; our keys below it are out of use
	bool needs_key;   // one of its letters did not open
	uint8_t own_count;
	struct reply_own own[REPLY_OWN_MAX]; // oldest first
};

struct reply_book {
	struct reply_peer *peers; // oldest first
	bool changed;             // any code that changes a peer must set this
};

// Appends a zeroed peer. Returns NULL without memory.
struct reply_peer *reply_book_add(struct reply_book *book);
// Wipes and removes the peer that `link` points to.
void reply_book_remove(struct reply_book *book, struct reply_peer **link);
// Wipes all peers.
void reply_book_free(struct reply_book *book);

// Returns 0, -EBADMSG if the bytes are damaged, -EPROTONOSUPPORT for a later version, or -ENOMEM.
// An error leaves the book empty.
int reply_book_read(struct reply_book *book, const uint8_t *data, size_t size);
// Returns 0 or -ENOMEM. The caller wipes and frees *out.
int reply_book_write(const struct reply_book *book, uint8_t **out, size_t *size);
