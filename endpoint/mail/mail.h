// SPDX-License-Identifier: BSD-3-Clause
// Sends and fetches messages and files that a relay stores for offline users. This module, the
// "core", does no I/O: it builds one HTTP request at a time, and the caller sends it. One thread
// uses a struct mail. Times are seconds since 1970.
//
// Terms:
// - dialog: a series of requests to one relay
// - letter: a message in the encrypted form that a relay stores
// - receipt: the recipient's confirmation of a message
// - prekeys: public keys that a user uploads, so that others can encrypt letters to that user
// - card: a user's public keys and relays
// - account record: a signed description of a user's account
// - first device: the device that manages a user's other devices
// - state: the data that the client keeps on disk between dialogs (struct mail_state)
// - outbox: the state's list of outgoing messages
#pragma once

#include "endpoint/account/keyring.h"
#include "endpoint/mail/mail_archive.h"

// The name of the special file that transfers a user's identity and contacts to a new device
// (account/grant.h). It cannot clash with an ordinary file's name, which never contains a slash.
#define MAIL_GRANT_NAME "/grant"

struct mail;

// The maximum size of a text or a binary message, in bytes.
enum { MAIL_TEXT_MAX = SERVICES_LETTER_MAX - LETTER_FIRST_OVERHEAD };

enum mail_step { MAIL_NOTHING, MAIL_ASK, MAIL_AGAIN, MAIL_DONE, MAIL_FAILED };

struct mail_request {
	const char *method;
	char path[SERVICES_CHUNK_PATH_SIZE];
	char header[SERVICES_RANGE_SIZE + 24]; // an extra HTTP header; "": none
	const uint8_t *body; // valid until the next mail_next; struct mail owns it
	size_t size;
};

enum mail_trouble {
	MAIL_NO_TROUBLE,
	MAIL_NOT_OFFERED, // the relay does not offer to store letters, or files
	MAIL_NO_KEYS,     // the relay has no prekeys of the contact
	MAIL_BAD_KEYS,    // the prekeys at the relay do not belong to the contact
	MAIL_QUEUE_FULL,
	MAIL_DISK_FULL, // the relay's disk is full
	MAIL_BUSY,      // the relay asks us to retry later; see mail_busy_seconds
	// The relay demands a token as proof that we may use it, and we have none.
	MAIL_TOKEN_WANTED,
	MAIL_PUZZLE,   // the relay's proof of work is too hard
	MAIL_UNKNOWN,  // the relay refuses for a reason that we do not know
	MAIL_TOO_LONG, // the text does not fit into a letter
	// The file that we are sending cannot be read, or has changed during the upload.
	MAIL_UNREAD,
	MAIL_NO_MEMORY,
	// The upload of a file has not finished within a day.
	MAIL_TOO_SLOW,
	MAIL_OLD_KEYS, // the contact's prekeys are outdated, or a clock is wrong
	MAIL_TOKEN_REFUSED,
	// This device no longer manages the user's account, because another device does so now.
	MAIL_DISPLACED,
	// The contact's queue at the relay is nearly full, and already has many of our letters. We
	// hold back further letters, to leave room for other senders.
	MAIL_SHARE_FULL,
	// The contact's queue at the relay is full, so our letter went to a spare queue. It may not
	// arrive: the contact reads the spare queue only after noticing the overflow.
	MAIL_FLOODED,
	MAIL_PARTLY, // only some letters were fetched, because a part of the relay's store is down
};

enum { MAIL_FIRST_AWAY_DAYS = 21 };

// Whether this device is still on the user's list of devices. The first device publishes that list,
// so these values apply only to the other devices.
enum mail_standing {
	MAIL_LISTED,
	MAIL_UNLISTED, // but not removed: the first device has restored an older list
	MAIL_REMOVED,
	MAIL_KEYS_MISSED,
	// The first device seems to be out of use: it has no prekeys at the relay, or has not
	// renewed them for MAIL_FIRST_AWAY_DAYS.
	MAIL_FIRST_AWAY,
	MAIL_FORMER_TAKEN, // follows one of the above: a former card no longer lists this device
};

