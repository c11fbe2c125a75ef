// SPDX-License-Identifier: BSD-3-Clause
// The contacts book: people by name, and who they were when they were first noted. A text file
// beside the identity, for its owner's eyes only, written whole or not at all; who changes it holds
// its lock and reads it anew first, so that processes at work at once lose nothing of each other.
//
//     NAME = blindrelay:...      a line for each; # begins a comment, which is lost when the book
//     changes. " hidden" behind the card: calls to this contact go by circuits; " hidden covered":
//     with cover, too
//
// A name is bound to one identity key and that to the name; so is the delivery key. What is noted
// changes only by contacts_accept (a person has decided) and by the contact's signed record
// (contacts_follow.h).
#pragma once

#include "endpoint/account/exposure.h"
#include "endpoint/account/marks.h"
#include "endpoint/account/record.h"
#include "endpoint/contact.h"
#include "endpoint/reasons.h"

#include <limits.h>

enum {
	CONTACTS_NAME_MAX = 64,     // bytes of UTF-8
	CONTACTS_MAX = 100000,      // in one book
	CONTACTS_ERROR_SIZE = 1024, // of a message, which may have several lines
};

struct contacts_entry {
	char name[CONTACTS_NAME_MAX + 1];
	uint8_t identity_key[ENDPOINT_KEY_SIZE];
	struct endpoint_peer peer;
	char *card; // as text, because a parsed card is ten times as large
	bool hidden, covered;
	bool blocked, hybrid, relayed; // the marks on its identity key
};

enum contacts_record { CONTACTS_CARDS, CONTACTS_MARKS, CONTACTS_NAMES, CONTACTS_RECORDS };

// Hash tables of the entries (contacts_index.c).
struct contacts_index {
	uint32_t *slots;
	size_t size, used; // slots of each table
	uint8_t seed[16];
	size_t repeats; // keys that were indexed again
};

struct contacts {
	const struct br_storage *storage;
	char path[PATH_MAX];            // the record's location, for messages
	struct contacts_entry *entries; // in the order in which they were noted
	size_t count;
	struct contacts_index index;
	enum privacy strictest, widest; // of all entries; "direct" if there is none
	struct marks marks; // from the record "contacts.marks", which the same lock guards
	bool is_relabelled; // a name differs from the stored one (name_label.h)
	bool is_shared;     // while the user changes a draft: the identity has other devices
	bool uses_names;    // a contact's name depends on the record "names"
	uint8_t digests[CONTACTS_RECORDS][32]; // of the stored texts
	uint64_t version;    // from 1; each later snapshot of a store has a higher one
	unsigned references; // to a snapshot
};

// Keeps the newest snapshot of the book in memory. A snapshot never changes, so its holder may run
// callbacks that change the contacts. Set `storage`, and zero the rest. For one thread.
struct contacts_store {
	const struct br_storage *storage;
	record_changed_fn *changed; // NULL: each use reads and hashes the records
	struct contacts *newest;
	uint64_t version;
};

// Sets *out to a snapshot of what the storage has now. Parses only the records that have changed.
// Fails as contacts_load does, and sets *out to NULL then.
int contacts_hold(
	struct contacts_store *store, const struct contacts **out, char error[CONTACTS_ERROR_SIZE]);
// Gives a snapshot back. Takes NULL.
void contacts_release(const struct contacts *snapshot);
// Returns the version of the current snapshot, or 0 if the book cannot be read.
uint64_t contacts_version(struct contacts_store *store);
// Releases the store's own reference. The store stays usable.
void contacts_store_clear(struct contacts_store *store);

// Reads the book; without a record it is empty. A negative errno and in error what is wrong:
// then there is nothing to free.
int contacts_load(struct contacts *contacts, const struct br_storage *storage,
	char error[CONTACTS_ERROR_SIZE]);
void contacts_free(struct contacts *contacts);
// Returns the whole card of an entry.
struct endpoint_contact contacts_entry_card(const struct contacts_entry *entry);

// NULL: none. Valid until the book is freed. Names are compared without ASCII's case.
const struct contacts_entry *contacts_find_name(const struct contacts *contacts, const char *name);
const struct contacts_entry *contacts_find_identity(
	const struct contacts *contacts, const uint8_t identity_key[ENDPOINT_KEY_SIZE]);
const struct contacts_entry *contacts_find_delivery(
	const struct contacts *contacts, const uint8_t delivery_key[ENDPOINT_KEY_SIZE]);

