// SPDX-License-Identifier: BSD-3-Clause
// A dialog with a relay is a list of works. The first that has something to do makes the next
// request, and gets its answer.
#pragma once

#include "endpoint/mail/mail.h"

#include "endpoint/mail/bundle.h"
#include "endpoint/mail/chunks.h"
#include "lib/crypto/blake3.h"
#include "endpoint/mail/mail_credit.h"

enum {
	MAIL_ASK_FOR_CREDIT = 100, // a work's answer to mail.c: nothing can be done without
	MAIL_RESTART,              // a work's answer to mail.c: the first work has its turn again
	MAIL_BODY_MAX = SERVICES_CHUNK_MAX,
	MAIL_HASHED = 1 << 17, // bytes of a file that are read and hashed at a time
	MAIL_RECEIPTS = 128,   // in one letter of 4,032 bytes

	// The versions of prekeys have the term on top, so a displaced first device cannot outbid
	// them.
	MAIL_TERM_SHIFT = 20,

	MAIL_DAY = 86400,
	MAIL_MONTHS = 2, // that have prekeys
	MAIL_COPY_LIFE = 30 * MAIL_DAY,
	MAIL_KEY_GRACE = 31 * MAIL_DAY, // a secret outlives its published key by so much
	MAIL_KEY_LIFE = 60 * MAIL_DAY + MAIL_KEY_GRACE, // and is never older
	MAIL_PAUSE_MAX = 4 * MAIL_DAY,                  // between two checks of a contact's prekeys
};

// BLAKE3 of a file that grows, or that is read again from its beginning.
struct mail_hash {
	struct blake3 state;
	uint64_t done;
};

// The puzzle of the letter that is leaving.
struct mail_postage {
	uint8_t challenge[SERVICES_COOKIE_SIZE], solution[SERVICES_SOLUTION_SIZE];
	unsigned price; // 0: the relay has named none
	unsigned surcharge;
	unsigned bits; // that the solution has
};

// The pair queues of one epoch, while they are pulled.
struct mail_pairs {
	struct mail_pair {
		uint8_t identity[MAIL_KEY_SIZE];
		uint8_t device[MAIL_KEY_SIZE]; // zeros unless a further device sends hidden
		uint32_t number;
		uint8_t *key;  // of the two identities; zeros until its first use
		uint64_t rank; // orders the queues
		struct services_pulled_letter *held; // a copy of its oldest letter, or NULL
		uint64_t seen; // not stored: a letter that comes again is dropped as a repeat
	} * queues;            // NULL: none
	uint8_t (*keys)[MAIL_KEY_SIZE]; // one for each contact
	uint32_t epoch, count, done;
	uint32_t found; // queues with letters, which the probe has moved to the front
	bool is_probed; // only those are left
};

struct mail {
	struct mail_calls calls;
	uint8_t namespace_id[MAIL_KEY_SIZE], identity_seed[MAIL_KEY_SIZE];
	struct mail_person self;                        // with the key of this device's queue
	struct blinding_secret delivery, card_delivery; // the second only on a further device
	struct mail_person own_card;
	bool is_further;
	uint32_t term, devices_digest;
	struct device_list others; // that our bundle lists
	const uint8_t *record;
	uint16_t record_size, record_extra;
	struct keyring ring; // empty: the keys were never replaced
	struct memo *memo;   // NULL: none
	bool has_new_keys, skips_fetching, peeks, shows_record;
	struct mail_successor sender; // of the letter that is read

	// ---- of the dialog ----
	const struct mail_work *const *works, *current;
	bool aged; // mail_age has run
	bool is_at_former, is_at_own;
	uint8_t relay_key[MAIL_KEY_SIZE];
	uint8_t mailbox[MAIL_KEY_SIZE]; // stands for that key in the rows that each own card has
	struct endpoint_contact to;
	struct mail_person card;   // the same one
	struct mail_person person; // its device that is served now
	unsigned devices_served;
	bool knows_devices; // the card's bundle was read
	bool skips_device;  // `person` takes no letter now
	struct mail_credit credit;
	struct mail_wallet *wallet; // NULL: none
	uint8_t offers;
	uint32_t epoch_seconds, epochs;
	int64_t ahead;       // the relay's clock before ours
	uint32_t own_now;    // by our clock
	uint32_t relay_now;  // by the relay's clock; names epochs and months
	uint32_t now;        // ages keys and messages (mail_clock.c)
	unsigned unanswered; // 401 in a row
	enum mail_trouble trouble;
	enum mail_trouble late_trouble; // reported when all works are done
	uint32_t busy;
	unsigned hops;     // of mail_set_hops
	bool has_outdated; // for mail_take_outdated

