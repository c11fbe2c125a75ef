// SPDX-License-Identifier: BSD-3-Clause
// Loads and saves struct mail_state, the state of a user's letters (messages that relays store for
// offline users). Each change is a transaction, from mail_store_open to mail_store_close.
//
// The state is split into several records, so that transactions stay fast as sent messages
// accumulate. A record is a named item in the storage, in the format of mail_state.h:
//
//     letters      the main record: the state, with the newest sent messages
//     sent-N       page N: older sent messages, in the order of sending
//     sent-first   the number of pages that have expired and were removed
//     archive-N    older rows about recipients and received letters (mail_archive.h)
//     reply-keys-N the reply keys of some contacts, in a format of its own (reply_book.h)
//
// A transaction writes the pages first and the main record last. So a crash can leave new pages
// with the old main record, and callers must allow for that (see README.md). One thread uses a
// store.
#pragma once

#include "endpoint/account/record.h"
#include "endpoint/mail/reply_book.h"

enum { MAIL_PAGE_SIZE = 32, MAIL_RECENT_ROWS = 64 };

#define MAIL_ARCHIVE_PREFIX "archive-"

// Gives access to a user's stored state. The caller zeroes it and sets `storage`.
struct mail_store {
	const struct br_storage *storage;
	uint32_t page_size; // sent messages in one page; 0: MAIL_PAGE_SIZE
	// Limits the size of the main record. It keeps about this many table rows with data on the
	// most recent recipients. Older rows move to the records archive-N. 0 means
	// MAIL_RECENT_ROWS.
	uint32_t recent_rows;
	void (*yield)(void *context); // called by mail_store_yield; may be NULL
	void *context;

	// The first failure since the state was loaded. No record is written after it.
	int error;
	char message[RECORD_ERROR_SIZE];

	// ---- private ----
	struct mail_copy {
		bool is_wanted;
		void *data;
		size_t size;
	} copy; // the record `letters`, as it was last read or written
	bool writable;
	int lock;
	// Page numbers. first: the oldest page that still exists in the storage. loaded: the one
	// page that is now in memory.
	uint32_t first, loaded;
	// The public key of the contact whose data was last loaded from the records archive-N. This
	// avoids loading the same data twice in a row.
	uint8_t recalled[MAIL_KEY_SIZE];
	struct mail_state page;
	// The checksum of the page that is now in memory. Zeros if the storage lacks that page.
	uint8_t checksum[MAIL_KEY_SIZE];
	// The one book of reply keys that is now in memory, and its number.
	struct reply_book replies;
	unsigned replies_number;
};

// Takes the lock and loads the state, which is empty if there is no record. Returns 0, or an error
// of the storage or of mail_state_read. There is nothing to close after an error.
[[nodiscard]] int mail_store_open(struct mail_store *store, struct mail_state *state);
// Loads the state as mail_store_open does, but read-only and without the lock.
int mail_store_read(struct mail_store *store, struct mail_state *state);
// Writes what has changed, wipes the state and unlocks. Returns 0 or the first failure.
int mail_store_close(struct mail_state *state);
// Sets whether a copy of the record `letters` stays in memory between transactions. If the next one
// reads the same bytes, it can skip the slower verification of the checksum. The copy holds
// secrets, so turn this off again soon.
void mail_store_keep_copy(struct mail_store *store, bool keeps);
// Calls the store's `yield` callback, so that the program can do urgent work during a long
// operation. The callback must not touch the state.
void mail_store_yield(const struct mail_state *state);

// Reads the record `name` into *out, and its checksum into `checksum` unless that is NULL. A
// missing record gives an empty state.
void mail_store_get(
	struct mail_store *store, const char *name, struct mail_state *out, uint8_t *checksum);
// Writes `state` to the record `name`. Skips the write if the new checksum equals `checksum`. If
// `checksum` is NULL, it always writes.
void mail_store_put(struct mail_store *store, const char *name, const struct mail_state *state,
	const uint8_t *checksum);
// Records in store->error that the record `name` could not be handled. `error` is an error of
// mail_state_read, or -ENOMEM.
void mail_store_fail(struct mail_store *store, int error, const char *name);

// Loads the book of reply keys `number`, which is empty after a failure. Only one book is in
// memory, so this call invalidates all pointers into another. A changed book is written before
// `letters`.
struct reply_book *mail_store_replies(struct mail_store *store, unsigned number);

// Loads page `number`, and returns it as a struct mail_state that holds only sent messages. That
// struct is empty after a failure. Only one page is in memory, so this call invalidates all
// pointers into another page.
struct mail_state *mail_store_page(struct mail_state *state, uint32_t number);
// Cleans up all pages. Calls `age` for each page, to expire the page's old messages. Deletes the
// oldest pages if they are now empty. Rebuilds the index of the pages by recipient (struct
// mail_cursor). Returns the number of pages that were missing from the storage.
uint32_t mail_store_sweep(struct mail_state *state,
	void (*age)(void *context, struct mail_state *state, struct mail_state *page),
	void *context);

// An iterator over sent messages: first those in the stored pages from `page` on, then the newest
// ones in the state. A zeroed iterator starts at the oldest message.
struct mail_walk {
	uint32_t page; // the current page; equals state->pages after the last page
	// If not 0, the iterator skips all pages with this number or a higher one. It still returns
	// the newest messages, which are in no page.
	uint32_t end;
	uint32_t at;
};
// Returns the iterator's next sent message, or NULL at the end. It may load another page, which
// invalidates pointers into the previous page.
struct mail_sent *mail_walk_next(struct mail_state *state, struct mail_walk *walk);
