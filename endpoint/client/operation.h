// SPDX-License-Identifier: BSD-3-Clause
// One operation of a client: a message that is sent, a listener, a fetch, or a call.
//
//     operation_create -> operation_submit -> start -> a stage -> operation_resume -> resume
//     -> the next stage, or operation_finish -> BR_DONE -> destroy
//
// A stage is a lookup, a session, a phone or a round of letters. One runs at a time, and sets
// `stop`. The loop calls start, resume, stop and answer outside of all other callbacks. Functions
// that return int return an enum br_result, and have reported the reason of a failure.
#pragma once

#include "endpoint/account/contacts.h"
#include "endpoint/account/own_account.h"
#include "endpoint/client.h"
#include "endpoint/client/settings.h"
#include "endpoint/engine/timer.h"
#include "endpoint/phone/phone_contact.h"
#include "endpoint/reasons.h"

#include <jansson.h>
#include <sys/queue.h>

enum {
	OPERATION_TEXT_SIZE = 2048,
	OPERATION_ITS = ENDPOINT_CONTACT_RELAYS_MAX, // index of the contact's first relay
	OPERATION_RELAYS = 2 * ENDPOINT_CONTACT_RELAYS_MAX,
	OPERATION_OWN_SET = (1 << OPERATION_ITS) - 1,
	OPERATION_ALL_SET = (1 << OPERATION_RELAYS) - 1,
};

struct br_event {
	enum br_event_type type;
	br_id id;                 // 0: the operation's
	json_t *fields;           // NULL: none
	const char *description;  // NULL: none
	const char *text;         // of BR_TEXT and BR_BYTES; in no field, so that it can be wiped
	const struct reason *why; // adds its code and fields, and gives the description; NULL: none
};

struct operation_relay {
	struct endpoint_contact_relay card; // no address: there is none, or the gate forbids it
	char text[ENDPOINT_CONTACT_NAME_MAX + 8];
	struct phone_relay found; // by the last lookup; no address: `why` has the reason
	char why[ENDPOINT_RESOLVE_WHY_SIZE];
	bool silent; // ours: it has not answered in time
	bool foreign,
		exposed; // the contact's: it is none of ours; the user was told that it sees us
};

struct operation;

struct operation_kind {
	size_t size; // of a struct that begins with the operation
	void (*start)(struct operation *op);
	// The others may be NULL.
	void (*resume)(struct operation *op); // a stage has ended with op->code; NULL: finishes
	// Handles br_accept (yes) or br_end. The id may belong to another operation.
	void (*answer)(struct operation *op, br_id id, bool yes);
	void (*destroy)(struct operation *op);
};