	// ---- what is posted ----
	uint8_t kind; // 0: nothing, or it is sealed
	const char *text;
	char name[SERVICES_FILE_NAME_MAX + 1];
	uint8_t name_size; // with the media type
	uint64_t size;
	uint8_t file[MAIL_KEY_SIZE]; // as struct mail_upload has it
	uint8_t id[MAIL_ID_SIZE];    // of the message
	uint32_t page;               // its record is in no earlier page
	uint32_t posted;
	bool taking;                     // the last request was for the contact's keys
	bool takes_bundle;               // and left the one-time items alone, for a receipt
	struct bundle_month taken_month; // of those keys
	uint32_t used_item;              // the last one-time item that a letter was sealed with
	uint8_t leaving[MAIL_ID_SIZE];   // else the letter in it
	uint32_t leaving_epoch;          // of its address
	bool is_diverted;                // it goes to the pair queue
	bool is_surplus;                 // that queue is beyond our share of the recipient's pull
	uint8_t flooded[MAIL_KEY_SIZE];  // the device whose queue this dialog has found flooded
	uint32_t flooded_epoch;
	unsigned resends_left; // in this dialog
	struct mail_postage postage;

	struct name_job *name_job; // of mail_set_name_job

	// ---- prekeys ----
	bool asks_left;
	enum { TERM_OURS, TERM_CLAIMED, TERM_UNPROVEN } later_term; // in the relay's version
	unsigned stand_ins_left;                                    // months
	bool may_be_displaced; // the prekeys are silent, so the queue may be another device's
	bool checks_prekeys;   // this dialog has yet to ask whether the relay holds them
	uint32_t month;        // that the last request was about
	// Whether this further device is still listed: the first device's version tells of any
	// removal, and its bundle then tells whose it was.
	enum { LISTING_CHECKED, LISTING_ASK_VERSION, LISTING_ASK_BUNDLE } listing;

	struct mail_waking *waking; // NULL: the dialog leaves waking alone

	// ---- queues ----
	bool pulled, looks_back, has_waited;
	bool previews;                 // this pass only looks for updates, after a long absence
	uint32_t from, to_epoch, last; // the range that is asked for, and the last epoch
	uint32_t due;                  // the first epoch that no pull has read to its end
	uint32_t gap; // the first such epoch that this dialog has passed over; 0: none
	bool is_passed[SERVICES_PULL_COUNT]; // for each epoch of the range
	uint8_t asked[SERVICES_PULL_COUNT];  // for each queue of the request: its epoch less `from`
	uint16_t asked_count;
	const uint8_t *silent; // of the services_error, while a work hears of the refusal
	struct mail_pairs pairs;
	unsigned unreadable;
	uint8_t wait_s; // of mail_wait

	// ---- a file, up or down ----
	struct mail_hash hash;
	uint64_t progress;
	bool upload_begun; // by this struct, not by an earlier run
	bool chunk_announced;
	uint32_t chunk_stored, piece;
	bool open; // a file comes
	uint8_t open_id[MAIL_ID_SIZE];
	uint64_t have;
	bool deletes; // the open file's chunks
	uint32_t deleted;
	bool has_skipped;
	uint8_t skipped[MAIL_ID_SIZE]; // this file and those before it wait for the next dialog

	uint8_t *part; // CHUNK_PART or MAIL_HASHED bytes
	uint8_t *body; // MAIL_BODY_MAX
};

struct mail_work {
	// MAIL_NOTHING, MAIL_ASK, MAIL_AGAIN, MAIL_FAILED, MAIL_ASK_FOR_CREDIT, MAIL_RESTART.
	int (*next)(struct mail *m, struct mail_state *state, struct mail_request *request);
	// status is 0 or 200 to 299, or 404 or 409; for the download of a chunk also 416.
	void (*answer)(struct mail *m, struct mail_state *state, unsigned status,
		const uint8_t *body, size_t size, bool whole);
	// Runs after any other status. NULL: nothing to do.
	void (*refused)(struct mail *m, struct mail_state *state, unsigned status);
};
extern const struct mail_work mail_work_prekeys, mail_work_pull, mail_work_fetch, mail_work_upload,
	mail_work_letters;
extern const struct mail_work mail_work_wake, mail_work_readers, mail_work_devices,
	mail_work_roster, mail_work_remind, mail_work_stand_in;

