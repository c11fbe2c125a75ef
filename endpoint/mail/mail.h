// SPDX-License-Identifier: BSD-3-Clause
// Sends and fetches letters and files for offline users. The core produces one request to a relay's
// services at a time. No I/O.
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

// The name of a file that holds a grant (account/grant.h). No file of a user has a slash in its
// name.
#define MAIL_GRANT_NAME "/grant"

struct mail;

enum { MAIL_TEXT_MAX = SERVICES_LETTER_MAX - LETTER_FIRST_OVERHEAD }; // bytes

enum mail_step { MAIL_NOTHING, MAIL_ASK, MAIL_AGAIN, MAIL_DONE, MAIL_FAILED };

// MAIL_AGAIN: a piece of work is done; the loop may turn, then mail_next goes on.

struct mail_request {
	const char *method;
	char path[SERVICES_CHUNK_PATH_SIZE];
	char header[SERVICES_RANGE_SIZE + 24]; // an extra HTTP header; "": none
	const uint8_t *body;                   // valid until the next mail_next; mail owns it
	size_t size;
};

enum mail_trouble {
	MAIL_NO_TROUBLE,
	MAIL_NOT_OFFERED, // the relay keeps no letters, or no files
	MAIL_NO_KEYS,     // the contact has left no prekeys
	MAIL_BAD_KEYS,    // the prekeys are not the contact's
	MAIL_QUEUE_FULL,
	MAIL_DISK_FULL,    // the relay's
	MAIL_BUSY,         // the relay asks us to wait
	MAIL_TOKEN_WANTED, // the relay demands a token, and we have none
	MAIL_PUZZLE,       // the relay's puzzle is too hard
	MAIL_UNKNOWN,      // the relay refuses for a reason that we do not know
	MAIL_TOO_LONG,     // the text does not fit into a letter
	MAIL_UNREAD,       // the file cannot be read, or has changed meanwhile
	MAIL_NO_MEMORY,
	MAIL_TOO_SLOW, // the file has not reached the relay within a day
	MAIL_OLD_KEYS, // the contact's prekeys are outdated, or a clock is wrong
	MAIL_TOKEN_REFUSED,
	MAIL_OLD_PEER,   // the contact reads neither bytes nor cards
	MAIL_DISPLACED,  // we were the identity's first device, and another one is now
	MAIL_SHARE_FULL, // the rest of the contact's queue is for other senders
	MAIL_FLOODED,    // the letter is in the pair queue, which the contact may not read
	MAIL_PARTLY,     // a part of the relay's store does not answer, and the rest was fetched
};

enum { MAIL_FIRST_AWAY_DAYS = 21 };

// The status of a further device, as it reads it from the first device's prekeys.
enum mail_standing {
	MAIL_LISTED,
	MAIL_UNLISTED,
	MAIL_KEYS_MISSED,
	MAIL_FIRST_AWAY, // the first device's prekeys are missing, or older than
			 // MAIL_FIRST_AWAY_DAYS
};

enum mail_trust {
	MAIL_TRUST_CONTACT,
	MAIL_TRUST_STRANGER,
	MAIL_TRUST_REFUSED,   // texts and files are dropped without a receipt
	MAIL_TRUST_UNDECIDED, // the contacts cannot be read: the letter stays at the relay
};

// A sender who has replaced keys.
struct mail_successor {
	bool is_contact; // else its former keys are unproven, and only serve to drop its repeats
	struct mail_person card;
	struct device_list devices;
	unsigned count;
	uint8_t formers[32][MAIL_KEY_SIZE]; // identity keys
};

// The result of checking whether the user's other devices can take new keys.
struct mail_survey {
	bool is_done;
	char outdated[DEVICE_ID_SIZE]; // a device that cannot take new keys, or ""
	unsigned count;                // private
};

// Callbacks come from inside mail_next and mail_answer, and may not call them.
struct mail_calls {
	void *context;
	// Supplies random bytes. NULL selects libsodium's generator.
	void (*random)(void *context, void *out, size_t size);
	// Supplies an admission token, as in struct endpoint_config. NULL: there are none.
	bool (*token)(void *context, struct endpoint_token *out);
	void *token_context;

