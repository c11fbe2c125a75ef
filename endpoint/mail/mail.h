// SPDX-License-Identifier: BSD-3-Clause
// Sends and fetches letters (sealed messages that a relay stores) and files for offline users. This
// core does no I/O. It produces one HTTP request at a time. A "visit" is the series of requests to
// one relay.
//
//     mail_visit   a relay is connected: our own, or a recipient's
//     mail_next    -> MAIL_ASK: write the state to disk, then send the request
//     mail_answer  its answer; then mail_next again, until MAIL_DONE or MAIL_FAILED
//
// Prekeys are public keys that a user uploads, so that others can encrypt letters while the user is
// offline. A receipt is the recipient's confirmation of a message. A card holds a user's public
// keys and relays. Of a user's devices, the first device manages the others. The account record is
// a signed description of a user's account.
//
// At our own relay, a visit uploads prekeys, fetches letters, and then fetches files. At a
// contact's relay, it sends a file first, then queued texts, letters, receipts and repeated
// messages. The stored state alone decides the next request, so an interrupted visit resumes, even
// in another process.
//
// mail_next and mail_answer change the state, so call them between mail_store_open and
// mail_store_close. One thread uses a struct mail. Times are seconds since 1970.
#pragma once

#include "endpoint/account/keyring.h"
#include "endpoint/mail/mail_archive.h"

// The reserved name of a file that carries a grant: the identity and contacts for a new device
// (account/grant.h). No file of a user has this name, because such names never contain a slash.
#define MAIL_GRANT_NAME "/grant"

struct mail;

enum { MAIL_TEXT_MAX = SERVICES_LETTER_MAX - LETTER_FIRST_OVERHEAD }; // bytes in one text

enum mail_step { MAIL_NOTHING, MAIL_ASK, MAIL_AGAIN, MAIL_DONE, MAIL_FAILED };

// MAIL_AGAIN means that a part of a long computation is done. The caller may run its event loop,
// and then calls mail_next again.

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
	MAIL_DISK_FULL,    // the relay's disk is full
	MAIL_BUSY,         // the relay asks us to retry later; see mail_busy_seconds
	MAIL_TOKEN_WANTED, // the relay demands an admission token, and we have none
	MAIL_PUZZLE,       // the relay's proof of work is too hard
	MAIL_UNKNOWN,      // the relay refuses for a reason that we do not know
	MAIL_TOO_LONG,     // the text does not fit into a letter
	MAIL_UNREAD,       // the file cannot be read, or has changed meanwhile
	MAIL_NO_MEMORY,
	MAIL_TOO_SLOW, // the file has not reached the relay within a day
	MAIL_OLD_KEYS, // the contact's prekeys are outdated, or a clock is wrong
	MAIL_TOKEN_REFUSED,
	MAIL_OLD_PEER,  // the contact's client is too old for messages with bytes or cards
	MAIL_DISPLACED, // another device has replaced this one as the identity's first device
	// The contact's queue at the relay has space left, but that space is reserved for other
	// senders.
	MAIL_SHARE_FULL,
	// The contact's main queue at the relay is flooded with letters. Our letter therefore went
	// to a pair queue, which is only for our letters to this contact. The contact might not
	// read that queue.
	MAIL_FLOODED,
	MAIL_PARTLY, // only some letters were fetched, because a part of the relay's store is down
};

enum { MAIL_FIRST_AWAY_DAYS = 21 };

// Whether this additional device still belongs to the user's account. The device learns that from
// the device list that the user's first device publishes with its prekeys.
enum mail_standing {
	MAIL_LISTED,
	MAIL_UNLISTED,
	MAIL_KEYS_MISSED,
	// The first device's prekeys are missing, or older than MAIL_FIRST_AWAY_DAYS.
	MAIL_FIRST_AWAY,
};

enum mail_trust {
	MAIL_TRUST_CONTACT,
	MAIL_TRUST_STRANGER,
	MAIL_TRUST_REFUSED,   // the sender's texts and files are dropped without a receipt
	MAIL_TRUST_UNDECIDED, // the contacts cannot be read: the letter stays at the relay
};

