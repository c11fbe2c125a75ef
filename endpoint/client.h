// SPDX-License-Identifier: BSD-3-Clause
// The Blindrelay client: identity, contacts, text messages, files and calls. endpoint_client(3) is
// the manual, and lists the settings and the fields of each event.
//
//     card            one line of text with a user's public keys and relays
//     @name           a public user name that is registered at a relay, such as @alice
//     letter          an encrypted message that a relay stores until the recipient fetches it
//     outbox          the client's list of outgoing letters, including those not yet sent
//     receipt         the recipient's confirmation of a message
//     room            a group call
//     cover traffic   dummy traffic that hides when the user communicates
//
// Sending, listening, fetching and calling are operations. Each operation has an id, runs
// concurrently with the others in the client's event loop, and ends with the event BR_DONE. A
// parameter `br_id *id` may be NULL.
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

// Identifies an operation, a call, or an offer (such as an incoming file that waits to be
// accepted). It is never 0.
typedef uint64_t br_id;

// The result of functions that return int, and of operations. br_reason tells the cause.
enum br_result {
	BR_OK,
	BR_ERROR,       // any other failure, such as an I/O error at either end, or lack of memory
	BR_INVALID,     // a wrong argument or setting
	BR_UNREACHABLE, // the relay does not answer, or refuses
	BR_PEER,        // the contact is offline, declines, or shows an unexpected key
	BR_STOPPED,     // br_end or br_close has stopped the operation before it was done
	BR_RUNNING,     // br_wait has timed out, and the operation continues
};

// ---- events ----

// A later library may add types. Ignore those that you do not know.
enum br_event_type {
	BR_NOTICE = 1, // a warning or hint; show its field "description" to the user
	// The client has refused a contact's message or call, because the sender's identity key
	// differs from the stored one.
	BR_IDENTITY_CHANGED,
	BR_DONE,       // the last event of an operation
	BR_ITEM,       // one entry of a list, as from br_contacts, br_names, br_outbox or br_rooms
	BR_REGISTERED, // the client is reachable at a relay
	BR_TEXT,
	BR_FILE,  // a received file is complete in the download folder
	BR_OFFER, // an offer, such as a file, waits for br_accept or br_end
	BR_OFFER_GONE,
	BR_RECEIPT,  // our offline message has reached its recipient, or has expired
	BR_INCOMING, // a call waits for br_accept or br_end
	BR_ANSWERED,
	// Reports a call's progress, except for answering and hanging up. The field "event" is, for
	// example, "ringing" or "busy".
	BR_CALL,
	BR_HUNG_UP,
	BR_PROGRESS, // progress of a file that is being sent, or that br_fetch downloads
	// Each sent message gets exactly one of the five events from BR_DELIVERED to BR_QUEUED.
	BR_DELIVERED, // the contact has received the message
	BR_STORED,    // the contact's relay has stored the message
	BR_SENT,      // the message was sent as one datagram, and is not confirmed
	BR_FAILED,
	BR_QUEUED, // the outbox keeps the message until a relay answers
	BR_BYTES,  // a binary message has arrived; br_event_data returns its content
	BR_CARD,   // a sender who is not a contact has sent its card
	BR_NAME,   // a public @name was found, claimed, offered, released or lost
	// Reports on Web Push notifications. The event carries either the state of the user's
	// subscription at one relay (see br_wake), or the VAPID key (see br_wake_key).
	BR_WAKING,
	// A result of br_devices: one of the user's devices was listed or changed. On a new device,
	// the event can also carry the code that the user must enter to add that device.
	BR_DEVICE,
	// Reports whether this client is reachable on a local network, or that br_lan has found a
	// contact there.
	BR_LAN,
	// Reports on the user's connection to a room. The field "event" is "entered",
	// "interrupted", or "status" for a periodic report.
	BR_ROOM,
	// Another member of a room asks to enter, has joined, has left, or the like. br_event_id
	// returns the member's id. Pass it to br_accept to admit the member, or to br_end to remove
	// the member.
	BR_MEMBER,
	BR_INBOX,      // the client has stored an incoming message; read it with br_inbox
	BR_FILE_OFFER, // a file waits at the relay for br_fetch or br_discard
	BR_PART,       // the next bytes of a file that br_fetch downloads with BR_STREAM
	BR_ONLINE,     // the user's relays became reachable or unreachable during br_receive
	BR_DEQUEUED,   // a relay has stored a message that waited in the outbox
};