int mail_fail(struct mail *m, enum mail_trouble trouble);
void mail_random(struct mail *m, void *out, size_t size);
// The request with the body that stands in m->body.
int mail_ask(struct mail_request *request, const char *method, const char *path, struct mail *m,
	size_t size);
uint32_t mail_epoch(const struct mail *m);
// Computes the address of a queue. Returns false if the delivery key is invalid.
bool mail_address_at(uint8_t out[static EPOCH_ADDRESS_SIZE], const uint8_t *namespace_id,
	const uint8_t *delivery, uint32_t epoch, struct memo *memo);
struct mail_person mail_person_of_sender(const struct letter_sender *sender);
// Returns the smallest size class of a letter that holds so many bytes, or else the largest.
uint8_t mail_size_for(size_t size);
bool mail_same_person(const struct mail_person *a, const struct mail_person *b);
// Goes on hashing up to `size`, by `read`. MAIL_NOTHING: it is done; MAIL_AGAIN; MAIL_FAILED: it
// cannot be read.
int mail_hash_up(struct mail *m, uint64_t size,
	bool (*read)(void *context, uint64_t offset, uint8_t *out, size_t size));
void mail_hash_begin(struct mail_hash *hash);

// ---- mail_note.c ----

// A note is a row of the table `seens` with a label in place of a relay's key. Setting one fails
// silently without memory.
bool mail_has_note(const struct mail_state *state, const uint8_t label[static MAIL_KEY_SIZE]);
void mail_set_note(
	struct mail_state *state, const uint8_t label[static MAIL_KEY_SIZE], bool is_set);

// ---- mail_clock.c ----

void mail_clock_set(struct mail *m, uint32_t own_now);
// Return the earlier and the later of our clock and the relay's.
uint32_t mail_clock_earlier(const struct mail *m);
uint32_t mail_clock_later(const struct mail *m);
// Returns true if `time` is more than `seconds` away, in the past or in the future.
bool mail_clock_beyond(const struct mail *m, uint32_t time, uint32_t seconds);
// Returns true if `time` has come, or is further ahead than any pause.
bool mail_is_due(uint32_t time, uint32_t now);
// Wipes keys, messages and records whose time is over.
void mail_age(struct mail *m, struct mail_state *state);

// ---- mail_take.c ----

struct mail_taken {
	uint32_t version;
	struct bundle bundle;
	bool has_item;
	struct bundle_item item;
};

// Makes the request for a person's prekeys. Returns a work's step.
int mail_ask_bundle(struct mail *m, const uint8_t *namespace_id, const struct mail_person *owner,
	struct mail_request *request);
// Opens the answer. Returns false if the prekeys are not the owner's.
[[nodiscard]] bool mail_open_bundle(const struct mail *m, const struct mail_person *owner,
	const uint8_t *body, size_t size, struct mail_taken *out);
// Opens the answer for m->person, refuses an outdated bundle, and notes its time and its devices.
enum mail_trouble mail_take_bundle(struct mail *m, struct mail_state *state, const uint8_t *body,
	size_t size, struct mail_taken *out);
// Returns the record of m->person at the dialog's relay, which may be new. NULL: no memory.
struct mail_writer *mail_ensure_writer(const struct mail *m, struct mail_state *state);

// ---- mail_prekeys.c ----

// Returns true if another device has become the first. We leave its prekeys and its queue alone.
bool mail_is_displaced(const struct mail *m, const struct mail_state *state);
// Writes the installation that our bundles name. Returns false if we have no bundle.
bool mail_installation(const struct mail_state *state, uint16_t *out);
// Makes new prekeys due. Their version tells each earlier backup that it has missed something.
void mail_prekeys_outdate_backups(const struct mail *m, struct mail_state *state);
// Makes the request of an upload, and adds the credit and the proof of this delivery key.
int mail_put_prekeys(struct mail *m, const struct blinding_secret *delivery, const uint8_t *key,
	struct services_prekeys body, struct mail_request *request);
// Asks for the version of this delivery key's prekeys of a month. That costs no credit and no item.
int mail_ask_left(struct mail *m, const struct blinding_secret *delivery, const uint8_t *key,
	uint32_t number, struct mail_request *request);

// ---- mail_reply.c ----