// Describes a sender that has replaced its keys: its new card and devices, and its former keys.
struct mail_successor {
	// True if the sender is a saved contact. Otherwise nothing proves that the former keys were
	// the sender's, and they are used only to detect duplicate messages.
	bool is_contact;
	struct mail_person card;
	struct device_list devices;
	unsigned count;
	uint8_t formers[32][MAIL_KEY_SIZE]; // the sender's former identity keys
};

// The result of checking whether the user's other devices support a replacement of the account's
// keys.
struct mail_survey {
	bool is_done;
	char outdated[DEVICE_ID_SIZE]; // id of a device that cannot take new keys, or ""
	unsigned count;                // internal; the caller does not use it
};

// The application's callbacks. They run inside mail_next and mail_answer, and must not call these
// two functions.
struct mail_calls {
	void *context;
	// Supplies random bytes. NULL selects libsodium's generator.
	void (*random)(void *context, void *out, size_t size);
	// Supplies a token that admits us to a relay, as in struct endpoint_config. May be NULL if
	// the client has no tokens.
	bool (*token)(void *context, struct endpoint_token *out);
	void *token_context;

	// Returns how far the user trusts a letter's sender. Of the keys in *from, only the
	// identity key is authenticated.
	enum mail_trust (*trust)(void *context, const struct mail_person *from);
	// Returns the number of saved contacts, or -1 if they cannot be read. Sets *identity to the
	// identity key of the contact with the index `number`, or to NULL if that contact is
	// blocked or does not exist. A NULL callback means no contacts.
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
	// Reports that the relay has now stored a message that had waited in the outbox, in the
	// state MAIL_QUEUED or MAIL_UNSURE. May be NULL.
	void (*dequeued)(void *context, const struct mail_sent *sent);
	// Reports a sent message that has expired without a receipt.
	void (*expired)(void *context, const struct mail_sent *sent);
	// Reports that stored records of older sent messages are missing, for example after an
	// incomplete backup was restored.
	void (*forgotten)(void *context);
	// Reports a contact's letter that cannot be decrypted. The core asks the contact to send it
	// again.
	void (*asked)(void *context, const struct mail_person *from);
	// Reports the number of letters that could not be decrypted.
	void (*unreadable)(void *context, unsigned count);
	// Reports that another program with our identity has uploaded prekeys. Each incoming letter
	// then reaches only one of the two programs.
	void (*elsewhere)(void *context);
	void (*standing)(void *context, enum mail_standing standing);
	// Delivers the sender's account record and account news, such as a move to another relay.
	// Runs before the message in the same letter is delivered. If the sender has replaced its
	// keys, the callback fills *sender. If the callback is NULL or returns false, no receipt is
	// sent for the news. The sender then repeats the news with a newer record.
	bool (*news)(void *context, const struct mail_person *from,
		const struct letter_content *content, struct mail_successor *sender);
	// Returns true if a contact has replaced this identity key. May be NULL.
	bool (*is_retired)(void *context, const uint8_t *identity);
	// Chooses which of our current or former keys in `ring` are used for a letter to
	// `identity`. Returns NULL to use the keys of struct mail_owner.
	const struct card_keys *(*own_keys)(void *context, const struct keyring *ring,
		const uint8_t *identity, bool reads_records, bool has_record);
	// Delivers one part of a grant, which brings the identity to a new device
	// (account/grant.h). As with `text`, the part is delivered again if the callback returns
	// false. If the callback is NULL, the part is dropped.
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
	const uint8_t *namespace_id, *identity_seed, *delivery_seed; // 32 bytes each
};

struct mail_person mail_person_of(const struct endpoint_contact *contact);

