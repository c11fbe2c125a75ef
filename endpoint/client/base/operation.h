// SPDX-License-Identifier: BSD-3-Clause
// An operation is one asynchronous job of a client, such as sending a message, listening, or making
// a call. It runs as a series of stages, such as a DNS lookup, one at a time.
//
// Functions that return int return an enum br_result. They report a failure to the application
// themselves.
//
// Terms:
// - the contact: the other user, whom the operation calls or sends to (op->contact).
// - listener: an operation that waits for incoming messages or calls.
// - card: a user's public keys and relays. After a key rotation, a user has old and new cards.
// - letter: a message that a relay stores for an offline user.
// - hidden: routed through several relays, to hide the user's IP address.
// - account: a user's set of devices. The first device manages the others.
#pragma once

#include "endpoint/account/contacts.h"
#include "endpoint/account/own_account.h"
#include "endpoint/client.h"
#include "endpoint/client/base/settings.h"
#include "endpoint/engine/timer.h"
#include "endpoint/phone/phone_contact.h"
#include "endpoint/reasons.h"

#include <jansson.h>
#include <sys/queue.h>

enum {
	OPERATION_TEXT_SIZE = 2048,
	// The index in op->relays at which the contact's relays begin, after the user's own.
	OPERATION_ITS = ENDPOINT_CONTACT_RELAYS_MAX,
	OPERATION_RELAYS = 2 * ENDPOINT_CONTACT_RELAYS_MAX,
	OPERATION_OWN_SET = (1 << OPERATION_ITS) - 1,
	OPERATION_ALL_SET = (1 << OPERATION_RELAYS) - 1,
};

struct br_event {
	enum br_event_type type;
	br_id id;                // 0: use the id of the operation that emits the event
	json_t *fields;          // the event's fields as a JSON object, or NULL
	const char *description; // a sentence for the user, or NULL
	// The content of BR_TEXT and BR_BYTES. It is kept out of `fields`, so that it can be wiped.
	const char *text;
	// The cause of a notice or a failure, or NULL. The event gets the reason's code and fields,
	// and the reason's sentence as its description.
	const struct reason *why;
};

struct operation_relay {
	// The relay's addresses and key, from the user's or the contact's card. The address list is
	// empty if this entry is unused, or if the privacy setting forbids using the relay.
	struct endpoint_contact_relay card;
	char text[ENDPOINT_CONTACT_NAME_MAX + 8];
	// The relay's IP addresses from the last DNS lookup. If there are none, `why` has the error
	// message.
	struct phone_relay found;
	char why[ENDPOINT_RESOLVE_WHY_SIZE];
	bool silent; // for a relay of the user: it has not answered in time
	// These two flags are set only if this relay is one of the contact's relays.
	// foreign: this relay is not among the user's own relays.
	// exposed: the user has been warned that this relay sees the user's IP address.
	bool foreign, exposed;
};

struct operation;

// The callbacks of one kind of operation. An operation runs as follows:
// 1. The caller uses operation_create and operation_submit.
// 2. `start` begins the first stage. Each stage sets op->stop to a function that cancels it.
// 3. The stage calls operation_resume when it ends.
// 4. `resume` begins the next stage, or calls operation_finish.
// 5. The application gets the event BR_DONE, and `destroy` runs.
//
// The event loop never calls `start`, `resume`, `answer` or op->stop from inside another callback.
struct operation_kind {
	size_t size; // size of this kind's own struct, which begins with a struct operation
	void (*start)(struct operation *op);
	// The callbacks below may be NULL.

	// Runs when a stage has ended with the result op->code. If it is NULL, the operation ends.
	void (*resume)(struct operation *op);
	// Receives the application's decision about `id`, such as an incoming call: `yes` is true
	// for br_accept and false for br_end. All running operations get the decision, so ignore
	// unknown ids.
	void (*answer)(struct operation *op, br_id id, bool yes);
	void (*destroy)(struct operation *op);
};

