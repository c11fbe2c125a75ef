// SPDX-License-Identifier: BSD-3-Clause
// The Blindrelay client: identity, contacts, text messages, files and calls. endpoint_client(3) is
// the manual, and lists the settings and the fields of each event.
//
// Sending, listening, fetching and calling are operations. Each has an id, runs beside the others
// while the loop turns, and ends with BR_DONE. A pointer for an id may be NULL.
//
// One thread at a time uses a client. Different clients may run on different threads at once. A
// callback may call each function except br_process, br_wait and br_close. The client copies its
// arguments. It catches no signal and prints nothing.
#pragma once

#include "endpoint/storage.h"

#include <stdbool.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

struct br;
struct br_event;
struct uv_loop_s;

typedef uint64_t br_id; // of an operation, an offer or a call; never 0

// The result of functions that return int, and of operations. br_reason tells the cause.
enum br_result {
	BR_OK,
	BR_ERROR,       // either end cannot read or write
	BR_INVALID,     // a wrong argument or setting
	BR_UNREACHABLE, // the relay does not answer, or refuses
	BR_PEER,        // the contact is absent, declines, or has another identity
	BR_STOPPED,     // by br_end or br_close, before its work was done
	BR_RUNNING,     // br_wait's time is over, and the operation goes on
};

// ---- events ----

// A later library may add types. Ignore those that you do not know.
enum br_event_type {
	BR_NOTICE = 1,       // the user should read its description
	BR_IDENTITY_CHANGED, // a message or call was refused, because the contact has another key
	BR_DONE,             // the last event of an operation
	BR_ITEM,             // of br_contacts, br_names, br_outbox and br_rooms
	BR_REGISTERED,       // the client is reachable at a relay
	BR_TEXT,
	BR_FILE,  // a complete file is in the folder
	BR_OFFER, // waits for br_accept or br_end
	BR_OFFER_GONE,
	BR_RECEIPT,  // a stored message has been received, or has expired
	BR_INCOMING, // a call waits for br_accept or br_end
	BR_ANSWERED,
	BR_CALL, // other news of a call
	BR_HUNG_UP,
	BR_PROGRESS, // of a file that is sent, or of br_fetch
	// Each sent message has exactly one of these outcomes.
	BR_DELIVERED, // the contact has it
	BR_STORED,    // the contact's relay keeps it
	BR_SENT,      // by address, without a confirmation
	BR_FAILED,
	BR_QUEUED, // the outbox keeps it until a relay answers
	// The rest are no outcomes.
	BR_BYTES,
	BR_CARD,       // of a sender who is no contact
	BR_NAME,       // a name was found, claimed, offered, released or lost
	BR_WAKING,     // the state of waking at one relay, or the key of br_wake_key
	BR_DEVICE,     // of br_devices
	BR_LAN,        // a listener has or lacks a local network, or br_lan has found a contact
	BR_ROOM,       // we have a seat in a room, or have lost it; also the status
	BR_MEMBER,     // news of another member; br_accept lets it in, and br_end removes it
	BR_INBOX,      // a message waits in the inbox
	BR_FILE_OFFER, // a file waits at the relay for br_fetch or br_discard
	BR_PART,       // the next bytes of a streamed file
	BR_ONLINE,     // the user's relays have come or gone, while br_receive runs
	BR_DEQUEUED,   // a relay has stored a message that waited in the outbox
};

// Takes an event, which is valid until the callback returns. Returns true, unless it cannot take a
// BR_TEXT, BR_BYTES or BR_CARD: then the sender gets no receipt.
typedef bool br_event_fn(void *context, const struct br_event *event);

enum br_event_type br_event_type(const struct br_event *event);
br_id br_event_id(const struct br_event *event);
// Returns a field that is a string, else NULL. The field "description" is an English sentence for
// the user, or "".
const char *br_event_text(const struct br_event *event, const char *field);
// Returns the content of BR_TEXT, BR_BYTES or BR_PART, else NULL. The field "bytes" is its size.
const void *br_event_data(const struct br_event *event);
// Returns a field that is an integer, 1 for true, else 0.
int64_t br_event_number(const struct br_event *event, const char *field);
// Returns the fields as a JSON object, which the caller frees. NULL: no memory.
char *br_event_json(const struct br_event *event);