// Creates the state machine for one user's letters. Copies *owner; mail_free wipes the copy.
// Returns NULL if out of memory.
struct mail *mail_create(const struct mail_owner *owner, const struct mail_calls *calls);
void mail_free(struct mail *mail);
// Tells the core which of the user's devices it runs on. Call it before the first visit.
void mail_set_devices(struct mail *mail, const struct devices *devices);
// Returns the stored list of a person's additional devices, or NULL if none is stored. For a
// contact, call mail_archive_recall first. It loads the list if that was moved from `state` to the
// archive of rarely used rows.
struct mail_roster *mail_find_roster(
	const struct mail_state *state, const struct mail_person *card);
// Returns the device list that mail_find_roster finds, or an empty list.
const struct device_list *mail_devices_of(
	const struct mail_state *state, const struct mail_person *card);

enum mail_place {
	MAIL_OWN,      // our own relay: upload prekeys, and fetch letters and files
	MAIL_OWN_KEYS, // our own relay: only upload prekeys
	MAIL_CONTACT,  // a relay of the contact `to`: send letters and files
	// Our own relay: upload prekeys, and check that the relay still has the earlier ones.
	MAIL_OWN_CHECKED,
	MAIL_FORMER, // a relay that we have moved away from; `to` is our own card
	MAIL_LEFT,   // a relay that we have moved away from: only fetch letters and files
	// Our own relay, but with former keys that we have since replaced. `to` is our former card
	// with these keys.
	MAIL_FORMER_KEYS,
	MAIL_FILES, // our present or former relay: only fetch files
};
// Begins a visit: a series of requests to one relay. `node` is the relay's answer to GET /v1/node,
// and `place` selects the work to do. After a broken connection, call this function again to
// continue the visit.
void mail_visit(struct mail *mail, const uint8_t node[static SERVICES_NODE_SIZE],
	const uint8_t relay_key[static MAIL_KEY_SIZE], enum mail_place place,
	const struct endpoint_contact *to, uint32_t now);
// Sets how many relays forward our requests to the visited relay: 0 (a direct connection), 1 or 2.
void mail_set_hops(struct mail *mail, unsigned hops);
// Makes `text` the "posted" message: the new message that this visit sends to the contact. The text
// is not copied, and must stay valid.
void mail_post_text(struct mail *mail, const char *text);
// Sets the message to send, as mail_post_text does. `kind` is 't' for text, 'b' for bytes, 'c' for
// a contact card, or 'd' for a part of the identity for a new device (letter.h).
void mail_post_data(struct mail *mail, uint8_t kind, const char *data, size_t size);
// Sets a file as the message to send. `identity` is 32 bytes that distinguish this file and its
// contents from all others.
void mail_post_file(struct mail *mail, const char *name, uint64_t size,
	const uint8_t identity[static MAIL_KEY_SIZE]);
// Adds a media type to the file of the last mail_post_file. The type shares one field with the
// file's name, and is omitted if both do not fit.
void mail_post_type(struct mail *mail, const char *type);
// Writes the media type that the sender of a file claims. Writes "" if the type does not have the
// form TYPE/SUBTYPE.
void mail_incoming_type(const struct mail_incoming *file, char out[static SERVICES_FILE_NAME_MAX]);
// Sets the id of the message that a mail_post_* function has just set, in place of a random id. A
// recipient drops a second message with the same sender and id.
void mail_post_id(struct mail *mail, const uint8_t id[static MAIL_ID_SIZE]);
// Returns true if the stored state contains the message that a mail_post_* function has set. If it
// returns false, the message was never sent to a relay. The caller can then report it as not sent,
// without having to write the state.
bool mail_post_is_recorded(struct mail *mail, struct mail_state *state);
// Ends the attempt to send the message that a mail_post_* function has set. Changes the state, so
// call it between mail_store_open and mail_store_close. Returns:
//     MAIL_STORED   a relay has it; see mail_posted_expiry
//     MAIL_UNSURE   a relay may have it; later visits go on with it
//     MAIL_REFUSED  no relay has it, and no later visit sends it once the state is written
enum mail_sent_state mail_post_end(struct mail *mail, struct mail_state *state);