// The application's event callback. The event is valid until the callback returns. Return true
// normally. Return false if the application cannot accept a BR_TEXT, BR_BYTES or BR_CARD; the
// sender then gets no receipt.
typedef bool br_event_fn(void *context, const struct br_event *event);

enum br_event_type br_event_type(const struct br_event *event);
br_id br_event_id(const struct br_event *event);
// Returns the value of an event's string field, or NULL if the event has no such string field. The
// field "description" is an English sentence for the user, or "".
const char *br_event_text(const struct br_event *event, const char *field);
// Returns the content of BR_TEXT, BR_BYTES or BR_PART, else NULL. The field "bytes" is its size.
const void *br_event_data(const struct br_event *event);
// Returns the value of an event's integer field. A boolean field gives 1 or 0. A missing field, or
// a field of another type, gives 0.
int64_t br_event_number(const struct br_event *event, const char *field);
// Returns all fields of an event as the text of a JSON object, which the caller frees. Returns NULL
// if out of memory.
char *br_event_json(const struct br_event *event);

// ---- the client ----

// Opens a client, and sends nothing yet. `identity` is the path of the identity file, which is
// created at first use. If it is NULL, the path is blindrelay/identity in $XDG_CONFIG_HOME or
// ~/.config. `event` may be NULL. *out is NULL after a failure.
int br_open(struct br **out, const char *identity, br_event_fn *event, void *context);
// Opens a client that keeps its data, such as keys and contacts, in `storage` instead of files. The
// storage's context must stay valid until br_close has returned.
int br_open_storage(
	struct br **out, const struct br_storage *storage, br_event_fn *event, void *context);
// Lets a client from br_open_storage cache the records (named byte strings) that it reads from its
// storage. Before the client uses a cached record, it calls `changed` with the storage's context
// and the record's name. The callback must return true if the record may have changed since this
// client last asked about that name.
void br_watch_storage(struct br *br, bool (*changed)(void *context, const char *name));
// Ends all operations and frees the client. Accepts NULL. Blocks for up to 4 s while the last
// requests to relays finish. After a call with cover traffic, it first waits up to 20 s for that
// traffic to end. Unsent messages with the flag BR_QUEUE are saved in the outbox.
void br_close(struct br *br);
// Changes a setting for the operations that begin from now on. If value is NULL, restores the
// default.
int br_set(struct br *br, const char *key, const char *value);

// ---- reasons ----

// A reason code is a word for one cause, such as "MAILBOX_FULL". Notices and failures have it in
// the field "reason". Existing codes never change, but a later library may add codes. The sentence
// that explains a code may change.

// Returns an English sentence that explains the last failure. br may be NULL, after br_open has
// failed.
const char *br_error(const struct br *br);
// Returns a code for the cause of the last failure, such as "MAILBOX_FULL". The string is static.
const char *br_reason(const struct br *br);
// Lists all codes that br_reason and the event field "reason" can give. Calls `each` with a BR_ITEM
// for each code, until it returns false.
int br_reasons(struct br *br, br_event_fn *each, void *context);
// Replaces the sentence that explains a reason code, for example by a translation. The sentence may
// contain placeholders of the form {field}, which the client fills with the details of the failure.
// If `sentence` is NULL, restores the library's sentence.
int br_reword(struct br *br, const char *reason, const char *sentence);

// ---- identity and contacts ----