// ---- the client ----

// Opens a client, and sends nothing yet. identity: the path of the identity file, which is made at
// first use; NULL: relaycall's default. event may be NULL. *out is NULL after a failure.
int br_open(struct br **out, const char *identity, br_event_fn *event, void *context);
// Opens a client that keeps its records in this storage, not in files. The storage's context must
// stay valid until br_close has returned.
int br_open_storage(
	struct br **out, const struct br_storage *storage, br_event_fn *event, void *context);
// Lets a client from br_open_storage cache records. `changed` gets the storage's context. It
// returns false only if the record is unchanged since this client's last call with that name.
void br_watch_storage(struct br *br, bool (*changed)(void *context, const char *name));
// Ends all operations, waits up to four seconds for the relays, and frees the client. Accepts NULL.
// Unsent messages with BR_QUEUE go into the outbox.
// After a covered call, it first waits up to 20 s for the cover traffic to end.
void br_close(struct br *br);
// Changes a setting for the operations that begin from now on. value NULL: the default.
int br_set(struct br *br, const char *key, const char *value);

// ---- reasons ----

// A reason code is a word for one cause, such as "MAILBOX_FULL". Notices and failures have it in
// the field "reason". Codes stay, and a later library may add some. Sentences may change.

// Returns the sentence of the last failure. br may be NULL, after br_open has failed.
const char *br_error(const struct br *br);
// Returns the reason code of the last failure, as a static string.
const char *br_reason(const struct br *br);
// Calls `each` with a BR_ITEM for each reason code, until it returns false.
int br_reasons(struct br *br, br_event_fn *each, void *context);
// Replaces the sentence of a reason code, to give the application's own advice or a translation.
// It may name the code's fields in braces. sentence NULL: the library's.
int br_reword(struct br *br, const char *reason, const char *sentence);

// ---- identity and contacts ----

// Stores the user's first (0) or second (1) relay. addresses: up to four HOST[:PORT] with spaces
// between; NULL removes the second relay. key: base64; NULL keeps the key of the same relay, and
// "none" forgets it.
int br_relay(struct br *br, unsigned number, const char *addresses, const char *key);
// Begins to measure the round trip to the user's relays. With only one relay, also measures the
// relays that it lists. Stores the nearest as the first relay, and the former first as the second.
int br_relay_nearest(struct br *br, br_id *id);
// Returns the user's card, valid until the next br_card. NULL: see br_error.
const char *br_card(struct br *br);
// Calls `each` with one BR_ITEM for the stored identity, also if it has no relay yet.
int br_identity(struct br *br, br_event_fn *each, void *context);
// Stores a contact. Repeating the call with the same name and card succeeds.
int br_contact_add(struct br *br, const char *name, const char *card);
// Changes a contact. action: "accept" with a new card; else card is NULL, and action is "remove",
// "block", "unblock", "hide", "unhide", "cover", "uncover", or a privacy setting: "direct", "relay"
// or "hidden".
int br_contact_change(struct br *br, const char *name, const char *action, const char *card);
// Calls `each` with a BR_ITEM for each contact, until it returns false.
int br_contacts(struct br *br, br_event_fn *each, void *context);
// Calls `each` with a BR_ITEM for the contact with this name. BR_INVALID: no such contact.
int br_contact(struct br *br, const char *name, br_event_fn *each, void *context);
// Calls `each` with a BR_ITEM for each blocked key, until it returns false.
int br_blocks(struct br *br, br_event_fn *each, void *context);
// Calls `each` with one item, whose field "export" is an encrypted copy of the account as text. The
// first export, and any with new_code, also has a "recovery_code". The device forgets that code
// once `each` has returned true.
int br_export(struct br *br, bool new_code, br_event_fn *each, void *context);
// Restores an export. Call it first, because the storage must have no identity.
int br_import(struct br *br, const char *exported, const char *recovery_code);
// Stops fetching letters at the relays that the user has left.
int br_forget_relays(struct br *br);