enum mail_step mail_next(
	struct mail *mail, struct mail_state *state, uint32_t now, struct mail_request *request);
// Handles the answer to the last request. `status` is the HTTP status, or 0 if no answer came; the
// relay may still have executed the request. `whole` is true if the body is complete.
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
// Returns true while the message from mail_post_* still waits to be encrypted and sent. No relay
// has it yet.
bool mail_is_posting(const struct mail *mail);
// Returns until when the relay keeps the message that a mail_post_* function has set. Returns 0 if
// the relay has not stored it.
uint32_t mail_posted_expiry(const struct mail *mail);
// Returns the bytes transferred of the current upload or download.
uint64_t mail_progress(const struct mail *mail);

// Puts a text, bytes or a card into the outbox, unless a message with this id is already pending.
// The next visit to the recipient's relay sends it. Sets *until to its expiry time. Returns 0,
// -EMSGSIZE or -ENOMEM.
int mail_queue(struct mail_state *state, const struct mail_person *to,
	const struct letter_content *content, uint32_t *until);
// Returns true if a text for this person is queued.
bool mail_has_queued(struct mail_state *state, const struct mail_person *to);
// Returns true if a text for this person is queued, and has not expired at `now`.
bool mail_has_unexpired_queued(
	struct mail_state *state, const struct mail_person *to, uint32_t now);
// Reports and wipes the sent messages that have expired. Each visit does the same, so call this
// function only if no relay has answered.
void mail_expire(struct mail *mail, struct mail_state *state, uint32_t now);

// Sets the signed account record that our letters carry. `record` is not copied, and must stay
// valid. The buffer has `size` bytes of record, followed by `extra` further bytes. A letter with a
// message also carries these further bytes if they fit.
void mail_set_record(struct mail *mail, const uint8_t *record, size_t size, size_t extra);
// Adds the account record of mail_set_record even to letters that go through two forwarding relays.
// Such letters normally omit the record, because it would tell the recipient which relay is ours.
void mail_show_record(struct mail *mail);
// Gives the core a copy of the account's current and former keys. It needs the former keys because
// contacts and public @names may still refer to them.
void mail_set_keyring(struct mail *mail, const struct keyring *ring);
// Makes each visit to our own relay (MAIL_OWN) first check whether the user's other devices support
// a replacement of keys. The result goes to *survey, which the caller has zeroed and keeps valid.
void mail_survey_devices(struct mail *mail, struct mail_survey *survey);
// Stops fetching: from now on, our letters and files stay at the relay. If `peeks` is true, letters
// about rooms (group calls) are still read and passed to the callback `news`.
void mail_skip_fetching(struct mail *mail, bool peeks);
// Schedules each message that was sent at or after `since`, and has no receipt, to be sent again in
// a new letter.
void mail_repeat_since(struct mail_state *state, uint32_t since);
// Stops resending the messages in the outbox. Each message expires unless its receipt arrives.
void mail_abandon_all(struct mail_state *state);
// Puts news about our account, such as a move to another relay, into the outbox for this person.
// Returns false if out of memory.
bool mail_add_news(struct mail_state *state, const struct mail_person *to,
	const struct letter_content *content);
// Stores the device list from a person's account record. Returns false if out of memory.
bool mail_note_devices(struct mail_state *state, const struct mail_person *card,
	const struct device_list *devices);
// Postpones the next attempt to tell this person that our account has moved, after the person's
// relay was not reached. The delay doubles each time, up to a day.
void mail_postpone_news(struct mail_state *state, const struct mail_person *to, uint32_t now);

// Returns true if there is work at this person's relay. That is a queued text, a letter that the
// relay has not confirmed, a receipt, or a message that may need resending.
bool mail_needs_visit(struct mail_state *state, const struct mail_person *to, uint32_t now);
// Calls `each` with every identity key for which mail_needs_visit may be true. It may also pass
// other keys, and may pass a key several times.
void mail_each_pending(struct mail_state *state, uint32_t now,
	void (*each)(void *context, const uint8_t *identity), void *context);