// What a letter is sealed with. It holds secrets.
struct mail_sealing {
	struct pqxdh_bundle keys;
	struct letter_ids ids;
	struct letter_sender sender;
	struct pqxdh_fresh fresh;
	uint8_t secret[MAIL_KEY_SIZE], note[REPLY_NOTE_MAX]; // of reply keys
};

// Makes the seed of all future reply keys, unless it exists. Call it before a bundle announces
// them, so that each backup with that bundle's secrets has the seed.
void mail_reply_begin(struct mail *m, struct mail_state *state);
// Prepares a letter to m->person. Wipes the secrets that this contact has used, adds a secret of
// its reply key to the last-resort key, and adds the note to the content.
void mail_reply_prepare(struct mail *m, struct mail_state *state, const struct bundle *bundle,
	struct letter_content *content, struct mail_sealing *sealing);
// Writes the one-time secret that a letter names. Returns false if it is gone.
bool mail_reply_find(const struct mail *m, const struct mail_state *state,
	const struct mail_person *from, const struct letter_ids *ids,
	uint8_t secret[static MAIL_KEY_SIZE]);
// Acts on the reply key and the note of a letter that was read.
void mail_reply_hear(struct mail *m, struct mail_state *state, const struct mail_person *from,
	const struct letter_ids *ids, const struct letter_content *content);
// Makes our next letter carry our reply key, if a letter for a reply key did not open.
void mail_reply_repeat(const struct mail *m, struct mail_state *state,
	const struct mail_person *from, const struct letter_ids *ids);
// Wipes used and expired keys, once a day.
void mail_reply_age(const struct mail *m, struct mail_state *state);

// ---- mail_letters.c ----

// Returns what a letter with this message holds. It borrows from `sent`.
struct letter_content mail_sent_content(const struct mail_sent *sent);
// Adds a letter for m->person to the outgoing ones, with our record and a note if they fit. item
// may be NULL. After a failure, fails the dialog and returns NULL.
struct mail_outgoing *mail_seal(struct mail *m, struct mail_state *state,
	struct letter_content content, const struct bundle *bundle, const struct bundle_item *item);

// ---- mail_revoke.c ----

// The secrets of a revocation's prekeys. They are zeros, and so are their ids.
extern const struct mail_secret mail_revocation_secret;
// Seals revocations if m->person has yet to hear of our new keys. Call it if that person has no
// prekeys of its own.
void mail_revoke(struct mail *m, struct mail_state *state);

// ---- mail_upload.c ----

// Returns the upload of the posted file to the dialog's person and relay, or NULL.
struct mail_upload *mail_find_upload(const struct mail *m, const struct mail_state *state);

// ---- mail_updates.c ----

// Adds our record to a letter if it fits, and if the bundle's owner can and may read it.
void mail_attach_record(const struct mail *m, struct letter_content *content);
// Returns the oldest update of kind 'k' for m->person that has had no letter, even if it is not
// due.
struct mail_sent *mail_update_find_unsent(
	const struct mail *m, struct mail_state *state, struct mail_walk *walk);
// Returns true for an unconfirmed LETTER_QUERY. The receipt of any one device answers it.
bool mail_update_is_query(const struct mail_sent *sent);
// Returns true for an update that has been unconfirmed for half a year. It lapses once a month.
bool mail_update_is_old(const struct mail_sent *sent);
// Returns true for an old update to a contact. It gets one attempt before it lapses, so a contact
// who never returns costs one dialog a month.
bool mail_update_is_tried_once(const struct mail_sent *sent);

// ---- mail_lapse.c ----

// Returns true for a lasting update without a receipt. Such a row stays open beyond its expiry.
bool mail_lapse_awaits(const struct mail_sent *sent);
// Returns when a message's copy is wiped. A lasting update lapses then, before its letter expires.
uint64_t mail_lapse_time(const struct mail_sent *sent);
// Makes an update about a new card lapse sooner if the dialog's relay keeps letters for less than
// 30 days.
void mail_lapse_limit(const struct mail *m, struct mail_sent *sent);
// Notes in the state that the outbox has a lapsed update.
void mail_lapse_note(struct mail_state *state);

// ---- mail_follow.c ----

// Moves all that waits for a contact's former keys to its card, once.
void mail_follow(const struct mail *m, struct mail_state *state, struct mail_successor *s);
// Chooses the keys that a letter shows, and returns the identity's seed.
const uint8_t *mail_choose_sender(
	const struct mail *m, const struct letter_content *content, struct letter_sender *out);

// ---- mail_postage.c ----