// ---- names ----

// Begins to "claim", "give", "release" or "find" a name: "@alice" at the user's first relay, or
// "@alice@HOST[:PORT][#KEY]". to: the contact or card for "give", else NULL. A found name becomes a
// contact. Fetching letters renews the user's names.
int br_name(struct br *br, const char *action, const char *name, const char *to, br_id *id);
// Calls `each` with a BR_ITEM for each of the user's names, until it returns false.
int br_names(struct br *br, br_event_fn *each, void *context);

// ---- devices ----

// Begins an action on the devices of the user's identity, which emits BR_DEVICE:
//     "list"    argument NULL
//     "join"    the user's card, on a device without an identity; emits a code, and waits for "add"
//     "add"     that code, on the first device; sends the identity and the contacts
//     "remove"  a device's id, on the first device; or "first", whose place this device then takes
//     "recover" the recovery code; removes all other devices, and outranks them
// A removal replaces the keys, and so the card.
int br_devices(struct br *br, const char *action, const char *argument, br_id *id);

// ---- messages ----

enum {
	BR_NOW = 1,        // only to a contact who listens
	BR_LATER = 2,      // only as a letter
	BR_BY_ADDRESS = 4, // as one datagram
	BR_HIDDEN = 8,     // through several relays; also for br_call
	BR_COVER = 16, // hidden; a call with cover traffic between calls, a text only under cover
	BR_QUEUE = 32, // br_send_text: into the outbox if no relay takes it now
};

// Begins to send. to: a contact's name, a card, or an @name. text: up to 65,536 bytes.
int br_send_text(struct br *br, const char *to, const char *text, unsigned flags, br_id *id);
// Begins to send up to 14,580 bytes as a letter.
int br_send_bytes(struct br *br, const char *to, const void *data, size_t size, br_id *id);
// Works as br_send_bytes, but keeps the message in the outbox if no relay takes it now (BR_QUEUE).
int br_queue_bytes(struct br *br, const char *to, const void *data, size_t size, br_id *id);
// Begins to send the user's card as a letter, so that the recipient can answer.
int br_send_card(struct br *br, const char *to, br_id *id);
// Begins to send a file. Blocks while it copies a folder, a pipe or "-" (standard input).
int br_send_file(struct br *br, const char *to, const char *path, unsigned flags, br_id *id);
// Calls `each` with a BR_ITEM for each message that was sent as a letter, until it returns false.
int br_outbox(struct br *br, br_event_fn *each, void *context);
// Receives text messages, files and letters until br_end.
int br_listen(struct br *br, br_id *id);
// Fetches letters once, and sends the receipts and letters that are due.
int br_sync(struct br *br, br_id *id);
// Fetches letters until br_end. It needs only HTTPS, and takes no live messages.
// br_accept with its id makes it try the relay at once.
int br_receive(struct br *br, br_id *id);
// Calls `each` with the oldest message or receipt that the setting "inbox" has stored, if there is
// one. It stays in the storage until br_inbox_done.
int br_inbox(struct br *br, br_event_fn *each, void *context);
// Removes the oldest message from the inbox, if its field "number" has this value.
int br_inbox_done(struct br *br, int64_t number);

// ---- files that wait at the relay ----

enum { BR_STREAM = 64 };

// Calls `each` with a BR_ITEM for each waiting file, until it returns false.
int br_files(struct br *br, br_event_fn *each, void *context);
// Begins to fetch a file into the folder of the setting "dir". file: its field "id". With the flag
// BR_STREAM, emits BR_PART instead, waits for br_accept after each BR_PROGRESS but the last, and
// leaves the file at the relay. Only the result BR_OK proves that the parts are the whole file.
int br_fetch(struct br *br, const char *file, unsigned flags, br_id *id);
// Begins to discard a file that waits at the relay. Needs no network: the next fetch of letters
// deletes the file at the relay, and sends the receipt.
int br_discard(struct br *br, const char *file, br_id *id);