// Stores the user's first relay (`number` 0) or second relay (`number` 1). `addresses` has up to
// four HOST[:PORT], separated by spaces; NULL removes the second relay. `key` is the relay's public
// key in base64. If `key` is NULL and the relay stays the same, the stored key is kept. The key
// "none" deletes the stored key. Without a key, the client pins the first one that the relay shows.
// Any `key` but NULL deletes that pin.
int br_relay(struct br *br, unsigned number, const char *addresses, const char *key);
// Starts an operation that selects the nearest relay. It measures the round-trip time to the user's
// relays. If the user has only one relay, it also measures the other relays that this relay lists.
// It stores the nearest as the first relay, and the previous first relay as the second.
int br_relay_nearest(struct br *br, br_id *id);
// Returns the user's contact card as text, which is valid until the next call of br_card. Returns
// NULL on a failure, which br_error explains.
const char *br_card(struct br *br);
// Calls `each` with one BR_ITEM that describes the user's own identity. Works even before a relay
// is configured.
int br_identity(struct br *br, br_event_fn *each, void *context);
// Stores a contact. Repeating the call with the same name and card succeeds.
int br_contact_add(struct br *br, const char *name, const char *card);
// Changes the stored contact `name`. `card` is NULL, except with "accept". `action` is one of:
//     "accept"            replaces the contact's card by `card`
//     "remove"            deletes the contact
//     "block", "unblock"  refuses the contact's calls and messages, or admits them again
//
// These actions set the privacy of calls and messages to the contact:
//     "direct"            the contact and its relays may see the user's IP address
//     "relay"             only the user's own relays may see the user's IP address
//     "hidden", "hide"    uses onion routing, and keeps cover traffic if that is on
//     "cover"             uses onion routing with cover traffic
//     "uncover"           uses onion routing without cover traffic
//     "unhide"            stops onion routing and cover traffic
int br_contact_change(struct br *br, const char *name, const char *action, const char *card);
// Calls `each` with a BR_ITEM for each contact, until it returns false.
int br_contacts(struct br *br, br_event_fn *each, void *context);
// Calls `each` with a BR_ITEM for the contact with this name. BR_INVALID: no such contact.
int br_contact(struct br *br, const char *name, br_event_fn *each, void *context);
// Calls `each` with a BR_ITEM for each public key whose calls and messages the user has blocked,
// until `each` returns false.
int br_blocks(struct br *br, br_event_fn *each, void *context);
// Exports the account. Calls `each` with one item, whose field "export" is an encrypted copy of the
// account as text. The first export, and any export with new_code, also has the field
// "recovery_code". br_import needs that code to decrypt the export. The client deletes its own copy
// of the code once `each` has returned true.
int br_export(struct br *br, bool new_code, br_event_fn *each, void *context);
// Restores an account from the text and the recovery code of br_export. Call it right after opening
// the client, because the storage must not have an identity yet.
int br_import(struct br *br, const char *exported, const char *recovery_code);
// Stops fetching letters (stored messages) from relays that the user had earlier and has since
// replaced.
int br_forget_relays(struct br *br);

// ---- names ----

// Starts an operation on a user name that is registered at a relay. `name` is "@alice" for a name
// at the user's first relay, or "@alice@HOST[:PORT][#KEY]". `action` is one of:
//     "claim"    registers the name for the user
//     "give"     offers the name to `to`, which is a contact's name or a card
//     "release"  gives up the name
//     "find"     looks up the name's owner, and stores that person as a contact
// `to` is NULL except with "give". The client renews the user's names whenever it fetches letters.
int br_name(struct br *br, const char *action, const char *name, const char *to, br_id *id);
// Calls `each` with a BR_ITEM for each @name that the user has claimed, until it returns false.
int br_names(struct br *br, br_event_fn *each, void *context);

// ---- devices ----

// Starts an operation that manages the user's devices. Results arrive as BR_DEVICE events. One
// device, called the first device, adds and removes the others. Removing a device replaces the
// user's keys, so the user's card changes too.
//
//     action     argument         effect
//     "list"     NULL             Lists the devices.
//     "join"     the user's card  On a new device without an identity: emits a pairing code, and
//                                 waits until the first device has run "add".
//     "check"    a pairing code   On the first device: emits the code's safety number, and changes
//                                 nothing. The user compares it with the number that "join" emits.
//     "add"      a pairing code   On the first device: sends the user's keys and contacts to the
//                                 new device.
//     "remove"   a device's id    On the first device: removes that device.
//     "remove"   "first"          On another device: removes the first device, and takes its role.
//     "recover"  the recovery     Removes all other devices, and overrides their changes to the
//                code             account. br_export provides the code.
int br_devices(struct br *br, const char *action, const char *argument, br_id *id);