// Adds the postage that the relay has asked for. Returns false while the puzzle is not solved.
bool mail_postage_attach(struct mail *m, struct services_letter *letter);
// Decides whether we pay this price for the letter that the relay has just refused.
enum mail_trouble mail_postage_accept(struct mail *m, struct mail_state *state, unsigned price);
// Counts the letter that the relay has just stored, if it had postage.
void mail_postage_spent(struct mail *m, struct mail_state *state);
// Forgets the paid letters for a person who has fetched letters.
void mail_postage_renew(struct mail_state *state, const struct mail_person *to);

// ---- mail_pairs.c ----

// Derives the secret that replaces the namespace for a pair queue. The caller wipes it.
void mail_pair_namespace(
	const struct mail *m, const struct mail_pair *pair, uint8_t out[static MAIL_KEY_SIZE]);
// Chooses a message's pair queue, and derives its secret. Each hidden message gets a queue of its
// own, because the relay could link two in one. Sets m->is_surplus.
void mail_pair_claim(struct mail *m, struct mail_state *state, const struct mail_sent *sent,
	uint8_t out[static MAIL_KEY_SIZE]);
// Fills m->pairs if so large a backlog is a flood. Returns 0, -ENOENT if there is nothing to pull,
// -EIO if the contacts cannot be read, or -ENOMEM.
int mail_pairs_begin(struct mail *m, struct mail_state *state, uint32_t epoch, uint64_t backlog);
// Returns how many queues the next request names, from `done` on.
uint16_t mail_pairs_batch(const struct mail_pairs *pairs);
// Takes the sorted answer for a batch. A first pass finds the queues with letters, and a second
// empties them. Returns true when all are empty.
bool mail_pairs_take(
	struct mail *m, struct mail_state *state, const struct services_pulled *pulled);
void mail_pairs_end(struct mail *m);

// ---- mail_remind.c ----

// Plans reminders for the message whose letter the relay has just stored.
void mail_remind_plan(const struct mail *m, struct mail_state *state, const struct mail_sent *sent);
void mail_remind_cancel(struct mail_state *state, const struct mail_sent *sent);
bool mail_remind_is_due(const struct mail_state *state, const struct mail_person *to, uint32_t now);

// ---- mail_devices.c ----

// Returns true while the dialog serves a further device of the contact.
bool mail_is_at_device(const struct mail *m);
// Returns the card that lists this device, or NULL.
const struct mail_person *mail_card_of(
	const struct mail_state *state, const struct mail_person *device);
// Notes the devices in a card's bundle. taken NULL: the list stays. Fails the dialog without
// memory.
struct mail_roster *mail_note_roster(struct mail *m, struct mail_state *state,
	const struct mail_person *card, const struct mail_taken *taken);
// Adds a due copy of a message for each further device, once. It may move state->sents.
void mail_fan_out(struct mail_state *state, const struct mail_sent *sent);
// Derives a further device's reader seed from that of the first device.
void mail_reader_seed(
	const uint8_t *seed, const uint8_t *device, uint8_t out[static MAIL_KEY_SIZE]);

// ---- mail_pull.c ----

// Makes the next pull read all queues of this relay from their beginning.
void mail_pull_reset(struct mail *m, struct mail_state *state);
// Notes where the first pull begins, because a sender publishes prekeys long before it fetches.
// had_prekeys: an earlier release has published some, at an unknown time.
void mail_pull_ensure_start(struct mail *m, struct mail_state *state, bool had_prekeys);

// ---- mail_open.c ----

// Opens a letter and acts on it. Returns false if it has to come again.
[[nodiscard]] bool mail_open_letter(
	struct mail *m, struct mail_state *state, const struct services_pulled_letter *letter);
// Passes a letter about a room to the callback `update`, and changes no state. In a preview, passes
// missed updates instead.
void mail_peek_letter(struct mail *m, const struct mail_state *state,
	const struct services_pulled_letter *letter);
// Returns true if a letter begins a thread, and so opens without any earlier letter. If we may
// be displaced, it must also be for one of our prekeys.
bool mail_letter_is_first(const struct mail *m, const struct mail_state *state,
	const struct services_pulled_letter *letter);
const struct mail_secret *mail_find_secret(
	const struct mail_state *state, enum mail_secret_kind kind, uint32_t id);
// Returns the secret of the one-time item or last-resort key that a letter has used, or NULL.
const struct mail_secret *mail_find_kem(
	const struct mail_state *state, const struct letter_ids *ids);

// ---- mail_accept.c ----

