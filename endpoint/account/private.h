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
int contacts_commit(struct contacts_store *store, struct contacts *draft, int result);

// -EEXIST, and what it means that a card names another place than the one that is noted.
int contacts_moved(const struct contacts_entry *entry, struct reason *why);
