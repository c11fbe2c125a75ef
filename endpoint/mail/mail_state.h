// SPDX-License-Identifier: BSD-3-Clause
// The stored state of a user's letters. A letter is an encrypted message that a relay stores for an
// offline user. The state holds secret keys, sent messages, unsent receipts and incomplete
// downloads. It consists of tables: arrays whose rows are the structs below.
//
// - Prekey: a public key that a user publishes, so that others can encrypt letters to that user.
// - Bundle: a signed set of prekeys, which a user uploads to a relay. It has one main prekey.
// - Epoch: a period of time, an hour by default.
// - Queue: a user's inbox at a relay. A user has a new queue, with a new address, in each epoch.
// - Fallback queue: an extra queue for one sender, used while someone floods the normal queue.
// - Outbox: the sent messages. The older ones are stored in numbered pages (mail_store.h).
//
// Several programs can share the stored state, because each change is a short transaction under a
// lock (mail_store.h).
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
	// A higher row limit for the tables that grow with the number of contacts: `writers`,
	// `cursors` and `rosters`. It is enough for all devices of all contacts.
	MAIL_PEOPLE_MAX = 1 << 21,
};

#define MAIL_NO_PAGE UINT32_MAX
#define MAIL_NEVER   UINT32_MAX // as a time

struct mail_person {
	// Ed25519 public keys. `identity` identifies the user. The user's addresses at relays are
	// derived from `delivery`.
	uint8_t identity[MAIL_KEY_SIZE], delivery[MAIL_KEY_SIZE];
};

enum mail_secret_kind { MAIL_PREKEY = 1, MAIL_ONE_TIME, MAIL_LAST_RESORT };

// The secret of a published prekey.
struct mail_secret {
	uint8_t kind;
	uint32_t id;
	// Identifies the bundle that this prekey was uploaded with, by the id of the bundle's main
	// prekey (kind MAIL_PREKEY).
	uint32_t bundle;
	uint32_t until; // when the secret is wiped, in s since 1970
	uint8_t x25519[MAIL_KEY_SIZE];
	uint8_t kem_seed[MLKEM1024_SEED_SIZE];
};

// Describes the bundle of prekeys that we have uploaded to one of our relays for one month.
struct mail_prekey_batch {
	uint8_t relay_key[MAIL_KEY_SIZE];
	uint32_t month, version;
	uint32_t prekey; // id of the bundle's main prekey
	uint32_t time;   // time of the upload; 0: the relay has not confirmed it
	// When we last uploaded the bundle, or last made the daily check that the relay still has
	// enough of its one-time prekeys.
	uint32_t checked;
	uint32_t dated; // the timestamp in the bundle
	// A digest of the uploaded bundle's flags and of the list of our user's devices
	// (devices_digest). If the current values give another digest, we upload a new bundle.
	uint32_t devices;
};

// The schedule of the reminders for one letter. If no receipt comes, a reminder asks the relay to
// send the recipient another push notification (mail_remind.c). If release 0.3 opens the state,
// it ignores or wipes the reminders.
struct mail_reminder {
	uint8_t message[8]; // the first bytes of the message's id
	uint32_t epoch;     // the epoch of the address that the letter was sent to
	uint32_t next;      // when the next reminder is due; 0: never
	// A reminder can only go to the relay that stores the letter. This is when we first had to
	// postpone the reminder because we were connected to another relay. 0: not postponed.
	uint32_t missed;
	uint32_t count; // number of reminders sent so far
	// If not 0, this struct holds no reminder. Its bytes are left over from release 0.2, which
	// stored an encryption key here.
	uint64_t old_key;
};

