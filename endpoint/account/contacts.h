// SPDX-License-Identifier: BSD-3-Clause
// The user's address book, which maps names to contact cards. Terms:
//
//    card           a person's public keys and relays
//    identity key   the public key that identifies a person
//    delivery key   a second public key, used to route packets to the person
//    snapshot       a read-only, reference-counted copy of the book in memory
//
// No two contacts share a name or a key. A stored card changes only if the user replaces it
// (contacts_accept), or if the contact sends a signed update (contacts_follow.h).
//
// The book is stored in files that only their owner can read. Writes are atomic. A writer first
// takes a lock and rereads the files, so concurrent processes lose no change.
#pragma once

#include "endpoint/account/exposure.h"
#include "endpoint/account/marks.h"
#include "endpoint/account/record.h"
#include "endpoint/contact.h"
#include "endpoint/reasons.h"

#include <limits.h>

enum {
	CONTACTS_NAME_MAX = 64,     // the longest name of a contact, in bytes of UTF-8
	CONTACTS_MAX = 100000,      // contacts in one book
	CONTACTS_ERROR_SIZE = 1024, // bytes of an error message, which may have several lines
};

struct contacts_entry {
	char name[CONTACTS_NAME_MAX + 1];
	uint8_t identity_key[ENDPOINT_KEY_SIZE];
	struct endpoint_peer peer;
	char *card; // the contact card as text, because a parsed card is ten times as large
	// `hidden`: calls to this contact go through onion circuits. `covered`: these calls also
	// have cover traffic.
	bool hidden, covered;
	// Flags that are stored in the file "contacts.marks":
	//    blocked   the user has blocked the contact
	//    hybrid    the contact has used the hybrid post-quantum handshake
	//    format_2  the contact has sent a letter of format 2, so it can use that handshake
	//    relayed   all packets to the contact must go through a relay, never directly
	bool blocked, hybrid, format_2, relayed;
};

// The files from which a book is loaded. They lie beside the user's identity file.
//
//    CONTACTS_CARDS   "contacts": each contact's name and card
//    CONTACTS_MARKS   "contacts.marks": flags for keys, such as "blocked"
//    CONTACTS_NAMES   "names": a cache of the user names that were looked up at relays
enum contacts_record { CONTACTS_CARDS, CONTACTS_MARKS, CONTACTS_NAMES, CONTACTS_RECORDS };

// Hash tables that find a contact by its name or by one of its keys (contacts_index.c).
struct contacts_index {
	uint32_t *slots;
	size_t size, used; // `size`: slots in each table; `used`: how many of them are filled
	uint8_t seed[16];
	size_t repeats; // how often a key was inserted that a table already held
};

struct contacts {
	const struct br_storage *storage;
	char path[PATH_MAX];            // where the book is stored, for error messages
	struct contacts_entry *entries; // in the order in which the contacts were added
	size_t count;
	struct contacts_index index;
	// The most restrictive and the least restrictive privacy setting among all contacts. The
	// setting limits who may see the user's IP address. In an empty book, both are
	// PRIVACY_DIRECT (no restriction).
	enum privacy strictest, widest;
	// The contents of the file "contacts.marks": flags such as "blocked", stored by key. The
	// book's lock also protects that file.
	struct marks marks;
	// True if loading has corrected a contact's name in memory, but not yet on disk. Only names
	// that release 0.3 wrote can need this correction (name_label.h).
	bool is_relabelled;
	// Set while a writer changes this book: true if the change must also be sent to the user's
	// other devices.
	bool is_shared;
	// True if the book must be reloaded when the cache of name lookups (the file "names")
	// changes. Loading reads that cache only to verify contact names such as @alice@example.org
	// (name_label.h).
	bool uses_names;
	uint8_t digests[CONTACTS_RECORDS][32]; // hash of each stored file, to detect changes
	uint64_t version;                      // starts at 1, and rises with each new snapshot
	unsigned references;                   // reference count of a snapshot; see contacts_hold
};

