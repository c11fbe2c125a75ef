// SPDX-License-Identifier: BSD-3-Clause
// The stored state of a user's letters. A letter is an encrypted message that a relay stores for an
// offline user. The state holds secret keys, sent messages (the outbox), unsent receipts and
// incomplete downloads. docs/compatibility.md lists its format.
//
// Prekeys are public keys with which others encrypt letters to a user, who uploads them as a signed
// bundle. A relay queues letters under the recipient's address, which changes with each epoch (an
// hour by default). Of a user's devices, the first device manages the others. Older sent messages
// are stored in numbered pages (mail_store.h).
//
// The stored form begins with "blindrelay-mail\n" and the version (4 bytes). Each table follows as
// a count (4 bytes) and its items. A BLAKE3 hash (32 bytes) comes last.
//
// A program locks, loads, changes and saves this struct for each step (mail_store.h). So several
// programs can work at once, and a crash loses no more than a step.
//
// One thread uses a state. Numbers in the structs are in host byte order. The struct holds secrets:
// mail_state_free wipes them.
#pragma once

#include "endpoint/account/devices.h"
#include "endpoint/mail/letter.h"
#include "lib/wire/services_blobs.h"

enum {
	MAIL_KEY_SIZE = 32,
	// A message's id is random. A letter's id is the first bytes of its BLAKE3 hash.
	MAIL_ID_SIZE = 16,
	MAIL_TITLE_SIZE = 96,
	MAIL_STATE_VERSION = 4,
	MAIL_TABLE_MAX = 65536, // the most rows in a table
	// The most rows in each table that has rows per person: struct mail_writer, mail_cursor and
	// mail_roster. That is enough for all devices of all contacts.
	MAIL_PEOPLE_MAX = 1 << 21,
};

#define MAIL_NO_PAGE UINT32_MAX

struct mail_person {
	uint8_t identity[MAIL_KEY_SIZE], delivery[MAIL_KEY_SIZE]; // Ed25519 public keys
};

enum mail_secret_kind { MAIL_PREKEY = 1, MAIL_ONE_TIME, MAIL_LAST_RESORT };

// The secret of a published prekey.
struct mail_secret {
	uint8_t kind;
	uint32_t id;
	// The bundle that this prekey was uploaded with, named by the id of that bundle's
	// MAIL_PREKEY.
	uint32_t bundle;
	uint32_t until; // when the secret is wiped, in s since 1970
	uint8_t x25519[MAIL_KEY_SIZE];
	uint8_t kem_seed[MLKEM1024_SEED_SIZE];
};

// Describes the bundle of prekeys that we have uploaded to one of our relays for one month.
struct mail_pile {
	uint8_t relay_key[MAIL_KEY_SIZE];
	uint32_t month, version;
	uint32_t prekey;  // id of the bundle's prekey
	uint32_t time;    // time of the upload; 0: the relay has not confirmed it
	uint32_t checked; // when we last uploaded the bundle, or made the daily check of it
	uint32_t dated;   // the timestamp in the bundle
	// A digest of the bundle's list of devices, and of which of these devices we were at the
	// upload.
	uint32_t devices;
};

// The state of reminders: our requests that a relay repeats its push notification for a letter
// without a receipt (mail_remind.c). In a state from release 0.2, the same 32 bytes hold an
// encryption key instead. Release 0.3 ignores or wipes them.
struct mail_reminder {
	uint8_t message[8]; // the first bytes of the message's id
	uint32_t epoch;     // the epoch of the address that the letter was sent to
	uint32_t next;      // when the next reminder is due; 0: never
	// When we first could not send the due reminder, because we were connected to another relay
	// than the letter's. 0: that has not happened.
	uint32_t missed;
	uint32_t count; // number of reminders sent so far
	// If not 0, this whole struct holds an encryption key of release 0.2, and no reminder.
	uint64_t old_key;
};

// The state of our letters to one recipient at one relay, including the date of the recipient's
// newest prekeys.
struct mail_writer {
	struct mail_person to;
	uint8_t relay_key[MAIL_KEY_SIZE];
	uint32_t begun;
	// The low 8 bits count the letters that we have paid for with a proof of work, because the
	// recipient's queue was crowded. The higher bits hold the epoch of that count. Release 0.3
	// writes 0.
	uint32_t paid;
	uint32_t keys; // when the contact signed the newest prekeys that we have seen
	struct mail_reminder reminder;
};

struct mail_reader {
	struct mail_person from;
	uint32_t begun;
	struct thread_reader thread;
};

// The id of a letter or a message that was already received. A duplicate with this id is dropped.
struct mail_read {
	uint8_t id[MAIL_ID_SIZE];
	uint32_t until;
};