enum mail_trust {
	MAIL_TRUST_CONTACT,
	MAIL_TRUST_STRANGER,
	MAIL_TRUST_REFUSED, // the sender's texts and files are dropped without a receipt
	MAIL_TRUST_BLOCKED, // the same, and so are their repetitions after the block
	// Our contact list cannot be loaded, so the letter stays at the relay for now.
	MAIL_TRUST_UNDECIDED,
};

// Describes a letter's sender who has changed to new keys. The callback mail_calls.update fills it
// in. `card` holds the new keys, and `devices` the new device list.
struct mail_successor {
	// True if the letter's sender is in our contact list. If false, the sender's former keys
	// (`formers`) are not verified, and serve only to detect duplicate messages.
	bool is_contact;
	struct mail_person card;
	struct device_list devices;
	unsigned count;
	uint8_t formers[32][MAIL_KEY_SIZE]; // the sender's former identity keys
};

// The application's callbacks. They run inside mail_next and mail_answer, and must not call these
// two functions.
struct mail_calls {
	void *context;
	// Supplies random bytes. NULL selects libsodium's generator.
	void (*random)(void *context, void *out, size_t size);
	// Supplies a single-use token that proves our right to use the relay. Only some relays
	// demand one. Returns false if there is none. May be NULL.
	bool (*token)(void *context, struct endpoint_token *out);
	void *token_context;

	// Returns how far the user trusts a letter's sender. Decide by from->identity alone,
	// because the rest of *from is not authenticated.
	enum mail_trust (*trust)(void *context, const struct mail_person *from);
	// Reads entry `number` of the user's contact list. Sets *identity to the contact's identity
	// key, or to NULL for a blocked or missing entry. Returns the length of the list, or -1 if
	// the list cannot be loaded. May be NULL if there are no contacts.
	int (*contact)(void *context, uint32_t number, const uint8_t **identity);
	// Reports a text or a file that was dropped because `trust` refuses its sender.
	void (*refused)(void *context, const struct mail_person *from);
	// Delivers a received text to the application. The text is delivered again with the same id
	// if the callback returns false, or if the state is not saved afterwards.
	bool (*text)(void *context, const struct mail_person *from, const uint8_t *text,
		size_t size, uint32_t written, const uint8_t id[static MAIL_ID_SIZE]);
	// Delivers a message with binary data or a contact card. As with `text`, the message is
	// delivered again if the callback returns false. If the callback is NULL, such messages are
	// dropped without a receipt.
	bool (*data)(void *context, const struct mail_person *from,
		const struct letter_content *content, const uint8_t id[static MAIL_ID_SIZE]);
	// Reports an incoming file that waits at the relay. The core downloads the file if the
	// callback `open` accepts it.
	void (*announced)(void *context, const struct mail_incoming *file);
	void (*received)(void *context, const struct mail_sent *sent);
	// Reports that the relay has now stored a message that was waiting in our outbox. May be
	// NULL.
	void (*dequeued)(void *context, const struct mail_sent *sent);
	// Reports a sent message that has expired without a receipt.
	void (*expired)(void *context, const struct mail_sent *sent);
	// Reports that some of our outgoing messages are missing from local storage. This can
	// happen after the user restores an incomplete backup.
	void (*forgotten)(void *context);
	// Reports a contact's letter that cannot be decrypted. The core asks the contact to send it
	// again.
	void (*asked)(void *context, const struct mail_person *from);
	// Reports the number of letters that could not be decrypted.
	void (*unreadable)(void *context, unsigned count);
	// Reports that the relay has newer prekeys of ours than the state knows. Either the state
	// is from a backup, or a copy of it is in use, which takes some of our letters.
	void (*elsewhere)(void *context);
	// Reports that the state may be a backup, which lacks updates that we have confirmed since.
	void (*behind)(void *context);
	void (*standing)(void *context, enum mail_standing standing);
	// Lets the application read account changes in a received letter, such as its sender's move
	// to another relay. Runs before the letter's message is delivered. May be NULL.
	// - Return true to acknowledge the change. Otherwise the sender announces it again.
	// - If the sender has changed keys, write the new and former keys to *sender.
	bool (*update)(void *context, const struct mail_person *from,
		const struct letter_content *content, struct mail_successor *sender);
	// Returns true if `identity` is an old key that a contact no longer uses. May be NULL.
	bool (*is_retired)(void *context, const uint8_t *identity);
	// Chooses which of our keys identify us in a letter to the user `identity`. After our key
	// rotation, that user may know only our former keys. Returns an entry of `ring` (our
	// current and former keys), or NULL for the keys given to mail_create.
	const struct card_keys *(*own_keys)(void *context, const struct keyring *ring,
		const uint8_t *identity, bool has_record);
	// Delivers one part of the data that transfers a user's identity to a new device
	// (account/grant.h). If the callback returns false, the part is delivered again. If the
	// callback is NULL, the part is dropped.
	bool (*grant)(void *context, const struct mail_person *from,
		const struct letter_content *content);