// ---- messages ----

enum {
	BR_NOW = 1,   // deliver only if the contact is listening now; leave no letter
	BR_LATER = 2, // leave a letter at the contact's relay without trying live delivery
	// Sends a short text as a single datagram, without confirmation. Acts as BR_NOW if the text
	// is too long, or if the privacy or encryption settings rule out a datagram.
	BR_BY_ADDRESS = 4,
	BR_HIDDEN = 8, // hide the IP address by going through several relays; also for br_call
	// Uses cover traffic to hide when the user communicates. Implies BR_HIDDEN.
	//
	// With this flag, br_call sends cover traffic to the contact until br_end. It emits
	// BR_OFFER whenever it is ready for a call. Call br_accept to dial.
	//
	// br_send_text hides the text in the cover traffic of a running br_listen. It fails unless
	// such a listener runs with the setting "cover-always".
	BR_COVER = 16,
	BR_QUEUE = 32, // for br_send_text: keep the text in the outbox if no relay accepts it now
};

// Begins to send a text message. to: a contact's name, a card, or an @name. text: up to 65,536
// bytes.
int br_send_text(struct br *br, const char *to, const char *text, unsigned flags, br_id *id);
// Begins to send up to 14,580 bytes of binary data as a letter, which the recipient's relay stores
// until the recipient fetches it.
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
// Starts an operation that fetches letters once. It also sends the pending receipts and letters.
int br_sync(struct br *br, br_id *id);
// Starts an operation that keeps fetching letters (stored messages) until br_end. Unlike br_listen,
// it needs only HTTPS, and receives nothing but letters. It retries after a failure. To retry at
// once, call br_accept with the operation's id.
int br_receive(struct br *br, br_id *id);
// Calls `each` with the oldest message or receipt in the inbox, if there is one. The client fills
// the inbox if the setting "inbox" is on. The message stays in the storage until br_inbox_done.
int br_inbox(struct br *br, br_event_fn *each, void *context);
// Removes the message that br_inbox has shown from the inbox. Pass that event's field "number".
// Removes nothing if the oldest message has another number.
int br_inbox_done(struct br *br, int64_t number);

// ---- files that wait at the relay ----

enum { BR_STREAM = 64 };

// Calls `each` with a BR_ITEM for each incoming file that waits at the relay to be downloaded,
// until `each` returns false.
int br_files(struct br *br, br_event_fn *each, void *context);
// Begins to download a file that waits at the relay. `file` is the field "id" from BR_FILE_OFFER or
// br_files. The setting "dir" names the download folder.
//
// With the flag BR_STREAM, the content arrives in BR_PART events instead, and the file stays at the
// relay. For flow control, the stream pauses after each BR_PROGRESS event except the last. Call
// br_accept to resume it. The file is complete only if the operation ends with BR_OK.
int br_fetch(struct br *br, const char *file, unsigned flags, br_id *id);
// Begins to discard a file that waits at the relay. Needs no network: the next fetch of letters
// deletes the file at the relay, and sends the receipt.
int br_discard(struct br *br, const char *file, br_id *id);

// ---- waking ----

// Starts an operation that emits BR_WAKING with the public VAPID key. The application needs that
// key to create a Web Push subscription.
int br_wake_key(struct br *br, br_id *id);
// Registers a Web Push subscription (JSON) at the user's relays, or removes it if `subscription` is
// NULL. Each relay sends a test push. Each fetch of letters renews the subscription for 30 days.
int br_wake(struct br *br, const char *subscription, br_id *id);
// Handles a received push notification, and fetches letters as br_sync does. Pass the payload of
// every push. The payload of a relay's test push confirms the subscription.
int br_woken(struct br *br, const char *payload, br_id *id);

// ---- the LAN ----

// Controls the use of the local network (LAN). `action` is one of:
//     "on", "off"  allows or forbids calls and messages over the LAN, which need no relay; this
//                  takes effect at once
//     "find"       starts a search for contacts that are reachable on the LAN
//
// Two more actions help a device that cannot reach a relay itself. Both last until br_end:
//     "lend"       lets contacts on the LAN reach the user's relays through this device
//     "borrow"     sends the relay traffic of later operations through a contact that runs "lend"
int br_lan(struct br *br, const char *action, br_id *id);