// ---- waking ----

// Emits BR_WAKING with the public VAPID key, which a Web Push subscription has to be made with.
int br_wake_key(struct br *br, br_id *id);
// Gives the user's relays a push subscription in JSON, or removes it if that is NULL. Each relay
// sends a test push. Each fetch renews the subscription for 30 days.
int br_wake(struct br *br, const char *subscription, br_id *id);
// Takes the payload of any push, and does what br_sync does. A test push confirms the subscription.
int br_woken(struct br *br, const char *payload, br_id *id);

// ---- the LAN ----

// Turns the LAN "on" or "off" for this identity at once, or begins to "find" the contacts that
// listen on it. While it is on, calls and messages between contacts on one network need no relay.
// "lend" lets such contacts reach the user's relays through this device, until br_end. "borrow"
// makes later operations go that way, until br_end.
int br_lan(struct br *br, const char *action, br_id *id);

// ---- calls ----

enum { BR_FRAME_SAMPLES = 960 }; // 20 ms, mono, 48 kHz

// The sound of calls. Each callback may be NULL. BR_HUNG_UP ends their use for a call.
struct br_sound {
	void *context;
	// Prepares for a call that is about to be made or answered. Returns false to give it up.
	bool (*open)(void *context, br_id call);
	// Fills a frame, which begins as silence. Until the call has a path, `sent` is false and
	// the frame is discarded. Returns false to hang up half a second later.
	bool (*capture)(void *context, br_id call, int16_t *frame, bool sent);
	void (*play)(void *context, br_id call, const int16_t *frame);
};

// Calls a contact, a card or an @name. sound NULL: silence.
int br_call(struct br *br, const char *to, const struct br_sound *sound, unsigned flags, br_id *id);
// Receives calls, one at a time, until br_end. Fetches letters, too, if no br_listen runs.
int br_listen_calls(struct br *br, const struct br_sound *sound, br_id *id);

// Accepts an offer or a call, at the loop's next turn. An id that has gone is ignored.
int br_accept(struct br *br, br_id id);
// Declines an offer, hangs up a call, or ends an operation, at the loop's next turn. Ignores an id
// that no longer exists.
int br_end(struct br *br, br_id id);

// ---- rooms ----

// Begins to create a room at the nearer of the user's relays. Replaces a room of that name that the
// user owns.
int br_room_new(struct br *br, const char *name, br_id *id);
// Changes the stored rooms. action: "add" with a room's card, or "remove" with NULL. A new card
// replaces a room of the same name and owner. The owner's actions "admit", "exclude" and "invite"
// take a person in place of the card: see endpoint_client(3).
int br_room_change(struct br *br, const char *name, const char *action, const char *card);
// Begins to send the user's decisions to absent members, as the next fetch of letters would.
int br_room_announce(struct br *br, br_id *id);
// Calls `each` with a BR_ITEM for each stored room, until it returns false.
int br_rooms(struct br *br, br_event_fn *each, void *context);
// Talks in a room until br_end. room: a name or a card. flags: BR_HIDDEN or 0. BR_DONE ends the use
// of the sound.
int br_room_join(
	struct br *br, const char *room, const struct br_sound *sound, unsigned flags, br_id *id);
// Mutes or unmutes the user in a room, and tells its members. id: of br_room_join. To join muted,
// call it before the loop's next turn.
int br_room_mute(struct br *br, br_id id, bool muted);

// ---- the loop ----

// Turns the loop until an operation has ended, and returns its result. id 0: until all have ended,
// with BR_OK. timeout_ms below 0: no limit.
int br_wait(struct br *br, br_id id, int timeout_ms);
// Returns a descriptor for another event loop. It is readable when br_process has work.
int br_fd(const struct br *br);
// Runs pending work without blocking. Returns the ms until the next call is due, or -1 for no
// limit. Call it before each wait for br_fd.
int br_process(struct br *br);
// Returns the client's libuv loop. Close your own handles on it before br_close.
struct uv_loop_s *br_loop(struct br *br);

#ifdef __cplusplus
}
#endif