// Caches the newest snapshot of the book. A change of the contacts creates a new snapshot, so a
// snapshot that is in use stays valid. To initialize, set `storage` and zero the rest. Not
// thread-safe.
struct contacts_store {
	const struct br_storage *storage;
	// A callback that tells whether one of the book's files has changed. If it is NULL, each
	// access to the contacts reads and hashes the files.
	record_changed_fn *changed;
	struct contacts *newest;
	uint64_t version;
};

// Sets *out to a snapshot of the stored contacts. Parses only the files that have changed. Fails as
// contacts_load does, and sets *out to NULL then.
int contacts_hold(
	struct contacts_store *store, const struct contacts **out, char error[CONTACTS_ERROR_SIZE]);
// Releases a snapshot from contacts_hold. Accepts NULL.
void contacts_release(const struct contacts *snapshot);
// Returns the version of the current snapshot, or 0 if the book cannot be read.
uint64_t contacts_version(struct contacts_store *store);
// Drops the store's reference to its cached snapshot. The store stays usable.
void contacts_store_clear(struct contacts_store *store);

// Reads the contacts from the storage. A missing file gives an empty book. Returns 0, or a negative
// errno and a message in `error`. A failure leaves nothing to free.
[[nodiscard]] int contacts_load(struct contacts *contacts, const struct br_storage *storage,
	char error[CONTACTS_ERROR_SIZE]);
void contacts_free(struct contacts *contacts);
// Parses a stored contact's card, and returns it.
struct endpoint_contact contacts_entry_card(const struct contacts_entry *entry);

// Find a contact by name or by key, or return NULL. The entry is valid until the book is freed.
// Names are compared without regard to ASCII case.
const struct contacts_entry *contacts_find_name(const struct contacts *contacts, const char *name);
const struct contacts_entry *contacts_find_identity(
	const struct contacts *contacts, const uint8_t identity_key[ENDPOINT_KEY_SIZE]);
const struct contacts_entry *contacts_find_delivery(
	const struct contacts *contacts, const uint8_t delivery_key[ENDPOINT_KEY_SIZE]);

// How a peer's identity key and delivery key compare with the stored contacts.
enum contacts_standing {
	CONTACTS_UNKNOWN, // matches no contact
	CONTACTS_KNOWN,   // both keys match the same contact
	// The peer has a contact's identity key, but another delivery key or namespace_id. The
	// namespace_id is the salt from which a person's addresses at relays are derived.
	CONTACTS_MOVED,
	// The peer has a contact's delivery key, but another identity key. The caller refuses this
	// peer.
	CONTACTS_CHANGED,
};
// Compares a peer's keys with the contacts. Sets *entry to the matching contact, or to NULL with
// CONTACTS_UNKNOWN.
enum contacts_standing contacts_check(const struct contacts *contacts,
	const uint8_t identity_key[ENDPOINT_KEY_SIZE], const struct endpoint_peer *peer,
	const struct contacts_entry **entry);
// Writes to *why the error for CONTACTS_CHANGED: a peer's `identity_key` differs from the key
// stored in `entry`. The error has the contact's name and the fingerprints of both keys.
void contacts_explain(const struct contacts_entry *entry,
	const uint8_t identity_key[ENDPOINT_KEY_SIZE], struct reason *why);

// Sets *out to the card that `word` stands for. `word` is a contact's name, or a card in text form.
// Sets *name to the contact's stored name, or to NULL if the person is not a contact. Errors:
//
//    -ENOENT            no contact has this name
//    -EINVAL            the card is malformed
//    -EPROTONOSUPPORT   the card has an unsupported version
//    -EKEYREJECTED      the card matches a stored contact's keys only in part
int contacts_meant(const struct contacts *contacts, const char *word, struct endpoint_contact *out,
	const char **name, struct reason *why);
// Sets *out to the card of a recipient. `word` is a contact's name, or a card in text form. For a
// stored contact, *out is always the stored card, because a card in `word` could name forged
// relays.
//
// *name and the errors are as in contacts_meant. Also returns -EKEYREJECTED if a card in `word`
// lacks one of the contact's stored relays, because the contact may have moved. A known former card
// of the contact does not cause this error.
int contacts_recipient(const struct contacts *contacts, const char *word,
	struct endpoint_contact *out, const char **name, struct reason *why);

// Parses the text of a card. -EINVAL: it is malformed; -EPROTONOSUPPORT: it has another version.
int contacts_card(const char *word, struct endpoint_contact *out, struct reason *why);