	// Judges a sender. A letter proves only the identity key.
	enum mail_trust (*trust)(void *context, const struct mail_person *from);
	// Returns the number of saved contacts, or -1 if they cannot be read. Sets *identity to the
	// key of contact `number`, or to NULL if that contact is blocked or does not exist. A NULL
	// callback means no contacts.
	int (*contact)(void *context, uint32_t number, const uint8_t **identity);
	// Reports a text or a file that was dropped because `trust` refuses its sender.
	void (*refused)(void *context, const struct mail_person *from);
	// Hands over a text. It comes again with the same id if this returns false, or if the state
	// is not written afterwards.
	bool (*text)(void *context, const struct mail_person *from, const uint8_t *text,
		size_t size, uint32_t written, const uint8_t id[static MAIL_ID_SIZE]);
	// Hands over bytes or a card, as `text` does. If NULL, they are dropped without a receipt.
	bool (*data)(void *context, const struct mail_person *from,
		const struct letter_content *content, const uint8_t id[static MAIL_ID_SIZE]);
	// Reports a file that waits at the relay. It is fetched if `open` accepts it.
	void (*announced)(void *context, const struct mail_incoming *file);
	void (*received)(void *context, const struct mail_sent *sent);
	// Reports that the relay has stored a message that was queued or unsure. May be NULL.
	void (*dequeued)(void *context, const struct mail_sent *sent);
	// Reports a message whose time has ended without a receipt.
	void (*expired)(void *context, const struct mail_sent *sent);
	// Reports that pages of sent messages are missing, as after an incomplete backup.
	void (*forgotten)(void *context);
	// Reports a contact's letter that cannot be opened. The contact is asked to send it again.
	void (*asked)(void *context, const struct mail_person *from);
	// Reports the number of letters that could not be decrypted.
	void (*unreadable)(void *context, unsigned count);
	// Reports that another program with our identity has uploaded prekeys. Each letter then
	// reaches only one of the two.
	void (*elsewhere)(void *context);
	void (*standing)(void *context, enum mail_standing standing);
	// Hands over each letter's account record and account news, before its message. Fills
	// *sender if the sender has replaced its keys. If the callback is NULL or returns false,
	// the news gets no receipt, and the sender repeats it with a newer record.
	bool (*news)(void *context, const struct mail_person *from,
		const struct letter_content *content, struct mail_successor *sender);
	// Returns true if a contact has replaced this identity key. May be NULL.
	bool (*is_retired)(void *context, const uint8_t *identity);
	// Chooses our keys in `ring` for a letter to this identity. Returns NULL to use the keys of
	// struct mail_owner.
	const struct card_keys *(*own_keys)(void *context, const struct keyring *ring,
		const uint8_t *identity, bool reads_records, bool has_record);
	// Hands over a part of a grant, as `text` does. NULL: it is dropped.
	bool (*grant)(void *context, const struct mail_person *from,
		const struct letter_content *content);

	// Returns false if this visit neither fetches nor deletes the file. NULL: true.
	bool (*selects)(void *context, const struct mail_incoming *file);
	// Opens the destination of a file. Returns the bytes that an earlier download has stored,
	// or -1 to leave the file at the relay.
	int64_t (*open)(void *context, const struct mail_incoming *file);
	bool (*write)(void *context, uint64_t offset, const uint8_t *data, size_t size);
	// Reads the written bytes back. May be NULL if `open` never resumes.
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
	const uint8_t *namespace_id, *identity_seed, *delivery_seed; // 32 each
};

struct mail_person mail_person_of(const struct endpoint_contact *contact);

// Creates the core. Copies owner, which mail_free wipes. Returns NULL without memory.
struct mail *mail_create(const struct mail_owner *owner, const struct mail_calls *calls);
void mail_free(struct mail *mail);
// Tells the core which of the user's devices it runs on. Call it before the first visit.
void mail_set_devices(struct mail *mail, const struct devices *devices);
// Returns the stored list of a person's further devices, or NULL if none was seen. For a contact,
// call mail_archive_recall first.
struct mail_roster *mail_find_roster(
	const struct mail_state *state, const struct mail_person *card);
// Returns the device list that mail_find_roster finds, or an empty list.
const struct device_list *mail_devices_of(
	const struct mail_state *state, const struct mail_person *card);

enum mail_place {
	MAIL_OWN,         // our relay: prekeys, letters, files
	MAIL_OWN_KEYS,    // prekeys alone
	MAIL_CONTACT,     // a relay of `to`
	MAIL_OWN_CHECKED, // as MAIL_OWN_KEYS, and asks whether the relay still holds them
	MAIL_FORMER,      // a relay that we have left; `to` is our card
	MAIL_LEFT,        // the same, without new prekeys
	MAIL_FORMER_KEYS, // our relay, for a card with replaced keys; `to` is that card
	MAIL_FILES,       // a present or former relay of ours: files alone
};
// Begins a visit with the relay's answer to GET /v1/node. After a broken connection, a second call
// continues the visit.
void mail_visit(struct mail *mail, const uint8_t node[static SERVICES_NODE_SIZE],
	const uint8_t relay_key[static MAIL_KEY_SIZE], enum mail_place place,
	const struct endpoint_contact *to, uint32_t now);
// Sets how many relays forward the requests of this visit: 0 to 2.
void mail_set_hops(struct mail *mail, unsigned hops);
// Posts a text: makes it the message that this visit sends to the contact. Borrows the text.
void mail_post_text(struct mail *mail, const char *text);
// Posts a message of kind 't', 'b', 'c' or 'd' (letter.h).
void mail_post_data(struct mail *mail, uint8_t kind, const char *data, size_t size);
// Posts a file. identity: 32 bytes that distinguish this file and its contents from all others.
void mail_post_file(struct mail *mail, const char *name, uint64_t size,
	const uint8_t identity[static MAIL_KEY_SIZE]);
