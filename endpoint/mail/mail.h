// SPDX-License-Identifier: BSD-3-Clause
// Sends and fetches letters (sealed messages that a relay stores) and files for offline users. This
// core does no I/O. It produces one HTTP request at a time. A "visit" is the series of requests to
// one relay.
//
//     mail_visit   a relay is connected: our own, or a recipient's
//     mail_next    -> MAIL_ASK: write the state to disk, then send the request
//     mail_answer  its answer; then mail_next again, until MAIL_DONE or MAIL_FAILED
//
// At our own relay, a visit uploads prekeys, fetches letters, and then fetches files. At a
// contact's relay, it sends a file first, then queued texts, letters, receipts and repeated
// messages. The stored state alone decides the next request, so an interrupted visit resumes, even
// in another process.
//
// mail_next and mail_answer change the state, so call them between mail_store_open and
// mail_store_close. One thread; times are seconds since 1970.
#pragma once

#include "endpoint/account/keyring.h"
#include "endpoint/mail/mail_archive.h"

// The reserved name of a file that carries a grant: the identity and contacts for a new device
// (account/grant.h). It cannot collide with a user's file, whose name never has a slash.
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
	MAIL_BUSY,         // the relay asks us to wait
	MAIL_TOKEN_WANTED, // the relay demands an admission token, and we have none
	MAIL_PUZZLE,       // the relay's proof of work is too hard
	MAIL_UNKNOWN,      // the relay refuses for a reason that we do not know
	MAIL_TOO_LONG,     // the text does not fit into a letter
	MAIL_UNREAD,       // the file cannot be read, or has changed meanwhile
	MAIL_NO_MEMORY,
	MAIL_TOO_SLOW, // the file has not reached the relay within a day
	MAIL_OLD_KEYS, // the contact's prekeys are outdated, or a clock is wrong
	MAIL_TOKEN_REFUSED,
	MAIL_OLD_PEER,   // the contact's client is too old for messages with bytes or cards
	MAIL_DISPLACED,  // another device has replaced this one as the identity's first device
	MAIL_SHARE_FULL, // the remaining space in the contact's queue is reserved for other senders
	// Because of a flood, the letter went to a separate queue for our letters to this contact
	// (pair queue). The contact might not read that queue.
	MAIL_FLOODED,
	MAIL_PARTLY, // only some letters were fetched, because a part of the relay's store is down
};

enum { MAIL_FIRST_AWAY_DAYS = 21 };

// The status of an additional device of a user. The device learns it from the prekeys that the
// user's first device has published.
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
	MAIL_TRUST_REFUSED,   // texts and files are dropped without a receipt
	MAIL_TRUST_UNDECIDED, // the contacts cannot be read: the letter stays at the relay
};

// Describes a sender that has replaced its keys: its new card and devices, and its former keys.
struct mail_successor {
	// If false, the sender is no saved contact. Its former keys are then unproven, and only
	// serve to drop repeated messages.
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
	unsigned count;                // private to the core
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