struct operation {
	struct br *br;
	struct client_host *host;
	struct client_host *media_host; // for its datagrams: host_for_calls if it has sound
	const struct br_storage *storage;
	struct contacts_store *contacts;
	br_id id;
	struct operation *leader; // of a twin (twins.h); else NULL
	const struct operation_kind *kind;
	struct settings settings;
	unsigned flags;        // of client.h, with those that the contact demands
	enum privacy privacy;  // in force for `contact`
	bool hidden_once;      // by BR_HIDDEN alone: a later round of letters would not hide
	bool lan;              // the operation may use the LAN
	bool borrows;          // it may reach its relays through a neighbour
	struct nearby *nearby; // nearby.h; NULL while the LAN is not in use
	struct br_sound sound;
	struct endpoint_contact self, contact;
	uint64_t circuits_until; // when the search for a first circuit ends; 0: it has not begun
	struct operation_relay relays[OPERATION_RELAYS]; // ours, then the contact's
	struct operation_relay stun; // of a call that may go directly; each lookup includes it
	char lane;           // operations with the same lane and contact run in order; 0: none
	int code, twin_code; // twin_code: the result of a twin that has ended this operation
	bool partial;        // one relay has failed, and the other has served the fetch
	bool has_twins;
	bool quiet;        // operation_fail emits no notice
	bool spent_token;  // set by purse.h
	bool defers_files; // its fetches leave files for mailing_download
	bool has_arrivals; // a message or a receipt has come
	bool tells_once;   // it repeats no notice, because each round finds the same lasting states
	bool joins;        // it may use the temporary identity of a device that joins
	bool changes_place;  // it changes this device's role, so it needs no advice to do that
	bool is_further;     // this device is not the identity's first
	bool stopped;        // by br_end
	bool queues_at_stop; // br_close has stopped it, and it has BR_QUEUE
	struct timer timer;  // for the stage
	void (*stop)(void *stage); // ends the stage; a second call does not wait for relays
	void *stage;
	struct reason notice;     // the last one
	struct reason not_passed; // why no relay of the user forwards; see gate_words.h
	bool unanswered;          // that reason is only the silence behind an own relay
	struct {
		char relay[ENDPOINT_CONTACT_NAME_MAX + 8];
		enum endpoint_refusal reason;
	} refusal; // the last one that was reported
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

// Creates an operation, and sets *id to 0. On failure, reports the reason and returns NULL.
void *operation_create(struct br *br, const struct operation_kind *kind, br_id *id);
// Sets the operation's audio callbacks. sound NULL: silence.
void operation_set_sound(struct operation *op, const struct br_sound *sound);
// Hands the operation to the loop if code is BR_OK, and else destroys it. Returns code.
int operation_submit(struct operation *op, int code, br_id *id);
// Ends the current stage with the result `code`. The stage must have closed its handles.
void operation_resume(struct operation *op, int code);
// Starts the operation again when its turn in op->lane comes. Call it only from `resume`.
void operation_restart(struct operation *op);
// Ends the operation with the result `code`. Call it only from `resume`.
void operation_finish(struct operation *op, int code);
// Returns an id for an offer or a call.
br_id operation_new_id(struct operation *op);

// ---- event.c ----

// Passes an event to the application, and releases its fields. Returns the callback's result.
bool operation_emit(struct operation *op, struct br_event event);
// Emits a BR_NOTICE, and returns code.
int operation_fail(struct operation *op, int code, struct reason why);
#define operation_warn(op, why) ((void)operation_fail(op, BR_OK, why))
// Returns BR_OK if a function of the storage has returned 0. Else fails with its message.
int operation_check_storage(struct operation *op, int result, const char *error);
// Emits an event with the reason `why`, but does not record it as the cause of a failure.
void operation_emit_reason(
	struct operation *op, enum br_event_type type, json_t *fields, struct reason why);
// Formats a reason as a sentence, with the replacements of br_reword. Returns text.
char *operation_describe(
	const struct operation *op, const struct reason *why, char text[static REASON_SIZE]);
// Returns a new object with the fields of br_event_json, or NULL.
json_t *event_fields(const struct br_event *event);
// Encode a key, or up to 32 bytes, as a new JSON string for an event's field.
json_t *event_key(const uint8_t key[ENDPOINT_KEY_SIZE]);
json_t *event_hex(const uint8_t *bytes, size_t size);

// ---- account.c ----

// Reads the identity, or makes it. The caller wipes it.
int operation_identity(struct operation *op, struct identity *out);
// Works as operation_identity, but gives the keys of op->self, which may be former keys.
int operation_keys(struct operation *op, struct identity *out);
// Read and change the account. The caller wipes it.
int operation_account(struct operation *op, struct own_account *out);
int operation_change_account(
	struct operation *op, struct own_account *out, own_change_fn *change, const void *context);
// Notes which of our identity keys a contact uses.
void operation_note_known(
	struct operation *op, const uint8_t *identity_key, const uint8_t *own_key);
// Updates op->contact if the contact has replaced its keys since the operation began.
void operation_follow_contact(struct operation *op);
// Replaces a former identity key of the user or of a contact by the current one.
int operation_follow_key(struct operation *op, uint8_t identity_key[static ENDPOINT_KEY_SIZE]);
// Returns true if the identity has several devices.
bool operation_has_devices(const struct operation *op);
// Takes a snapshot of the contacts. The caller passes it to contacts_release.
int operation_contacts(struct operation *op, const struct contacts **out);
// Sets the card and the text of one entry for each relay of `card`.
void operation_copy_relays(struct operation_relay *to, const struct endpoint_contact *card);
// Sets op->self and our relays.
int operation_find_self(struct operation *op);
// Resolves `word`, a name or a card. Sets op->contact, its relays, op->flags and op->privacy. Then
// sets op->self and our relays, as operation_find_self does.
int operation_find_contact(struct operation *op, const char *word, unsigned flags);
// Warns if the client borrows a LAN neighbour's uplink that this operation cannot use. The caller
// sets op->lan first.
void operation_check_loan(struct operation *op);
// Returns the privacy setting in force for this operation and a contact. entry NULL: a stranger.
enum privacy operation_privacy(const struct operation *op, const struct contacts_entry *entry);
// Checks the download folder and the contacts, and calls operation_find_self. Fails if the user has
// no relay.
int operation_prepare_receiving(struct operation *op);
// Works as operation_prepare_receiving, and sets op->lan. With the LAN, a listener needs no relay.
int operation_prepare_listening(struct operation *op);
// Returns true if the user's settings allow the LAN with this contact. entry NULL: with any.
bool operation_may_use_lan(const struct operation *op, const struct contacts *book,
	const struct contacts_entry *entry);

// ---- lookup.c ----

// Returns i (0 or 1) if `at` is the first resolved address of op->relays[first + i], or else -1.
int operation_relay_at(
	const struct operation *op, unsigned first, const struct endpoint_transport *at);
// Runs a stage that resolves the op->relays in the bit mask `set`, and then calls `done`. Forgets
// the addresses of the other relays. patient: retries until one relay resolves.
void operation_lookup(
	struct operation *op, unsigned set, bool patient, void (*done)(struct operation *op));
// Works as operation_lookup with `patient`, but runs in parallel with the current stage. That stage
// must not use op->timer, and must call operation_lookup_cancel before it ends.
void operation_lookup_beside(
	struct operation *op, unsigned set, void (*done)(struct operation *op));
void operation_lookup_cancel(struct operation *op);