// ---- calls ----

enum { BR_FRAME_SAMPLES = 960 }; // 20 ms, mono, 48 kHz

// The application's audio callbacks for calls. Each callback may be NULL. After BR_HUNG_UP, none of
// them runs for that call.
struct br_sound {
	void *context;
	// Prepares for a call that is about to be made or answered. Return false to abandon the
	// call.
	bool (*open)(void *context, br_id call);
	// Fills `frame` with BR_FRAME_SAMPLES samples of microphone sound. The frame is silence on
	// entry. Until the call has a network path, `sent` is false and the frame is discarded.
	// Return false to hang up half a second later.
	bool (*capture)(void *context, br_id call, int16_t *frame, bool sent);
	void (*play)(void *context, br_id call, const int16_t *frame);
};

// Begins a voice call. to: a contact's name, a card or an @name. If sound is NULL, sends silence.
int br_call(struct br *br, const char *to, const struct br_sound *sound, unsigned flags, br_id *id);
// Receives calls, one at a time, until br_end. Also fetches letters, unless a br_listen operation
// is running.
int br_listen_calls(struct br *br, const struct br_sound *sound, br_id *id);
// Mutes or unmutes the user: a muted user sends silence in place of the captured sound. id: the id
// from br_call, br_listen_calls or br_room_join, or of a call that rings or runs. The choice holds
// for that whole operation, also for its later calls. To begin muted, call it before the event loop
// runs again. A room's members see who is muted; the other side of a call is not told.
int br_mute(struct br *br, br_id id, bool muted);

// Accepts an offer or a call, in the next iteration of the event loop. Ignores an id that no longer
// exists.
int br_accept(struct br *br, br_id id);
// Declines an offer, hangs up a call, or ends an operation, in the next iteration of the event
// loop. Ignores an id that no longer exists.
int br_end(struct br *br, br_id id);

// ---- rooms ----

// Begins to create a room (a group call) at the nearer of the user's relays. Replaces a room of
// that name that the user owns.
int br_room_new(struct br *br, const char *name, br_id *id);
// Changes the stored room `name`. `action` is one of:
//     "add"      stores the room card `card`; replaces a room of the same name and owner
//     "remove"   deletes the room; `card` is NULL
//
// The room's owner also has these actions, for which `card` is a person's contact name or card:
//     "admit"    lets the person enter the room
//     "exclude"  bans the person from the room
//     "invite"   admits the person; the application must then send that person the field
//                "invitation" from br_rooms, as a text message
int br_room_change(struct br *br, const char *name, const char *action, const char *card);
// Begins to send the user's decisions as a room's owner, such as an exclusion, to the room's
// members as letters. This function is optional: the client also sends them when it next fetches
// letters.
int br_room_announce(struct br *br, br_id *id);
// Calls `each` with a BR_ITEM for each stored room, until it returns false.
int br_rooms(struct br *br, br_event_fn *each, void *context);
// Joins a room (a group call), and stays until br_end. room: a stored room's name, or a room's
// card. flags: BR_HIDDEN or 0. After BR_DONE, the callbacks of `sound` no longer run.
int br_room_join(
	struct br *br, const char *room, const struct br_sound *sound, unsigned flags, br_id *id);
// Works as br_mute, but takes only the id from br_room_join.
int br_room_mute(struct br *br, br_id id, bool muted);

// ---- the loop ----

// Runs the event loop until the operation `id` has ended, and returns its result. If id is 0, waits
// for all operations, and returns BR_OK. Returns BR_RUNNING after timeout_ms. A negative timeout_ms
// means no limit.
int br_wait(struct br *br, br_id id, int timeout_ms);
// Returns a file descriptor that the application's own event loop can poll. It is readable when
// br_process has work.
int br_fd(const struct br *br);
// Runs pending work without blocking. Returns the milliseconds after which br_process must be
// called again, or -1 for no limit. Call it before each wait for br_fd.
int br_process(struct br *br);
// Returns the client's libuv loop. Close your own handles on it before br_close.
struct uv_loop_s *br_loop(struct br *br);

#ifdef __cplusplus
}
#endif