// What to think of somebody who shows this identity and is reached there.
enum contacts_standing {
	CONTACTS_UNKNOWN, // nobody of the book
	CONTACTS_KNOWN,   // *entry, as noted
	CONTACTS_MOVED,   // *entry's identity, reached elsewhere
	CONTACTS_CHANGED, // reached where *entry is, and another identity: refuse
};
// *entry: NULL with CONTACTS_UNKNOWN.
enum contacts_standing contacts_check(const struct contacts *contacts,
	const uint8_t identity_key[ENDPOINT_KEY_SIZE], const struct endpoint_peer *peer,
	const struct contacts_entry **entry);
// Gives the reason for CONTACTS_CHANGED.
void contacts_explain(const struct contacts_entry *entry,
	const uint8_t identity_key[ENDPOINT_KEY_SIZE], struct reason *why);

// What somebody means who writes CONTACT: a name of the book or a card. *name is the name that it
// has in the book, or NULL. -ENOENT: no such name; -EINVAL, -EPROTONOSUPPORT: no card, or one of
// another version; -EKEYREJECTED: a card that contradicts the book.
int contacts_meant(const struct contacts *contacts, const char *word, struct endpoint_contact *out,
	const char **name, struct reason *why);
// Works as contacts_meant, but gives a contact's stored card, because a card's relays are not
// signed. -EKEYREJECTED also if the card lacks a stored relay: the contact may have left it.
int contacts_recipient(const struct contacts *contacts, const char *word,
	struct endpoint_contact *out, const char **name, struct reason *why);

// A card alone. -EINVAL, -EPROTONOSUPPORT as above.
int contacts_card(const char *word, struct endpoint_contact *out, struct reason *why);

// Changes, each on the disk when 0 comes back; else a negative errno, and the reason in *why.
// -EINVAL: no name; -ENOENT: not in the book; -EEXIST: the name, the identity or the delivery key
// is there already and is somebody or somewhere else; -ENOSPC: the book, or the disk, is full.
// Notes somebody new. Again with the same card is harmless.
int contacts_add(struct contacts_store *store, const char *name,
	const struct endpoint_contact *contact, struct reason *why);
// The owner of this card is NAME from now on. Clears the hybrid mark, the record's rank and the
// threads, also with the same card.
int contacts_accept(struct contacts_store *store, const char *name,
	const struct endpoint_contact *contact, struct reason *why);
int contacts_remove(struct contacts_store *store, const char *name, struct reason *why);
// Stores the privacy setting of NAME. It outlasts contacts_accept.
int contacts_set_privacy(
	struct contacts_store *store, const char *name, enum privacy privacy, struct reason *why);
// Whether calls to NAME are hidden from now on, and covered. Unhiding restores the earlier setting.
int contacts_hide(struct contacts_store *store, const char *name, bool hidden, bool covered,
	struct reason *why);
// Blocks or unblocks a contact by name, or a stranger by card or by a form of marks_form_parse. A
// block outlasts contacts_accept and contacts_remove. -EKEYREJECTED as for contacts_meant.
int contacts_block(
	struct contacts_store *store, const char *word, bool blocked, struct reason *why);
// Notes that a contact has used the hybrid handshake for messages. Stores nothing for a stranger,
// and returns 0 then, too.
int contacts_note_hybrid(struct contacts_store *store,
	const uint8_t identity_key[ENDPOINT_KEY_SIZE], struct reason *why);

// Notes that contacts have sent a receipt. names: with spaces between; unknown ones are ignored.
int contacts_confirm(struct contacts_store *store, const char *names, struct reason *why);

// Turns the LAN on or off.
int contacts_set_lan(struct contacts_store *store, bool on, struct reason *why);

// Notes that tokens with this key id, in decimal, belong to an own relay.
int contacts_note_token(struct contacts_store *store, const char *key_id, struct reason *why);

// The book's text there and back. The parser adds to *contacts; it takes anything of `size` bytes
// with a 0 behind them and writes to it. -EINVAL, -ENOSPC, -ENOMEM and error; whatever comes, the
// book is to be freed. The format is malloc'ed, NULL without memory.
int contacts_parse(
	struct contacts *contacts, char *text, size_t size, char error[CONTACTS_ERROR_SIZE]);
char *contacts_format(const struct contacts *contacts, size_t *size);

// Whether the book would take this name: UTF-8 without spaces, controls and "=", not beginning like
// an option, a comment or a card.
bool contacts_name_valid(const char *name);