	// Returns how far the user trusts a letter's sender. The letter proves only the identity
	// key in *from.
	enum mail_trust (*trust)(void *context, const struct mail_person *from);
	// Returns the number of saved contacts, or -1 if they cannot be read. Sets *identity to the
	// key of contact `number`, or to NULL if that contact is blocked or does not exist. A NULL
	// callback means no contacts.
	int (*contact)(void *context, uint32_t number, const uint8_t **identity);
	// Reports a text or a file that was dropped because `trust` refuses its sender.
	void (*refused)(void *context, const struct mail_person *from);
	// Delivers a received text to the application. The text is delivered again with the same id
	// if the callback returns false, or if the state is not saved afterwards.
	bool (*text)(void *context, const struct mail_person *from, const uint8_t *text,
		size_t size, uint32_t written, const uint8_t id[static MAIL_ID_SIZE]);
	// Delivers a message with bytes or a contact card, under the same rules as `text`. If the
	// callback is NULL, such messages are dropped without a receipt.
	bool (*data)(void *context, const struct mail_person *from,
		const struct letter_content *content, const uint8_t id[static MAIL_ID_SIZE]);
	// Reports an incoming file that waits at the relay. The core downloads the file if the
	// callback `open` accepts it.
	void (*announced)(void *context, const struct mail_incoming *file);
	void (*received)(void *context, const struct mail_sent *sent);
	// Reports that the relay has now stored a message that was MAIL_QUEUED or MAIL_UNSURE. May
	// be NULL.
	void (*dequeued)(void *context, const struct mail_sent *sent);
	// Reports a sent message that has expired without a receipt.
	void (*expired)(void *context, const struct mail_sent *sent);
	// Reports that stored records of older sent messages are missing, for example after an
	// incomplete backup was restored.
	void (*forgotten)(void *context);
	// Reports a contact's letter that cannot be opened. The contact is asked to send it again.
	void (*asked)(void *context, const struct mail_person *from);
	// Reports the number of letters that could not be decrypted.
	void (*unreadable)(void *context, unsigned count);
	// Reports that another program with our identity has uploaded prekeys. Each incoming letter
	// then reaches only one of the two programs.
	void (*elsewhere)(void *context);
	void (*standing)(void *context, enum mail_standing standing);
	// Delivers the account record and the account news that a letter carries, before the
	// letter's message. The callback fills *sender if the sender has replaced its keys. If the
	// callback is NULL or returns false, the news gets no receipt, and the sender repeats it
	// with a newer record.
	bool (*news)(void *context, const struct mail_person *from,
		const struct letter_content *content, struct mail_successor *sender);
	// Returns true if a contact has replaced this identity key. May be NULL.
	bool (*is_retired)(void *context, const uint8_t *identity);
	// Chooses which of our current or former keys in `ring` are used for a letter to
	// `identity`. Returns NULL to use the keys of struct mail_owner.
	const struct card_keys *(*own_keys)(void *context, const struct keyring *ring,
		const uint8_t *identity, bool reads_records, bool has_record);
	// Delivers one part of a grant, which brings the identity to a new device
	// (account/grant.h). The rules of `text` apply. If the callback is NULL, the part is
	// dropped.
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
	// Finishes a download, which is either verified or damaged. Returns false if the file could
	// not be kept.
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
// contact, call mail_archive_recall first, because the list may have been archived.
struct mail_roster *mail_find_roster(
	const struct mail_state *state, const struct mail_person *card);
// Returns the device list that mail_find_roster finds, or an empty list.
const struct device_list *mail_devices_of(
	const struct mail_state *state, const struct mail_person *card);

enum mail_place {
	MAIL_OWN,         // our own relay: upload prekeys, and fetch letters and files
	MAIL_OWN_KEYS,    // our own relay: only upload prekeys
	MAIL_CONTACT,     // a relay of the contact `to`: send letters and files
	MAIL_OWN_CHECKED, // as MAIL_OWN_KEYS, and also check that the relay still has our prekeys
	MAIL_FORMER,      // a relay that we have moved away from; `to` is our own card
	MAIL_LEFT,        // as MAIL_FORMER, but only fetch letters and files
	MAIL_FORMER_KEYS, // our relay, visited with keys that we have replaced; `to` is their card
	MAIL_FILES,       // our present or former relay: only fetch files
};
// Begins a visit: a series of requests to one relay. `node` is the relay's answer to GET /v1/node,
// and `place` selects the work to do. After a broken connection, a second call continues the visit.
void mail_visit(struct mail *mail, const uint8_t node[static SERVICES_NODE_SIZE],
	const uint8_t relay_key[static MAIL_KEY_SIZE], enum mail_place place,
	const struct endpoint_contact *to, uint32_t now);
// Sets through how many other relays the requests to this relay are forwarded: 0 to 2.
void mail_set_hops(struct mail *mail, unsigned hops);
// Makes `text` the "posted" message: the new message that this visit sends to the contact. The text
// is not copied, and must stay valid.
void mail_post_text(struct mail *mail, const char *text);
// Sets the message to send, as mail_post_text does. `kind` is 't' for text, 'b' for bytes, 'c' for
// a contact card, or 'd' for a part of a grant (letter.h).
void mail_post_data(struct mail *mail, uint8_t kind, const char *data, size_t size);
// Sets a file as the message to send. `identity` is 32 bytes that distinguish this file and its
// contents from all others.
void mail_post_file(struct mail *mail, const char *name, uint64_t size,
	const uint8_t identity[static MAIL_KEY_SIZE]);
// Adds a media type to the file of the last mail_post_file. The type is omitted if it does not fit
// into the name's field.
void mail_post_type(struct mail *mail, const char *type);
// Writes the media type that the sender of a file claims. Writes "" if the type does not have the
// form TYPE/SUBTYPE.
void mail_incoming_type(const struct mail_incoming *file, char out[static SERVICES_FILE_NAME_MAX]);
// Replaces the random id of the message that was just posted. A recipient drops a second message
// with the same sender and id.
void mail_post_id(struct mail *mail, const uint8_t id[static MAIL_ID_SIZE]);
// Returns true if the stored state contains the message that a mail_post_* function has set. If
// not, no request has carried the message. It then counts as refused, even if the state cannot be
// written.
bool mail_post_is_recorded(struct mail *mail, struct mail_state *state);
// Ends the attempt to send the posted message, and changes the state as mail_next does. Returns
//     MAIL_STORED   a relay has it; see mail_posted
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
uint32_t mail_busy(const struct mail *mail);
// Returns true if the message that a mail_post_* function has set is not encrypted yet. No relay
// can have it then.
bool mail_is_posting(const struct mail *mail);
// Returns until when the relay keeps the message that a mail_post_* function has set. Returns 0 if
// the relay has not stored it.
uint32_t mail_posted(const struct mail *mail);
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
// Reports and wipes the sent messages that have expired. Contact with a relay does this anyway, so
// call it only if no relay has answered.
void mail_expire(struct mail *mail, struct mail_state *state, uint32_t now);

// Sets the signed account record that our letters carry. `record` is not copied, and must stay
// valid. Letters with a message also carry the `extra` bytes that follow the record, if they fit.
void mail_set_record(struct mail *mail, const uint8_t *record, size_t size, size_t extra);
// Adds the account record of mail_set_record even to letters that go through two forwarding relays.
// These normally omit the record, because it names our relay.
void mail_show_record(struct mail *mail);
// Copies the account's current and former keys, because contacts and names may use former keys.
void mail_set_keyring(struct mail *mail, const struct keyring *ring);
// Makes each visit to our own relay (MAIL_OWN) first check whether the user's other devices support
// a replacement of keys. The result goes to *survey, which the caller has zeroed and keeps valid.
void mail_survey_devices(struct mail *mail, struct mail_survey *survey);
// Stops fetching: from now on, our letters and files stay at the relay. If `peeks` is true, letters
// about rooms are still read and passed to the callback `news`.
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