// An encrypted letter that the relay has not yet confirmed as stored.
struct mail_outgoing {
	struct mail_person to;
	uint8_t relay_key[MAIL_KEY_SIZE], id[MAIL_ID_SIZE];
	uint8_t size; // size class; services_letter_size converts it to bytes
	uint8_t bytes[SERVICES_LETTER_MAX];
	uint32_t time; // when the letter was encrypted; 0: unknown
	// How many requests to store this letter got no answer. Each of them may have succeeded.
	uint32_t unanswered;
	// The outbox page at which the search for this letter's message (struct mail_sent) begins.
	// MAIL_NO_PAGE: the letter has no message in the outbox, as with a receipt.
	uint32_t page;
	// Id of the recipient's prekey with which the letter is encrypted. 0 if the letter has the
	// older format 1 (letter.h).
	uint32_t prekey;
	// Once the letter is stored, send its message to the recipient's other devices.
	bool fans_out;
};

enum mail_sent_state {
	MAIL_UNSURE,
	MAIL_STORED,
	MAIL_RECEIVED,
	MAIL_REFUSED,
	MAIL_EXPIRED,
	MAIL_QUEUED,
};

// A sent message in the outbox. When its receipt arrives, `copy` is wiped, and for a text also
// `title`. There is an exception if we have not yet sent the message to this device of the
// recipient. A receipt from another of the recipient's devices then only sets `received` and wipes
// `title`.
struct mail_sent {
	struct mail_person to;
	uint8_t id[MAIL_ID_SIZE];
	// kind: the content's type, as in struct letter_content. state: an enum mail_sent_state.
	uint8_t kind, state;
	// When the message was sent, when it expires, and when its receipt came, in seconds since
	// 1970.
	uint32_t time, expiry, received;
	uint64_t size;
	char title[MAIL_TITLE_SIZE]; // the file's name, or how the text begins

	// ---- the newest letter that has carried this message ----
	uint8_t letter[MAIL_ID_SIZE], relay_key[MAIL_KEY_SIZE];
	// Id of the recipient's prekey with which that letter was encrypted. 0 means that the
	// message has to be sent again.
	uint32_t prekey;
	uint32_t next; // when to check next whether the contact's prekeys have changed
	// How often the relay has stored this message. Each resend is a new letter with the whole
	// message.
	uint8_t letters;

	uint8_t *copy; // the content's data, for sending again; NULL: none
	uint16_t copy_size;
	// The user's list of sent messages omits this one. It is a copy for an additional device,
	// or brings the identity to a new device.
	bool is_unlisted;
};

// A file that is being uploaded. The file's location and timestamps identify it, so that an
// interrupted upload can resume.
struct mail_upload {
	struct mail_person to;
	uint8_t relay_key[MAIL_KEY_SIZE];
	uint8_t file[MAIL_KEY_SIZE]; // BLAKE3 of the attributes that identify the file
	uint32_t epoch, time;
	uint8_t key[MAIL_KEY_SIZE], writer_seed[MAIL_KEY_SIZE], reader_seed[MAIL_KEY_SIZE];
	uint32_t chunks; // number of completely uploaded chunks
	// Digest (device_list_digest) of the list of the recipient's additional devices that may
	// download the file.
	uint32_t readers;
};

// What has become of an incoming file. A discarded file changes from MAIL_FILE_DISCARDED to
// MAIL_FILE_DROPPED once its receipt is queued.
enum mail_file_fate { MAIL_FILE_WAITS, MAIL_FILE_WHOLE, MAIL_FILE_DISCARDED, MAIL_FILE_DROPPED };

// A received file whose download is not complete.
struct mail_incoming {
	struct mail_person from;
	uint8_t relay_key[MAIL_KEY_SIZE], id[MAIL_ID_SIZE];
	uint64_t size;
	uint32_t epoch, expiry;
	uint8_t key[MAIL_KEY_SIZE], reader_seed[MAIL_KEY_SIZE], hash[MAIL_KEY_SIZE];
	// An enum mail_file_fate. Unless it is MAIL_FILE_WAITS, the file's chunks can be deleted at
	// the relay.
	uint8_t kept;
	uint8_t name_size;
	// The file name, optionally followed by a zero byte and the media type.
	uint8_t name[SERVICES_FILE_NAME_MAX];
};

// A reply that we still have to send: a receipt, or a request to send a letter again.
struct mail_owed {
	struct mail_person to;
	uint8_t id[MAIL_ID_SIZE];
	// time: when the reply became due. next: the earliest time of the next attempt to send it.
	uint32_t time, next;
	bool asks; // true: a request to send again; false: a receipt
};

// How far we have read the queue of one epoch at one of our relays. Some rows hold other data:
// - If `epoch` is 0, `number` is the epoch up to which all queues were read.
// - If `epoch` has its top bit set, `number` counts that queue's letters, to detect a flood
//   (mail_pull.c).
// - If relay_key is a recipient's hash, `number` tells which extra queue our last onion-routed
//   message to that recipient has used during a flood (mail_pairs.c).
// - If relay_key is "archive", `number` tells when an archive record has work due (mail_archive.c).
struct mail_seen {
	uint8_t relay_key[MAIL_KEY_SIZE];
	uint32_t epoch;
	uint64_t number; // the read position; with epoch 0, the epoch of the last complete fetch
};

