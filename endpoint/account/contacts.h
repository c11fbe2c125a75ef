// SPDX-License-Identifier: BSD-3-Clause
// The contacts book: maps each name to the contact card (public keys and relays) that was first
// stored for it. The book is a text file beside the user's identity file. Only its owner can read
// it, and writes are atomic. A writer takes the lock and rereads the file first, so concurrent
// processes lose no change.
//
//     NAME = blindrelay:...      one line for each contact
//
// # begins a comment, which is lost when the book changes. With " hidden" after the card, calls to
// this contact go through onion circuits, which hide the user's IP address. " hidden covered" also
// adds cover traffic (dummy packets).
//
// A card has an identity key, which identifies the person, and a delivery key, from which the
// person's addresses at relays are derived. A name is bound one-to-one to both keys. A stored card
// changes only by the user's decision (contacts_accept), or by the contact's account record: a
// signed statement of its current keys and relays (contacts_follow.h).
#pragma once

#include "endpoint/account/exposure.h"
#include "endpoint/account/marks.h"
#include "endpoint/account/record.h"
#include "endpoint/contact.h"
#include "endpoint/reasons.h"

#include <limits.h>

enum {
	CONTACTS_NAME_MAX = 64,     // bytes of UTF-8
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
	// Flags from the book's `marks`. `blocked`: the user has blocked the contact. `hybrid`: the
	// contact has used the hybrid (post-quantum) handshake. `relayed`: the privacy setting is
	// "relay", so no packets go directly to the contact.
	bool blocked, hybrid, relayed;
};

// The three files (records of the storage) from which a book is loaded: "contacts",
// "contacts.marks" and "names".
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
	// `strictest` is the most restrictive privacy setting among all contacts, and `widest` the
	// least restrictive. In an empty book, both are PRIVACY_DIRECT (no restriction).
	enum privacy strictest, widest;
	// Further facts about keys, such as which are blocked, from the file "contacts.marks". The
	// book's lock also protects that file.
	struct marks marks;
	// Loading has corrected a contact's name from an older release, so far only in memory
	// (name_label.h).
	bool is_relabelled;
	// True while the user changes the book, if the user has other devices. The keys of the
	// changed contacts are then marked, so that the changes are sent to those devices.
	bool is_shared;
	// Loading had to check a contact's name against the file "names", which holds the results
	// of name lookups (name_label.h).
	bool uses_names;
	uint8_t digests[CONTACTS_RECORDS][32]; // hash of each stored file, to detect changes
	uint64_t version;    // starts at 1; each later snapshot of a store has a higher version
	unsigned references; // reference count, if this book is a snapshot (contacts_hold)
};

// Keeps the newest snapshot of the book in memory. A snapshot never changes, so its holder may run
// callbacks that change the contacts. Set `storage`, and zero the rest. For one thread.
struct contacts_store {
	const struct br_storage *storage;
	// Tells whether one of the book's files has changed. If this callback is NULL, each use of
	// the store reads and hashes the files.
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
int contacts_load(struct contacts *contacts, const struct br_storage *storage,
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
	CONTACTS_KNOWN,   // matches *entry
	// Has *entry's identity key, but another delivery key or namespace id. So the contact is
	// reached at other addresses.
	CONTACTS_MOVED,
	// Has *entry's delivery key, but another identity key. The caller refuses this peer.
	CONTACTS_CHANGED,
};
// Compares a peer's keys with the contacts. Sets *entry to the matching contact, or to NULL with
// CONTACTS_UNKNOWN.
enum contacts_standing contacts_check(const struct contacts *contacts,
	const uint8_t identity_key[ENDPOINT_KEY_SIZE], const struct endpoint_peer *peer,
	const struct contacts_entry **entry);
// Writes to *why the reason for refusing a peer that has the delivery key of the contact `entry`,
// but another identity key (CONTACTS_CHANGED). The reason has the contact's name, and the
// fingerprints of the stored key and of the peer's `identity_key`.
void contacts_explain(const struct contacts_entry *entry,
	const uint8_t identity_key[ENDPOINT_KEY_SIZE], struct reason *why);

// Resolves `word`, which is a contact's name or the text of a card, to a card. Sets *name to the
// contact's stored name, or NULL. -ENOENT: no such name; -EINVAL: malformed card; -EPROTONOSUPPORT:
// a card of another version; -EKEYREJECTED: the card contradicts a stored contact.
int contacts_meant(const struct contacts *contacts, const char *word, struct endpoint_contact *out,
	const char **name, struct reason *why);
// Resolves `word` (a contact's name or the text of a card) to a recipient's card, as contacts_meant
// does. If `word` is a card of a stored contact, *out is the stored card, because anybody can
// change the relays in a card's text. Also returns -EKEYREJECTED if `word` lacks one of the stored
// card's relays, because the stored card may then be out of date.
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
// Replaces the card of the contact `name`. Even if the card is unchanged, forgets three things
// about the contact. These are its use of the post-quantum handshake, its newest account record,
// and the message keys from earlier handshakes (threads.h).
int contacts_accept(struct contacts_store *store, const char *name,
	const struct endpoint_contact *contact, struct reason *why);
int contacts_remove(struct contacts_store *store, const char *name, struct reason *why);
// Stores the privacy setting of the contact `name`. The setting stays when contacts_accept replaces
// the card.
int contacts_set_privacy(
	struct contacts_store *store, const char *name, enum privacy privacy, struct reason *why);
// Sets whether calls to the contact `name` go through onion circuits (`hidden`), and whether they
// have cover traffic (`covered`). If `hidden` is false, the contact's earlier privacy setting
// applies again.
int contacts_hide(struct contacts_store *store, const char *name, bool hidden, bool covered,
	struct reason *why);
// Blocks or unblocks a peer. `word` is a contact's name, a card, or a stranger's key or fingerprint
// as the client shows it (marks_form_parse). The block stays after contacts_accept and
// contacts_remove. Returns -EKEYREJECTED if the card contradicts a stored contact.
int contacts_block(
	struct contacts_store *store, const char *word, bool blocked, struct reason *why);
// Stores that the contact with this key has used the hybrid (post-quantum) handshake for messages.
// If the key belongs to no contact, stores nothing and returns 0.
int contacts_note_hybrid(struct contacts_store *store,
	const uint8_t identity_key[ENDPOINT_KEY_SIZE], struct reason *why);

// Stores that these contacts have the user's card ("confirmed"), because each has sent a receipt
// for a message. `names` has the contacts' names, separated by spaces. Unknown names are ignored.
int contacts_confirm(struct contacts_store *store, const char *names, struct reason *why);

// Stores whether calls and messages may use the local network.
int contacts_set_lan(struct contacts_store *store, bool on, struct reason *why);

// Stores that the user's own relays take the admission tokens (single-use proofs that a client may
// use a relay) with this key id. `key_id` is a decimal number.
int contacts_note_token(struct contacts_store *store, const char *key_id, struct reason *why);

// Parses the book's text and adds its entries to *contacts. `text` has `size` arbitrary bytes and a
// terminating 0, and is modified. Returns 0, or -EINVAL, -ENOSPC or -ENOMEM and a message in
// `error`. The caller frees the book in either case.
int contacts_parse(
	struct contacts *contacts, char *text, size_t size, char error[CONTACTS_ERROR_SIZE]);
// Returns the book's text in memory from malloc, or NULL if out of memory.
char *contacts_format(const struct contacts *contacts, size_t *size);

// Returns true for a valid contact name: UTF-8 without spaces, control characters or "=". The name
// must not begin like an option, a comment or a card.
bool contacts_name_valid(const char *name);