	// Returns false to skip an incoming file for now: it is neither downloaded nor deleted. If
	// the callback is NULL, no file is skipped.
	bool (*selects)(void *context, const struct mail_incoming *file);
	// Opens the destination of a download. Returns how many bytes an earlier download has
	// already stored, or -1 to leave the file at the relay.
	int64_t (*open)(void *context, const struct mail_incoming *file);
	bool (*write)(void *context, uint64_t offset, const uint8_t *data, size_t size);
	// Reads back bytes of the download that `write` has stored. May be NULL if `open` never
	// resumes a download.
	bool (*read)(void *context, uint64_t offset, uint8_t *out, size_t size);
	// Finishes a download. `damaged` is true if the file has failed verification. Returns false
	// if the file could not be kept.
	bool (*keep)(void *context, const struct mail_incoming *file, bool damaged);

	// Reports a file that the relay no longer has.
	void (*lost)(void *context, const struct mail_incoming *file);

	// Reads a part of the file that is being sent.
	bool (*read_sent)(void *context, uint64_t offset, uint8_t *out, size_t size);
};

struct mail_owner {
	// Each points to 32 bytes:
	// - namespace_id: a random salt for deriving the user's mailbox addresses at relays
	// - identity_seed: the Ed25519 private key that authenticates the user to contacts
	// - delivery_seed: the Ed25519 private key that proves ownership of those mailboxes
	const uint8_t *namespace_id, *identity_seed, *delivery_seed;
};

struct mail_person mail_person_of(const struct endpoint_contact *contact);

// Creates the state machine for one user's letters. Copies *owner; mail_free wipes the copy.
// Returns NULL if out of memory.
struct mail *mail_create(const struct mail_owner *owner, const struct mail_calls *calls);
void mail_free(struct mail *mail);
// Lets `mail` cache results that later letters need again. The cache must stay valid.
void mail_use_memo(struct mail *mail, struct memo *memo);
// Tells the core which of the user's devices it runs on. Call it before the first dialog.
void mail_set_devices(struct mail *mail, const struct devices *devices);
// Returns the device list of the user with this card, or NULL if `state` has none. The list omits
// the device that manages the account. For a contact, first call mail_archive_recall to load the
// list from disk.
struct mail_roster *mail_find_roster(
	const struct mail_state *state, const struct mail_person *card);
// Returns the device list that mail_find_roster finds, or an empty list.
const struct device_list *mail_devices_of(
	const struct mail_state *state, const struct mail_person *card);

// Selects which relay a dialog goes to, and what the dialog does there.
enum mail_place {
	// Our own relay: upload prekeys, then fetch letters, then fetch files.
	MAIL_OWN,
	MAIL_OWN_KEYS, // our own relay: only upload prekeys
	// A contact's relay: upload the file given to mail_post_file, if any. Then send messages,
	// receipts and retransmissions. Pass the contact's card to mail_begin_dialog as `to`.
	MAIL_CONTACT,
	// Our own relay: upload prekeys, and check that the relay still has the earlier ones.
	MAIL_OWN_CHECKED,
	// Our previous relay, after a move: fetch letters and files, tell our other devices of the
	// move, and upload prekeys. Pass our own card to mail_begin_dialog as `to`.
	MAIL_FORMER,
	// A relay that we have moved away from: only fetch letters and files. Pass our own card to
	// mail_begin_dialog as `to`.
	MAIL_LEFT,
	// Like MAIL_OWN, but with the keys that we had before a key rotation, because some contacts
	// still use them. Pass our old card to mail_begin_dialog as `to`.
	MAIL_FORMER_KEYS,
	MAIL_FILES, // our present or former relay: only fetch files
};
// Begins a dialog; mail_next then builds its requests. `node` is the relay's answer to GET
// /v1/node, and `place` selects the work to do. After a broken connection, call this function
// again. The dialog then resumes from the stored state, even in another process.
void mail_begin_dialog(struct mail *mail, const uint8_t node[static SERVICES_NODE_SIZE],
	const uint8_t relay_key[static MAIL_KEY_SIZE], enum mail_place place,
	const struct endpoint_contact *to, uint32_t now);
