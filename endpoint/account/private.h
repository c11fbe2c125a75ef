// SPDX-License-Identifier: BSD-3-Clause
// What the files of the contacts book share.
#pragma once

#include "endpoint/account/contacts.h"
#include "endpoint/account/record.h"

#define CONTACTS_RECORD "contacts"
#define MARKS_RECORD    "contacts.marks"
#define NAMES_RECORD    "names"

// Writes the message and returns result.
int contacts_fail(char error[CONTACTS_ERROR_SIZE], int result, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
// -ENOSPC, -ENOMEM.
int contacts_append(struct contacts *contacts, const char *name,
	const struct endpoint_contact *contact, char error[CONTACTS_ERROR_SIZE]);
// Gives an entry another card. -ENOMEM.
int contacts_replace(struct contacts *contacts, size_t at, const struct endpoint_contact *contact,
	char error[CONTACTS_ERROR_SIZE]);
// Sets the entries' flags from the marks, and then the strictest and the widest setting.
void contacts_apply_marks(struct contacts *contacts);
// Reads a record into the book. The marks replace earlier ones; the cards need an empty book.
// Of the names, it only notes the digest.
int contacts_read(
	struct contacts *contacts, enum contacts_record record, char error[CONTACTS_ERROR_SIZE]);
int contacts_write(
	struct contacts *contacts, enum contacts_record record, char error[CONTACTS_ERROR_SIZE]);
// Returns true if the stored record has the text that the book has last read or written.
bool contacts_match_storage(const struct contacts *contacts, enum contacts_record record);

// Makes the entries and the index large enough for `count` entries. Returns false without memory.
bool contacts_reserve(struct contacts *contacts, size_t count);
// Indexes an entry that is new, or has a new name or key.
void contacts_index_add(struct contacts *contacts, size_t at);
// Indexes all entries anew, after some have moved.
void contacts_index_rebuild(struct contacts *contacts);

// Sets *out to a copy of the current snapshot, for the caller to change.
int contacts_draft(
	struct contacts_store *store, struct contacts **out, char error[CONTACTS_ERROR_SIZE]);
// Makes a draft the newest snapshot if result is 0, and else releases it. Returns result.
[[nodiscard]] int contacts_commit(struct contacts_store *store, struct contacts *draft, int result);

// -EEXIST, and what it means that a card names another place than the one that is noted.
int contacts_moved(const struct contacts_entry *entry, struct reason *why);

// ---- changes ----

struct contacts_change {
	const char *name;
	const struct endpoint_contact *contact;
	const uint8_t *identity_key;
	bool hidden, covered, blocked;
	enum privacy privacy;
	bool lan;
	const void *context; // of a change that is not the user's
	// Returns 1 if it has changed an entry, else 0 or a negative errno.
	int (*make)(
		struct contacts *book, const struct contacts_change *change, struct reason *why);
};

// Makes a change under the lock, and writes it. make: the book may be missing.
int contacts_apply(struct contacts_store *store, const struct contacts_change *change, bool make,
	struct reason *why);
// These change a draft, and return as `make` does.
int contacts_mark(
	struct contacts *book, const char *kind, const char *value, bool set, struct reason *why);
// Gives an entry a card, unless that has a key of another contact.
int contacts_put_card(struct contacts *book, const struct contacts_entry *entry,
	const struct endpoint_contact *contact, struct reason *why);
int contacts_drop(struct contacts *book, const struct contacts_entry *entry, struct reason *why);
// Removes the marks of contacts_follow.
void contacts_forget_record(struct contacts *book, const uint8_t *identity_key);
// Copies the versions of contacts_share to a new key, or removes them if `to` is NULL.
int contacts_move_versions(
	struct contacts *book, const char *from, const char *to, struct reason *why);

// ---- contacts_keys.c ----

enum { CONTACTS_STEM = 11 }; // the characters of a key by which a mark names a contact

char *contacts_stem(const uint8_t *identity_key, char value[static MARK_VALUE_SIZE]);
const struct contacts_entry *contacts_find_stem(const struct contacts *book, const char *stem);
// Notes that a contact has replaced a key. Only its first 32 such keys are kept.
int contacts_retire(struct contacts *book, const uint8_t *former, const uint8_t *identity_key,
	struct reason *why);
// Removes a contact's marks. has_successor: its former keys stay retired.
void contacts_forget_keys(struct contacts *book, const uint8_t *identity_key, bool has_successor);
// Guesses that a new contact knows the user's current keys.
int contacts_meet(struct contacts *book, const uint8_t *identity_key, struct reason *why);