// What we remember for sending letters to one recipient at one relay: the proofs of work that we
// have made, the date of the recipient's prekeys, and the next reminder.
struct mail_writer {
	struct mail_person to;
	uint8_t relay_key[MAIL_KEY_SIZE];
	uint32_t begun;
	// How many of our letters to this recipient have needed a proof of work, which a relay
	// demands when a queue is nearly full. We limit this count, to leave room for other
	// senders.
	// - Bits 0 to 7: the count. A large letter counts as several.
	// - Higher bits: the epoch to which the count applies.
	// A new epoch or a receipt resets the count, and so does release 0.3 of the client.
	uint32_t paid;
	uint32_t keys; // the timestamp in the recipient's newest bundle that we have seen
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
	// The outbox page at which the search for this letter's message (struct mail_sent) starts.
	// MAIL_NO_PAGE if the letter is not in the outbox, for example because it is a receipt.
	uint32_t page;
	// Id of the recipient's prekey with which the letter is encrypted. 0 if the letter has the
	// older format 1 (letter.h).
	uint32_t prekey;
	// This letter goes to one device of the recipient. If true, we send the same message to the
	// recipient's other devices once the relay has stored this letter.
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

// An outbox entry: one message to one device of the recipient.
struct mail_sent {
	struct mail_person to;
	uint8_t id[MAIL_ID_SIZE];
	// kind: the content's type, as in struct letter_content. state: an enum mail_sent_state.
	uint8_t kind, state;
	// When the message was sent, when it expires, and when the first receipt came from any of
	// the recipient's devices. In seconds since 1970.
	uint32_t time, expiry, received;
	union {
		uint64_t size; // of a message
		// For an update that repeats an unconfirmed one: when that was first told.
		// Otherwise 0.
		uint64_t since;
	};
	// For a file, its name. For a text message, the first characters, which are wiped when a
	// receipt arrives.
	char title[MAIL_TITLE_SIZE];

	// ---- the newest letter that has carried this message ----
	uint8_t letter[MAIL_ID_SIZE], relay_key[MAIL_KEY_SIZE];
	// Id of the recipient's prekey with which we last encrypted this message. 0 means that the
	// message has to be sent again.
	uint32_t prekey;
	// When we next check whether the recipient has new prekeys. If so, we send the message
	// again, because the recipient may be unable to decrypt the earlier letter.
	uint32_t next;
	// The number of letters with this message that a relay has stored: one for the first
	// sending, and one for each resend.
	uint8_t letters;

