// SPDX-License-Identifier: BSD-3-Clause
// The stored reply keys (reply_key.h) of some contacts: one of the records `reply-keys-N`. They are
// not in `letters`, so a step reads only the keys of its own contact and of a few others.
//
// The format is "blindrelay-reply-keys\n", the version (4 bytes), the tree, the peers, and a BLAKE3
// hash (32 bytes). One thread uses a book.
#pragma once

#include "endpoint/mail/mail_state.h"
#include "endpoint/mail/reply_key.h"

// The book REPLY_ROOT has no peers. Its tree gives the seeds of the other books' trees.
enum { REPLY_BOOKS = 64, REPLY_ROOT = REPLY_BOOKS, REPLY_NO_BOOK, REPLY_ITEMS_MAX = 64 };

// One device of a contact.
struct reply_peer {
	struct reply_peer *next;
	struct mail_person self, other; // the keys that our letters and its letters show
	uint32_t until;                 // when this entry is wiped

	// ---- for our letters ----
	struct reply_key key;
	uint16_t installation; // that can open letters for this key
	uint32_t noted;        // when the newest note about this key was written
	// The one-time items of our letters that have no receipt yet, oldest first.
	uint8_t item_count;
	struct reply_item {
		uint8_t message[8]; // the first bytes of the id
		uint32_t id;
	} items[REPLY_ITEMS_MAX];

	// ---- for its letters ----
	struct reply_key own;
	uint64_t used; // the peer has used or skipped the secrets before this position
	bool is_held;  // its last note has named our key
};

struct reply_book {
	struct seed_tree tree;    // gives the keys of future peers
	struct reply_peer *peers; // oldest first
	bool changed;             // any code that changes a peer must set this
};

// Appends a zeroed peer. Returns NULL without memory.
struct reply_peer *reply_book_add(struct reply_book *book);
// Wipes and removes the peer that `link` points to.
void reply_book_remove(struct reply_book *book, struct reply_peer **link);
// Wipes the tree and all peers.
void reply_book_free(struct reply_book *book);

// Returns 0, -EBADMSG if the bytes are damaged, -EPROTONOSUPPORT for a later version, or -ENOMEM.
// An error leaves the book empty.
int reply_book_read(struct reply_book *book, const uint8_t *data, size_t size);
// Returns 0 or -ENOMEM. The caller wipes and frees *out.
int reply_book_write(const struct reply_book *book, uint8_t **out, size_t *size);