struct operation {
	struct br *br;
	struct client_host *host;
	// The event loop for the operation's UDP sockets. An operation with audio uses the separate
	// loop of voice calls. Any other operation uses `host`.
	struct client_host *media_host;
	const struct br_storage *storage;
	struct contacts_store *contacts;
	br_id id;
	// The parent operation, or NULL. Only a listener has children: it starts one for each
	// additional card of the user, to receive under that card's keys (children.h).
	struct operation *leader;
	const struct operation_kind *kind;
	struct settings settings;
	unsigned flags;       // BR_* flags of client.h, plus those that the contact's settings add
	enum privacy privacy; // the privacy setting that applies to `contact`
	// The caller has asked to hide this one operation (BR_HIDDEN), although the contact's
	// privacy setting does not require that.
	bool hidden_once;
	bool lan; // the operation may use the LAN
	// A contact on the LAN may forward this operation's traffic to the relays, as a proxy.
	bool borrows;
	// The operation's LAN state (nearby.h); NULL while the LAN is not in use.
	struct nearby *nearby;
	struct br_sound sound;
	bool has_sound; // the operation makes calls, takes calls, or is in a room
	bool muted;     // read it with operation_is_muted, because a child follows its parent
	br_id call;     // the application's id of the call that rings or runs; 0: none
	struct endpoint_contact self, contact;
	// Deadline for building the first circuit (an onion-routed path through relays), in
	// monotonic ms. It is 0 before the first attempt.
	uint64_t circuits_until;
	// The user's own relays, followed by the contact's relays from index OPERATION_ITS on.
	struct operation_relay relays[OPERATION_RELAYS];
	// The STUN server, for a call that may use a direct peer-to-peer path.
	struct operation_relay stun;
	// Serializes operations: those with the same `queue_tag` and the same contact run one
	// after another. The value is an arbitrary tag. 0: the operation waits for no other.
	char queue_tag;
	// code: the result of the last stage.
	// child_code: if not BR_OK, this operation ends with this result instead. A listener gets
	// it from one of its child operations, which listen under the user's other cards
	// (children.h).
	int code, child_code;
	// The operation has fetched letters from one of the user's two relays, but could not reach
	// the other relay.
	bool partial;
	bool has_children;
	bool quiet; // if set, operation_fail emits no BR_NOTICE
	// The operation has spent a single-use token for admission to a relay (token_file.h).
	bool spent_token;
	// Do not download files while fetching letters. mailing_download gets them later.
	bool defers_files;
	// The operation has received a message, or a delivery receipt for a message of the user.
	bool has_arrivals;
	// Suppress notices that were already emitted. An operation that polls the relays sets this,
	// so that it does not repeat the same warning at each poll.
	bool tells_once;
	// The operation is adding this device to an account. This flag lets it load the device's
	// identity before the account has accepted the device.
	bool joins;
	// Suppresses warnings about this device's membership in the account. It is set while the
	// device joins an account, or takes over as the account's first device.
	bool changes_place;
	// The client runs on an additional device of the account, not on the first device.
	bool is_further;
	bool stopped; // br_end or br_close has stopped the operation
	// If the message is still unsent when the operation stops, save it in the outbox. br_close
	// sets this for operations with the flag BR_QUEUE.
	bool queues_at_stop;
	struct timer timer; // a timer that the current stage may use
	// Cancels the current stage, and gets op->stage as its argument. After the first call, the
	// stage may still shut down gracefully with the relays. A second call cancels it at once.
	void (*stop)(void *stage);
	void *stage;
	struct reason notice; // the last notice that the operation has reported
	// Why the contact could not be reached through the user's own relays. It is kept for a
	// later error message.
	struct reason not_passed;
	// The last attempt to reach the contact through the user's own relay has failed because the
	// contact did not answer. The relay was not at fault.
	bool unanswered;
	struct {
		char relay[ENDPOINT_CONTACT_NAME_MAX + 8];
		enum endpoint_refusal reason;
	} refusal; // the last refusal by a relay that was reported to the user
	struct {
		struct endpoint_lookup *running;
		unsigned set, at;
		bool patient, reported, beside, lacks_loan;
		void (*done)(struct operation *op);
	} lookup;
	enum { OPERATION_NEW, OPERATION_RUNS, OPERATION_RESUMES, OPERATION_OVER } state;
	TAILQ_ENTRY(operation) link;
};

// ---- operation.c ----

// Allocates an operation of this kind. On failure, reports the reason and returns NULL. Clears *id,
// which operation_submit sets later. `id` may be NULL.
void *operation_create(struct br *br, const struct operation_kind *kind, br_id *id);
// Sets the operation's audio callbacks. If sound is NULL, the operation sends silence.
void operation_set_sound(struct operation *op, const struct br_sound *sound);
// Returns true if the operation must send silence in place of the captured sound.
bool operation_is_muted(const struct operation *op);
// Queues a new operation to start in the event loop, and writes its id to *id. Pass the result of
// preparing the operation as `code`: if it is an error, the operation is destroyed instead. Returns
// `code`.
int operation_submit(struct operation *op, int code, br_id *id);
// Ends the current stage with the result `code`. The stage must have closed its libuv handles.
void operation_resume(struct operation *op, int code);
// Queues the operation to run again from its `start` callback. It first waits for earlier
// operations with the same op->queue_tag and contact. Call it only from `resume`.
void operation_restart(struct operation *op);
// Ends the operation with the result `code`. Call it only from `resume`.
void operation_finish(struct operation *op, int code);
// Returns a new, unused id by which the application can refer to something, such as an incoming
// call or file.
br_id operation_new_id(struct operation *op);