// The functions below return 0 once the change is on disk, or a negative errno and a reason in
// *why. -EINVAL: invalid name; -ENOENT: no such contact; -EEXIST: the name, the identity key or the
// delivery key conflicts with a stored contact; -ENOSPC: the book or the disk is full.

// Adds a contact. Repeating the call with the same card is harmless.
int contacts_add(struct contacts_store *store, const char *name,
	const struct endpoint_contact *contact, struct reason *why);
// Replaces the card of the contact `name`. Even if the card is the same, the book forgets:
//
// - that the contact has the post-quantum handshake (contacts_note_hybrid, contacts_note_format_2)
// - that the contact has acknowledged a message (contacts_confirm)
// - the version of the contact's last signed update (contacts_follow.h)
// - the cached session keys for text messages (threads.h)
int contacts_accept(struct contacts_store *store, const char *name,
	const struct endpoint_contact *contact, struct reason *why);
int contacts_remove(struct contacts_store *store, const char *name, struct reason *why);
// Stores the privacy setting of the contact `name`. The setting stays when contacts_accept replaces
// the card.
int contacts_set_privacy(
	struct contacts_store *store, const char *name, enum privacy privacy, struct reason *why);
// Sets whether calls to the contact `name` go through onion circuits (`hidden`), and whether they
// have cover traffic (`covered`). Clearing `hidden` returns the contact to its previous setting,
// PRIVACY_DIRECT or PRIVACY_RELAY.
int contacts_hide(struct contacts_store *store, const char *name, bool hidden, bool covered,
	struct reason *why);
// Blocks or unblocks a peer. `word` is a contact's name or a card. For a peer who is not a contact,
// it may be a key or a fingerprint (syntax: marks_form_parse). Replacing or removing a contact does
// not lift the block. Returns -EKEYREJECTED if the card conflicts with a stored contact.
int contacts_block(
	struct contacts_store *store, const char *word, bool blocked, struct reason *why);
// Stores that the contact with this key has used the hybrid (post-quantum) handshake for messages.
// If the key belongs to no contact, stores nothing and returns 0.
int contacts_note_hybrid(struct contacts_store *store,
	const uint8_t identity_key[ENDPOINT_KEY_SIZE], struct reason *why);
// Stores in the same way that the contact has sent a letter of format 2.
int contacts_note_format_2(struct contacts_store *store,
	const uint8_t identity_key[ENDPOINT_KEY_SIZE], struct reason *why);

// Marks contacts as "confirmed": each has acknowledged a message, so it must have the user's card.
// `names` lists the contacts' names, separated by spaces. Unknown names are ignored.
int contacts_confirm(struct contacts_store *store, const char *names, struct reason *why);

// Stores whether calls and messages may use the local network.
int contacts_set_lan(struct contacts_store *store, bool on, struct reason *why);

// Records that the client has shown an anonymous admission token to the user's own relays. `key_id`
// is the decimal id of the key that issued the token. From then on, the client shows tokens from
// that key to no other relay.
int contacts_note_token(struct contacts_store *store, const char *key_id, struct reason *why);

// Parses the book's text and adds its entries to *contacts. `text` has `size` arbitrary bytes and a
// terminating 0, and is modified. Returns 0, or -EINVAL, -ENOSPC or -ENOMEM and a message in
// `error`. The caller frees the book in either case.
[[nodiscard]] int contacts_parse(
	struct contacts *contacts, char *text, size_t size, char error[CONTACTS_ERROR_SIZE]);
// Returns the book's text in memory from malloc, or NULL if out of memory. The text has one line
// for each contact. Comment lines ("# ...") of the original file are lost.
//
//    NAME = blindrelay:...                  the name and the card
//    NAME = blindrelay:... hidden           calls use onion routing to hide the user's IP address
//    NAME = blindrelay:... hidden covered   calls also have cover traffic (dummy packets)
char *contacts_format(const struct contacts *contacts, size_t *size);

// Returns true for a valid contact name: UTF-8 without spaces, control characters or "=". The name
// must not begin like an option, a comment or a card.
bool contacts_name_valid(const char *name);