	// A copy of the message's content for resending, or NULL. A receipt from the device `to`
	// wipes it. So does a receipt from another of the recipient's devices, unless:
	// - no letter for `to` has been stored yet,
	// - a resend to `to` is already due, or
	// - the message is an internal one that every device must get.
	uint8_t *copy;
	uint16_t copy_size;
	// If true, the user's list of sent messages omits this entry. That is so for copies to a
	// recipient's additional devices, and for internal messages, such as the update about our
	// move to another relay.
	bool is_unlisted;
};

// A file that is being uploaded. The file's location and timestamps identify it, so that an
// interrupted upload can resume.
struct mail_upload {
	struct mail_person to;
	uint8_t relay_key[MAIL_KEY_SIZE];
	// BLAKE3 of the attributes that identify the file. Its second half is XORed with a
	// struct mail_sealed, which is zeros at the start of a chunk.
	uint8_t file[MAIL_KEY_SIZE];
	uint32_t epoch, time;
	uint8_t key[MAIL_KEY_SIZE], writer_seed[MAIL_KEY_SIZE], reader_seed[MAIL_KEY_SIZE];
	uint32_t chunks; // number of completely uploaded chunks
	// A digest of the recipient's device list when the upload began (device_list_digest). If
	// the list changes, the upload starts again.
	uint32_t readers;
};

// The first blocks of the current chunk, which may have left: their count, and a hash of their
// tags.
struct mail_sealed {
	uint8_t count, hash[MAIL_KEY_SIZE / 2 - 1];
};

// The status of an incoming file:
// - MAIL_FILE_WAITS: the download is not complete.
// - MAIL_FILE_WHOLE: the download is complete.
// - MAIL_FILE_DISCARDED: the user has discarded the file. The sender still needs a receipt.
// - MAIL_FILE_DROPPED: the user has discarded the file, and the receipt is queued.
enum mail_file_fate { MAIL_FILE_WAITS, MAIL_FILE_WHOLE, MAIL_FILE_DISCARDED, MAIL_FILE_DROPPED };

// A received file whose download is not complete.
struct mail_incoming {
	struct mail_person from;
	uint8_t relay_key[MAIL_KEY_SIZE], id[MAIL_ID_SIZE];
	uint64_t size;
	uint32_t epoch, expiry;
	uint8_t key[MAIL_KEY_SIZE], reader_seed[MAIL_KEY_SIZE], hash[MAIL_KEY_SIZE];
	// The status of the download, an enum mail_file_fate. Once the file is downloaded or
	// discarded, we may delete the relay's copy of it.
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

// Our read position in the queue of one epoch at one of our relays.
//
// A row with a special `relay_key` or `epoch` holds something else in `number`, as described at
// those two fields.
struct mail_seen {
	// The public key of the relay that holds the queue. Six special values mark rows that
	// hold no read position:
	// - The string "archive": the row is a timer for one group of archived contacts
	//   (mail_store.h). `epoch` is the group's number. `number` is the time of the group's next
	//   task, such as a reminder.
	// - The string "lapsed news": the outbox has an update that must be told again
	// (mail_lapse.h).
	// - The string "wrong clock": the last relay has found our clock ahead (mail_clock.c).
	// - The string "reply keys": `number` is the day of their last sweep (mail_reply.c).
	// - The hash of this further device and its card: `number` is the last term whose list
	//   had this device (mail_standing.c).
	// - The hash of a recipient: `number` says which fallback queue got our last onion-routed
	//   letter to that recipient (mail_pairs.c).
	uint8_t relay_key[MAIL_KEY_SIZE];
	// The queue's epoch. Special values mark rows that hold no read position:
	// - 0: we have read all queues up to the epoch in `number`.
	// - Top bit set: `number` counts the letters in the queue, to detect a flood (mail_pull.c).
	uint32_t epoch;
	uint64_t number; // in an ordinary row, how far we have read the queue
};

enum mail_search { MAIL_SEARCH_QUEUED, MAIL_SEARCH_DUE, MAIL_SEARCH_OPEN, MAIL_SEARCHES };

// The range of outbox pages (mail_store.h) that hold our messages to one person for which no
// receipt has come.
struct mail_cursor {
	struct mail_person to;
	uint32_t first, last;
	// Speeds up searches of the outbox for our messages to the person `to`. Each element is the
	// first page to search, or MAIL_NO_PAGE if there is nothing to find. The index says what is
	// sought:
	// - MAIL_SEARCH_QUEUED: messages that wait to be sent.
	// - MAIL_SEARCH_DUE: messages that may need a resend.
	// - MAIL_SEARCH_OPEN: messages that await a receipt.
	uint32_t page[MAIL_SEARCHES];
};

// The list of a user's devices, without the first (main) device. The user is a contact or
// ourselves. The list comes from that user's bundle of prekeys.
struct mail_roster {
	struct mail_person card;
	// When we last read this device list from its owner's bundle. 0: a read is due.
	uint32_t checked;
	uint32_t dated; // the timestamp of the bundle that this device list came from
	// A counter that rises each time the owner of these devices chooses another one as the main
	// device.
	uint32_t term;
	struct device_list devices;
};

// An X macro that lists the tables of the state, in the order in which they are stored.
// X(name, plural) stands for the array `plural`, whose rows are of type struct mail_<name>.
#define MAIL_TABLES(X) MAIL_VERSION_1_TABLES(X) X(cursor, cursors) X(roster, rosters)
#define MAIL_VERSION_1_TABLES(X)                                                                   \
	X(secret, secrets)                                                                         \
	X(prekey_batch, prekey_batches)                                                            \
	X(writer, writers)                                                                         \
	X(reader, readers)                                                                         \
	X(read, reads)                                                                             \
	X(outgoing, outgoings)                                                                     \
	X(sent, sents)                                                                             \
	X(upload, uploads)                                                                         \
	X(incoming, incomings)                                                                     \
	X(owed, oweds)                                                                             \
	X(seen, seens)

// The state in memory. One thread uses it. Its numbers are in host byte order. It holds secrets,
// which mail_state_free wipes.
struct mail_state {
#define X(name, plural)                                                                            \
	struct mail_##name *plural;                                                                \
	uint32_t name##_count;
	MAIL_TABLES(X)
#undef X
	// How many outbox pages were ever written. The newest sent messages are in no page yet, but
	// in this struct's array `sents`.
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
// Returns true if the message is still pending: not yet received, refused or expired.
bool mail_sent_is_open(const struct mail_sent *sent);
// Returns true if the message has only reached a fallback queue, which the recipient may never
// read. We resend such a message to the normal queue, ahead of any newer message. Until then, its
// state is MAIL_UNSURE.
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
//
// The file format is "blindrelay-mail\n", the version (4 bytes), the tables, and a BLAKE3 hash (32
// bytes). Each table is a count (4 bytes) and its rows. See docs/compatibility.md.
int mail_state_write(const struct mail_state *state, uint8_t **out, size_t *size);
void mail_state_free(struct mail_state *state);
// Hashes a record, and wipes the copies of its secrets that BLAKE3 leaves on the stack.
void mail_state_checksum(const uint8_t *data, size_t size, uint8_t out[static MAIL_KEY_SIZE]);

// Wipes the expired secret keys for decrypting letters (struct mail_secret and struct mail_reader).
void mail_state_expire_keys(struct mail_state *state, uint32_t now);
// Removes the expired table rows, except the keys that mail_state_expire_keys wipes.
void mail_state_expire(struct mail_state *state, uint32_t now);