// Makes a MAIL_OWN_KEYS dialog ask whether this device has been removed. The question names the
// card's prekey address. An account with one device does not ask.
void mail_ask_removal(struct mail *mail);
// Sets how many relays forward our requests to the dialog's relay: 0 (a direct connection), 1 or 2.
void mail_set_hops(struct mail *mail, unsigned hops);
// Sets `data` as the new message that this dialog sends. `data` is not copied, and must stay valid.
// `kind` gives its type (letter.h):
// - 't': text
// - 'b': binary data
// - 'c': a contact card
// - 'd': one part of the data that transfers our identity to a new device
void mail_post_data(struct mail *mail, uint8_t kind, const char *data, size_t size);
// Sets a file as the message to send. `identity` is a fingerprint of the file, which must change
// when the file changes. An interrupted upload resumes only with the same fingerprint.
void mail_post_file(struct mail *mail, const char *name, uint64_t size,
	const uint8_t identity[static MAIL_KEY_SIZE]);
// Sets the media type, such as "image/png", of the file given to mail_post_file. Does nothing if
// the file's name and the type together exceed SERVICES_FILE_NAME_MAX.
void mail_post_type(struct mail *mail, const char *type);
// Writes the media type that the sender of a file claims. Writes "" if the type does not have the
// form TYPE/SUBTYPE.
void mail_incoming_type(const struct mail_incoming *file, char out[static SERVICES_FILE_NAME_MAX]);
// Sets the id of the message that a mail_post_* function has just set, in place of a random id. A
// recipient drops a second message with the same sender and id.
void mail_post_id(struct mail *mail, const uint8_t id[static MAIL_ID_SIZE]);
// Returns true if the message of the last mail_post_* call is in the outbox and has not been
// refused. False means that no relay has the message, so the caller can report a failure without
// saving `state`.
bool mail_post_is_recorded(struct mail *mail, struct mail_state *state);
// Ends the attempt to send the message of the last mail_post_* call. Changes `state`, so call it
// inside a storage transaction (mail_store_open to mail_store_close). Returns:
// - MAIL_STORED: a relay has the message; see mail_posted_expiry.
// - MAIL_UNSURE: a relay may have the message, and later dialogs keep trying to send it.
// - MAIL_REFUSED: no relay has the message. Once `state` is saved, the message is never sent.
enum mail_sent_state mail_post_end(struct mail *mail, struct mail_state *state);

// Runs the next step of the dialog. Changes `state`, so call it inside a storage transaction
// (mail_store_open to mail_store_close). Returns:
// - MAIL_ASK: write the state to disk, send *request, and pass the response to mail_answer. Then
//   call mail_next again.
// - MAIL_AGAIN: a long computation has paused. Call again; the event loop may run first.
// - MAIL_DONE or MAIL_FAILED: the dialog is over.
enum mail_step mail_next(
	struct mail *mail, struct mail_state *state, uint32_t now, struct mail_request *request);
// Handles the answer to the last request. `status` is the HTTP status, or 0 if no answer came; the
// relay may still have executed the request. `whole` is true if the body is complete. Like
// mail_next, it needs a storage transaction.
void mail_answer(struct mail *mail, struct mail_state *state, uint32_t now, unsigned status,
	const uint8_t *body, size_t size, bool whole);

// Makes the next request for new letters a long poll: the relay waits up to `seconds` for a letter.
void mail_wait(struct mail *mail, uint8_t seconds);
// Returns true if the last request is a long poll (see mail_wait).
bool mail_is_waiting(const struct mail *mail);
// Limits how many bytes of a file one request carries. The limit is a multiple of
// SERVICES_BLOCK_SIZE.
void mail_limit_piece(struct mail *mail, uint32_t bytes);