enum mail_search { MAIL_SEARCH_QUEUED, MAIL_SEARCH_DUE, MAIL_SEARCH_OPEN, MAIL_SEARCHES };

// The range of outbox pages (mail_store.h) that hold our messages to one person for which no
// receipt has come.
struct mail_cursor {
	struct mail_person to;
	uint32_t first, last;
	// For each kind of search (enum mail_search), the first page that may have a match, or
	// MAIL_NO_PAGE.
	uint32_t page[MAIL_SEARCHES];
};

// The additional devices of a contact or of our own identity. The list comes from the bundle of
// prekeys that the first device has published.
struct mail_roster {
	struct mail_person card;
	uint32_t checked; // when the bundle was last read; 0: a read is due
	uint32_t dated;   // the bundle's timestamp
	uint32_t term;    // a counter that rises when another device becomes the first device
	struct device_list devices;
};

// An X macro that lists the singular and plural name of each table, in the order of the stored
// format.
#define MAIL_TABLES(X) MAIL_VERSION_1_TABLES(X) X(cursor, cursors) X(roster, rosters)
#define MAIL_VERSION_1_TABLES(X)                                                                   \
	X(secret, secrets)                                                                         \
	X(pile, piles)                                                                             \
	X(writer, writers)                                                                         \
	X(reader, readers)                                                                         \
	X(read, reads)                                                                             \
	X(outgoing, outgoings)                                                                     \
	X(sent, sents)                                                                             \
	X(upload, uploads)                                                                         \
	X(incoming, incomings)                                                                     \
	X(owed, oweds)                                                                             \
	X(seen, seens)

struct mail_state {
#define X(name, plural)                                                                            \
	struct mail_##name *plural;                                                                \
	uint32_t name##_count;
	MAIL_TABLES(X)
#undef X
	// How many outbox pages were ever written. The table `sents` holds only the newer messages,
	// which are in no page yet.
	uint32_t pages;
	uint32_t swept; // when the outbox pages were last checked for expiry, by our clock
	bool swept_after_pull;

	// ---- not stored ----
	struct mail_store *store; // the store that holds the outbox pages; NULL: there are none
	bool changed;             // any code that changes the state must set this
};

// Declares two functions for each table. mail_add_NAME appends a zeroed row and returns it, or NULL
// if out of memory or the table is full. The pointer is valid until the table next changes.
// mail_remove_NAME wipes and removes row `at`, and moves the later rows up.
#define X(name, plural)                                                                            \
	struct mail_##name *mail_add_##name(struct mail_state *state);                             \
	void mail_remove_##name(struct mail_state *state, uint32_t at);
MAIL_TABLES(X)
#undef X

// Removes `count` rows of the table `sents`, from the index `at` on. Wipes the rows and their
// copies of the content.
void mail_remove_sents(struct mail_state *state, uint32_t at, uint32_t count);
// Returns true if the message has no outcome yet.
bool mail_sent_is_open(const struct mail_sent *sent);
// Returns true if the message's newest letter went to a pair queue. That is a separate queue for
// one sender, used while the recipient's main queue is flooded. The message then has the state
// MAIL_UNSURE, but is handled like a MAIL_QUEUED message. So it is sent again to the main queue
// before any later message.
bool mail_sent_is_diverted(const struct mail_sent *sent);
// Stores a copy of the message's content in sent->copy for resending, in place of any earlier copy.
// The state owns the copy. Returns false if out of memory.
bool mail_sent_keep_copy(struct mail_sent *sent, const uint8_t *data, uint16_t size);
// Wipes and frees sent->copy. Call it before mail_remove_sent.
void mail_sent_wipe_copy(struct mail_sent *sent);

// Parses a stored state; size 0 gives an empty one. Returns 0, -EBADMSG if it is damaged,
// -EPROTONOSUPPORT for a later version, or -ENOMEM. An error leaves nothing to free.
int mail_state_read(struct mail_state *state, const uint8_t *data, size_t size);
// Parses a stored state as mail_state_read does, but skips the checksum. Use it only for bytes that
// were verified before.
int mail_state_read_trusted(struct mail_state *state, const uint8_t *data, size_t size);
// Serialises the state. The caller wipes and frees *out. Returns 0 or -ENOMEM.
int mail_state_write(const struct mail_state *state, uint8_t **out, size_t *size);
void mail_state_free(struct mail_state *state);

// Wipes the expired keys.
void mail_state_expire_keys(struct mail_state *state, uint32_t now);
// Removes the expired table rows, except the keys that mail_state_expire_keys wipes.
void mail_state_expire(struct mail_state *state, uint32_t now);