// Acts on the content of a letter. Returns false if the letter has to come again.
bool mail_accept(struct mail *m, struct mail_state *state, const struct mail_person *from,
	const uint8_t *letter_id, const struct letter_content *content);
// Notes that the application has taken a message, and owes its receipt.
void mail_acknowledge(struct mail *m, struct mail_state *state, const struct mail_person *from,
	const uint8_t *id);
// Owes a request to send a letter again.
void mail_ask_again(struct mail *m, struct mail_state *state, const struct mail_person *from,
	const uint8_t *letter_id);
// Looks only at the given rows, not at the archive. Returns NULL if the id is not there.
struct mail_read *mail_find_read(const struct mail_state *state, const uint8_t *id);
// Adds or renews an id. A full table loses the id that expires first. Returns false without memory.
bool mail_put_read(struct mail_state *state, const uint8_t *id, uint32_t until);
bool mail_was_read(const struct mail_state *state, const uint8_t *id);
void mail_remember_letter(const struct mail *m, struct mail_state *state, const uint8_t *id);
bool mail_is_contact(const struct mail *m, const struct mail_person *person);

// ---- mail_cursors.c ----

// Returns NULL if no page has a message for this person.
struct mail_cursor *mail_cursors_find(const struct mail_state *state, const struct mail_person *to);
// Takes over what an archived cursor knows of the pages before this one's first.
void mail_cursor_extend(struct mail_cursor *cursor, const struct mail_cursor *older);
// Sorts the cursors, and joins those of one person.
void mail_cursors_sort(struct mail_state *state);
// Notes the messages of a page. mail_cursors_sort has to follow. Returns false without memory.
bool mail_cursors_add_page(
	struct mail_state *state, const struct mail_state *page, uint32_t number);
// Returns the person's oldest message that the search is for, or NULL. `walk` goes on behind it.
struct mail_sent *mail_cursors_seek(struct mail_state *state, const struct mail_person *to,
	enum mail_search search, uint32_t now, struct mail_walk *walk);
// Returns the next such message of the walk, or NULL.
struct mail_sent *mail_cursors_next(struct mail_state *state, const struct mail_person *to,
	enum mail_search search, uint32_t now, struct mail_walk *walk);

// ---- mail_outbox.c: a returned message is valid until the next search ----

// Returns the record of the posted message, or NULL. Of earlier posts it finds only the newest.
struct mail_sent *mail_outbox_posted(struct mail *m, struct mail_state *state);
// Returns the message whose newest letter this is, or NULL.
struct mail_sent *mail_outbox_of(struct mail_state *state, const struct mail_outgoing *letter);
// Gives a message its outcome. No letter with it leaves afterwards.
void mail_outbox_settle(
	struct mail_state *state, struct mail_sent *sent, enum mail_sent_state outcome);
// Records the posted message. Returns NULL without memory.
struct mail_sent *mail_outbox_add(
	struct mail *m, struct mail_state *state, const struct letter_content *content);
// Records that the relay has stored a letter.
void mail_outbox_stored(
	const struct mail *m, struct mail_state *state, const struct mail_outgoing *letter);
// Returns a message for which the prekeys of the dialog's contact are needed now, or NULL.
struct mail_sent *mail_outbox_due(
	const struct mail *m, struct mail_state *state, struct mail_walk *walk);
// Decides from the contact's bundle which messages are sent again, and postpones the others.
void mail_outbox_review(
	const struct mail *m, struct mail_state *state, const struct bundle *bundle);
// Postpones all that is due for the dialog's contact, who has no prekeys here. Returns false if a
// new receipt stays due for the next round: a new sender leaves its prekeys after its first letter.
bool mail_outbox_postpone(const struct mail *m, struct mail_state *state);
// Makes the messages due that lie at the dialog's relay, which has lost its store.
void mail_outbox_store_lost(const struct mail *m, struct mail_state *state);
// Acts on receipts, or on requests to send again.
void mail_outbox_hear(const struct mail *m, struct mail_state *state,
	const struct mail_person *from, const struct letter_content *content);
// Expires the messages of `part`, which is the state or one of its pages.
void mail_outbox_expire(const struct mail *m, struct mail_state *state, struct mail_state *part);
// Does what mail_needs_dialog does, for one device.
bool mail_outbox_waits(struct mail_state *state, const struct mail_person *to, uint32_t now);
// Returns the place of a sealed letter, or outgoing_count.
uint32_t mail_find_outgoing(const struct mail_state *state, const uint8_t *letter_id);