enum mail_trouble mail_trouble(const struct mail *mail);
// Returns the seconds to wait after MAIL_BUSY.
uint32_t mail_busy_seconds(const struct mail *mail);
// Returns true once if a letter was sealed for prekeys that an outdated program has published. That
// program may be unable to read the letter.
bool mail_take_outdated(struct mail *mail);
// Returns true while the new message of mail_post_data or mail_post_file still waits to be
// encrypted and sent. No relay has that message yet.
bool mail_is_posting(const struct mail *mail);
// Returns until when the relay keeps the message that a mail_post_* function has set. Returns 0 if
// the relay has not stored it.
uint32_t mail_posted_expiry(const struct mail *mail);
// Returns the bytes transferred of the current upload or download.
uint64_t mail_progress(const struct mail *mail);

// Adds a message to the outbox, for the next dialog with the recipient's relay. Adds nothing if a
// message with the same id is already pending. Sets *until to the message's expiry time. Returns 0,
// -EMSGSIZE or -ENOMEM.
int mail_queue(struct mail_state *state, const struct mail_person *to,
	const struct letter_content *content, uint32_t *until);
// Returns true if a text for this person is queued.
bool mail_has_queued(struct mail_state *state, const struct mail_person *to);
// Returns true if a text for this person is queued, and has not expired at `now`.
bool mail_has_unexpired_queued(
	struct mail_state *state, const struct mail_person *to, uint32_t now);
// Wipes expired messages from the outbox, and reports them to the callback mail_calls.expired. Each
// dialog does the same, so call this function only if no relay has answered. Does nothing while our
// clock is in doubt.
void mail_expire(struct mail *mail, struct mail_state *state, uint32_t now);
// Notes that a relay has found our clock wrong. The doubt ends in a dialog with a relay whose clock
// is at most a day behind ours.
void mail_doubt_clock(struct mail_state *state);

// Sets the account record to attach to our letters. `record` is not copied, and must stay valid.
// - size: the length of the account record, in bytes
// - extra: the length of optional data after it, such as the proof that we own a user name
// The optional data is attached only to messages that the user sends, and only if it fits.
void mail_set_record(struct mail *mail, const uint8_t *record, size_t size, size_t extra);
// Attaches our account record even when two relays forward our requests (mail_set_hops). By default
// the record is then omitted for privacy, because it tells the recipient which relay we use.
void mail_show_record(struct mail *mail);
// Copies the user's current and former keys into `mail`. The former keys are needed because
// contacts may still use them, and a public user name may still be registered to them.
void mail_set_keyring(struct mail *mail, const struct keyring *ring);
// Makes later dialogs leave our incoming letters and files at the relay.
// - If `peeks` is false, dialogs skip fetching, but do all their other work.
// - If `peeks` is true, dialogs do only one thing: they pass waiting letters about group calls to
//   the callback mail_calls.update, which must be set.
void mail_skip_fetching(struct mail *mail, bool peeks);
// Schedules each message that was sent at or after `since`, and has no receipt, to be sent again in
// a new letter.
void mail_repeat_since(struct mail_state *state, uint32_t since);
// Stops resending the messages in the outbox. Each message expires unless its receipt arrives.
void mail_abandon_all(struct mail_state *state);
// Puts an update about our account, such as a move to another relay, into the outbox for this
// person.
//
// since: 0, or that of the lapsed update that it repeats (mail_lapse.h). Returns false if out of
// memory.
bool mail_add_update(struct mail_state *state, const struct mail_person *to,
	const struct letter_content *content, uint32_t since);
// Returns true if the outbox has an update about a move for `to`, without a receipt.
bool mail_move_is_unconfirmed(struct mail_state *state, const struct mail_person *to);
// Stores the device list from a person's account record. Returns false if out of memory.
bool mail_note_devices(struct mail_state *state, const struct mail_person *card,
	const struct device_list *devices);
// Delays the next attempt to tell `to` of a move or a room. Call it when the relay of `to` is
// unreachable. The delay doubles each time, up to a day.
void mail_postpone_updates(struct mail_state *state, const struct mail_person *to, uint32_t now);

// Returns true if we have something to send to this person's relay: a queued message, a receipt, or
// a retransmission.
bool mail_needs_dialog(struct mail_state *state, const struct mail_person *to, uint32_t now);
// Calls `each` with every identity key for which mail_needs_dialog may be true. It may also pass
// other keys, and may pass a key several times.
void mail_each_pending(struct mail_state *state, uint32_t now,
	void (*each)(void *context, const uint8_t *identity), void *context);