// ---- event.c ----

// Passes an event to the application's event callback, and releases event.fields. Returns that
// callback's result: true if the application has accepted the event.
bool operation_emit(struct operation *op, struct br_event event);
// Reports `why` to the application as a BR_NOTICE, and remembers it as the cause in case the
// operation fails. Returns `code`.
int operation_fail(struct operation *op, int code, struct reason why);
#define operation_warn(op, why) ((void)operation_fail(op, BR_OK, why))
// Converts the `result` of a storage function to an enum br_result. Returns BR_OK for 0. Otherwise
// reports the message `error` as operation_fail does, and returns the failure.
int operation_check_storage(struct operation *op, int result, const char *error);
// Emits an event with the reason `why`, but does not record it as the cause of a failure.
void operation_emit_reason(
	struct operation *op, enum br_event_type type, json_t *fields, struct reason why);
// Formats a reason as a sentence, or uses the application's own sentence from br_reword. Returns
// `text`.
char *operation_describe(
	const struct operation *op, const struct reason *why, char text[static REASON_SIZE]);
// Gives an event the fields and the sentence of its reason, if it has one. The event borrows
// `text`.
void operation_explain(
	const struct operation *op, struct br_event *event, char text[static REASON_SIZE]);
// Returns a new JSON object with all fields of an event, as br_event_json gives them. Returns NULL
// if out of memory.
json_t *event_fields(const struct br_event *event);
// event_key encodes a key, and event_hex encodes up to 32 bytes. Each returns a new JSON string for
// an event's field.
json_t *event_key(const uint8_t key[ENDPOINT_KEY_SIZE]);
json_t *event_hex(const uint8_t *bytes, size_t size);

// ---- account.c ----

// Loads the user's identity into *out, and creates the identity if there is none. The caller wipes
// *out.
int operation_identity(struct operation *op, struct identity *out);
// Loads the user's identity into *out, with the secret keys of the card that this operation uses
// (op->self). That may be an old card. The caller wipes *out.
int operation_keys(struct operation *op, struct identity *out);
// operation_account loads the user's account (own_account.h) into *out. operation_change_account
// also applies `change`, and stores the result. The caller wipes *out.
int operation_account(struct operation *op, struct own_account *out);
int operation_change_account(
	struct operation *op, struct own_account *out, own_change_fn *change, const void *context);
// Records that a contact knows the user by the public key `own_key`, which may be old or current.
// `identity_key` identifies the contact. Does nothing if the user has never rotated keys.
void operation_note_known(
	struct operation *op, const uint8_t *identity_key, const uint8_t *own_key);
// Updates op->contact if the contact has replaced its keys since the operation began.
void operation_follow_contact(struct operation *op);
// If `identity_key` is a replaced key of the user or of a contact, overwrites it with that person's
// current key.
int operation_follow_key(struct operation *op, uint8_t identity_key[static ENDPOINT_KEY_SIZE]);
// Returns true if the user's account has several devices.
bool operation_has_devices(const struct operation *op);
// Takes a snapshot of the contacts. The caller passes it to contacts_release.
int operation_contacts(struct operation *op, const struct contacts **out);
// Copies the relays that `card` lists into the array `to`. Sets to[i].card to the relay, and
// to[i].text to its first address as text. Leaves the other members unchanged.
void operation_copy_relays(struct operation_relay *to, const struct endpoint_contact *card);
// Loads the user's card into op->self, and the user's relays into op->relays.
int operation_find_self(struct operation *op);
// Loads the card of the recipient `word` into op->contact, the user's card into op->self, and the
// relays of both into op->relays. Also sets op->flags and op->privacy. It applies no privacy
// setting to the relays, so operations call gate_find_contact instead.
[[nodiscard]] int operation_load_contact(struct operation *op, const char *word, unsigned flags);
// Warns the user if the client reaches the relays through a proxy on the LAN (br_lan), but this
// operation cannot use that proxy. Set op->lan before the call.
void operation_check_loan(struct operation *op);
// Returns the privacy setting in force for this operation and a contact. For a stranger, entry is
// NULL.
enum privacy operation_privacy(const struct operation *op, const struct contacts_entry *entry);
// Prepares an operation that receives messages: loads the user's card and relays. Fails if the
// download folder is unusable, the contacts cannot be read, or the user has no relay.
int operation_prepare_receiving(struct operation *op);
// Prepares a listener as operation_prepare_receiving does, and sets op->lan. If the listener may
// use the LAN, the function succeeds even if the user has no relay.
int operation_prepare_listening(struct operation *op);
// Returns true if the user's settings allow the LAN with this contact. If entry is NULL, returns
// true if they allow the LAN with any contact.
bool operation_may_use_lan(const struct operation *op, const struct contacts *book,
	const struct contacts_entry *entry);