// Adds a media type to the file that was just posted, if it fits behind the name.
void mail_post_type(struct mail *mail, const char *type);
// Writes the media type that the sender of a file claims. Writes "" unless it is TYPE/SUBTYPE.
void mail_incoming_type(const struct mail_incoming *file, char out[static SERVICES_FILE_NAME_MAX]);
// Replaces the random id of the message that was just posted. A recipient drops a second message
// with the same sender and id.
void mail_post_id(struct mail *mail, const uint8_t id[static MAIL_ID_SIZE]);
// Returns true if the stored state has the posted message. Otherwise no request has carried the
// message, so it counts as refused even if the state cannot be written.
bool mail_post_is_recorded(struct mail *mail, struct mail_state *state);
// Ends the attempt to send the posted message, and changes the state as mail_next does. Returns
//     MAIL_STORED   a relay has it; see mail_posted
//     MAIL_UNSURE   a relay may have it; later visits go on with it
//     MAIL_REFUSED  no relay has it, and no later visit sends it once the state is written
enum mail_sent_state mail_post_end(struct mail *mail, struct mail_state *state);

enum mail_step mail_next(
	struct mail *mail, struct mail_state *state, uint32_t now, struct mail_request *request);
// Handles the answer to the last request. Status 0 means no answer; the relay may still have
// executed the request. whole: the body is complete.
void mail_answer(struct mail *mail, struct mail_state *state, uint32_t now, unsigned status,
	const uint8_t *body, size_t size, bool whole);

// Makes the next pull of the newest queues a long poll: the relay waits up to `seconds` for a
// letter.
void mail_wait(struct mail *mail, uint8_t seconds);
// Returns true if the last request is a long poll (see mail_wait).
bool mail_is_waiting(const struct mail *mail);
// Limits the bytes of a file in one request, to a multiple of SERVICES_BLOCK_SIZE.
void mail_limit_piece(struct mail *mail, uint32_t bytes);

enum mail_trouble mail_trouble(const struct mail *mail);
// Returns the seconds to wait after MAIL_BUSY.
uint32_t mail_busy(const struct mail *mail);
// Returns true if the posted message is not sealed yet, so that no relay has it.
bool mail_is_posting(const struct mail *mail);
// Returns the time until which the relay keeps the posted message, or 0 if it has stored none.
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
// Returns true if a text for this person is queued, and the next visit will not expire it.
bool mail_has_unexpired_queued(
	struct mail_state *state, const struct mail_person *to, uint32_t now);
// Reports and wipes the expired messages, as a visit does. Call it if no relay has answered.
void mail_expire(struct mail *mail, struct mail_state *state, uint32_t now);

// Sets the signed account record that letters carry. Borrows `record`. Messages also carry the
// `extra` bytes that follow the record, if they fit.
void mail_set_record(struct mail *mail, const uint8_t *record, size_t size, size_t extra);
// Lets hidden messages carry the account record of mail_set_record, too.
void mail_show_record(struct mail *mail);
// Copies the account's current and former keys, because contacts and names may use former keys.
void mail_set_keyring(struct mail *mail, const struct keyring *ring);
// Makes MAIL_OWN visits first check the user's other devices, and write the result to *survey.
// Borrows the survey, which the caller has zeroed.
void mail_survey_devices(struct mail *mail, struct mail_survey *survey);
// Makes all visits leave our letters and files at the relay. peeks: they only pass letters
// about rooms to the callback `news`.
void mail_skip_fetching(struct mail *mail, bool peeks);
// Schedules each unconfirmed message from the time `since` on to be sent again in a new letter.
void mail_repeat_since(struct mail_state *state, uint32_t since);
// Stops resending the messages in the outbox. Each message expires unless its receipt arrives.
void mail_abandon_all(struct mail_state *state);
// Puts account news for this person into the outbox. Returns false if out of memory.
bool mail_add_news(struct mail_state *state, const struct mail_person *to,
	const struct letter_content *content);
// Stores the device list from a person's account record. Returns false if out of memory.
bool mail_note_devices(struct mail_state *state, const struct mail_person *card,
	const struct device_list *devices);
// Doubles the retry delay, up to a day, of a move announcement that has not reached this person's
// relay.
void mail_postpone_news(struct mail_state *state, const struct mail_person *to, uint32_t now);

// Returns true if this person's relay is to be visited: for a queued text, a letter without an
// answer, a receipt, or a message that may have to be sent again.
bool mail_needs_visit(struct mail_state *state, const struct mail_person *to, uint32_t now);
// Passes each identity key for which mail_needs_visit can be true, and some others. Keys may
// repeat.
void mail_each_pending(struct mail_state *state, uint32_t now,
	void (*each)(void *context, const uint8_t *identity), void *context);
