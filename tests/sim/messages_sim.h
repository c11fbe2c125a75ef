// SPDX-License-Identifier: BSD-3-Clause
// The simulation of messages: people with the real client, and modelled relays.
#pragma once

#include "endpoint/account/exposure.h"
#include "endpoint/client.h"
#include "endpoint/engine/timer.h"
#include "endpoint/mail/mail_name.h"
#include "endpoint/mail/mail_wake.h"
#include "endpoint/mail/private.h"
#include "lib/wire/cell.h"
#include "lib/wire/sealed.h"
#include "tests/sim/dice.h"
#include "tests/unit/fixtures/memory_storage.h"

enum { DAY = MAIL_DAY, PEOPLE_MAX = 64, RELAYS = 3, MESSAGES_MAX = 8192, BODY_MAX = 6000 };
// The forger and the rivals for names have the numbers after the people's.
enum {
	RIVALS = 4,
	FIRST_RIVAL = (PEOPLE_MAX / RELAYS + 1) * RELAYS,
	MAILBOXES = FIRST_RIVAL + (RIVALS + 1) * RELAYS
};

// What the ledger knows that a state holds. It is written and restored with that state.
enum holds { HOLDS_NOTHING, HOLDS_SENT, HOLDS_TAKEN };

struct disk {
	struct memory_storage memory;
	uint8_t holds[MESSAGES_MAX];
	bool has_seen[MESSAGES_MAX]; // the same for live texts, and the record `seen`
};

// A person's pushes before a dialog with its mailbox.
struct wake_watch {
	const struct person *owner;
	unsigned wakes;
	bool is_promised;
};

// The application that runs on a device, or that has run last.
struct program {
	struct br *br;
	br_id id;
	uint32_t began;
	struct message *message;  // that it sends
	struct person *recipient; // of that message, or of a call

	// ---- faults ----
	unsigned writes_left;
	enum { DISK_FILLS, CRASH_BEFORE_WRITE, CRASH_AFTER_WRITE } fault; // when no write is left
	bool is_offline, lacks_trunks, loses_datagrams, loses_confirmation;
	bool is_impatient; // the user gives up when a request is lost

	// ---- what has happened ----
	bool stopped; // by `fault`
	bool has_crashed, has_lost_request, has_declined, has_receipt, has_dialog_with_recipient;
	unsigned requests, last_taken;
	struct person *mailbox_owner; // the owner of the mailbox that it is at
	struct wake_watch watch;
	char device_code[DEVICE_CODE_SIZE];
	uint8_t holds[MESSAGES_MAX];
};

struct person {
	unsigned number;
	char name[24], card_text[ENDPOINT_CONTACT_TEXT_SIZE];
	struct endpoint_contact card;
	enum privacy privacy;   // for all contacts
	struct person *further; // a second device, with the same number; NULL: none
	bool is_further;
	bool has_lost_keys; // reply keys, by a partial restore or a clock that was a year ahead
	bool is_spared;     // its programs do not crash, and lose no request
	bool stays_open;    // its next program uses the same client, unless the disk has failed
	struct program run;
	struct disk disk, backup, installed;
	char push[2 * SERVICES_CODE_SIZE + 1];         // the payload for the next fetch, or ""
	int32_t skew;                                  // of the clock, s
	unsigned skewed_until, away_until, full_until; // days
	unsigned takes;                                // requests for prekeys at this mailbox
	unsigned disturbed; // the last day with a fault, here or at the relay
	bool blocks[PEOPLE_MAX], in_touch[PEOPLE_MAX];
};

struct site {
	uint8_t secret[MAIL_KEY_SIZE], key[MAIL_KEY_SIZE];
	struct sealed_key sealing;
	int32_t skew;
	bool is_gone, withholds_items;
	uint32_t stands_at; // 0: its clock runs
	unsigned skewed_until, full_until;
};

enum outcome { CRASHED, STORED, UNSURE, REFUSED, QUEUED, DELIVERED, OUTCOMES };

struct message {
	struct person *from, *to;
	char id[2 * MAIL_ID_SIZE + 1];
	unsigned day, flags, arrivals;
	enum outcome outcome;
	bool is_file, forged, told;
	bool has_reached[2];  // the first device, and the further one
	bool may_lack_copies; // a partial restore or a lost key may have cost a device its one
			      // letter
	bool finds_listener;
	bool mistimed; // the sender's clock was wrong during its life
};

extern struct simulation {
	uint64_t seed;
	bool real_crypto, follows, letters_only, plays_accounts, plays_thief;
	bool plays_absences; // with the people and relays of plays_accounts
	bool lacks_kem;      // an attacker runs the client, and has no secret of ML-KEM
	unsigned people_count, days, day, message_count;
	uint32_t now; // the true time
	uint64_t now_ms;
	struct person *current; // whose client runs
	struct dice dice;
	struct person people[PEOPLE_MAX];
	struct site relays[RELAYS];
	struct message messages[MESSAGES_MAX];
	unsigned crashes, faults, requests_to_resend, prekey_uploads, name_changes, pushes;
} sim;

static inline void *sim_allocate(size_t size)
{
	void *memory = calloc(1, size);

	if (memory == NULL)
		abort();
	return memory;
}

static inline bool event_has(const struct br_event *event, const char *field, const char *value)
{
	const char *text = br_event_text(event, field);

	return text != NULL && strcmp(text, value) == 0;
}

// Returns true once in so many times.
static inline bool one_in(unsigned times)
{
	return dice_below(&sim.dice, times) == 0;
}

static inline uint32_t relay_clock(const struct site *relay)
{
	return relay->stands_at != 0 ? relay->stands_at : sim.now + (uint32_t)relay->skew;
}

// ---- messages_ledger.c ----

// Ends the run unless the promise holds.
void require(bool holds, const char *format, ...) __attribute__((format(printf, 2, 3)));
void follow(const char *format, ...) __attribute__((format(printf, 1, 2)));
unsigned ledger_add(struct person *from, struct person *to);
unsigned ledger_number(const char *id);
// Writes the content of a message, which ends with a zero byte. Returns its length.
size_t ledger_body(unsigned number, char out[static BODY_MAX]);
// Checks a text or a file, and returns its number.
unsigned ledger_arrived(const struct person *at, const struct br_event *event, const char *body);
void ledger_receipt(const struct br_event *event);
// Notes that a device asks for a letter again.
void ledger_key_lost(const struct person *at);
void ledger_check_day(void);
void ledger_check_end(void);

// ---- messages_relay.c: a person's mailbox is its part of a relay's store ----

struct mailbox_answer {
	unsigned status;
	const uint8_t *body;
	size_t size;
};

void site_make_all(void);
// Returns the relay behind an address, and checks that the running client may send to it.
unsigned site_reach(const struct endpoint_transport *address);
void mailbox_node(unsigned site, uint8_t *node);
// Begins a dialog.
void mailbox_connect(const struct person *owner);
struct mailbox_answer mailbox_ask(struct person *owner, const struct mail_request *request);
void mailbox_lose(const struct person *owner);
void mailbox_back_up(const struct person *owner);
void mailbox_restore(const struct person *owner);
void mailbox_raise_versions(const struct person *owner, uint32_t by);
// Drops, alters or repeats a waiting letter.
void mailbox_tamper(struct person *owner);
// Drops each waiting letter with a chance of one in `times`.
void mailbox_drop(const struct person *owner, unsigned times);
// Puts a letter into the present queue of the device that `address` belongs to.
void mailbox_replay(const struct person *owner, const uint8_t *address, uint8_t size_class,
	const uint8_t *bytes);
unsigned mailbox_count(const struct person *owner);
// Serves a bundle of `forger` in the place of each owner's. NULL ends that.
void mailbox_forge_bundles(struct person *forger);
// Returns false if no letter waits.
bool mailbox_peek(const struct person *owner, struct services_pulled_letter *out);
void mailbox_free_all(void);

// ---- messages_host.c, messages_datagrams.c ----

// A cell or a box of messages_onion.c, on its way to the client's own relay.
struct onion {
	uint8_t first;              // CELL_FIRST
	unsigned site;              // at the other end
	const uint8_t *box_address; // NULL: it is a cell
	size_t size;
	uint8_t data[CELL_LARGE_TEXT];
};

// Moves the clock, but never back.
void host_move_clock(uint64_t to_ms);
// Restarts the relays of live traffic, with a trunk between those of two people.
void datagrams_prepare(const struct person *from, const struct person *to);

static inline struct client_host *host_of(struct uv_loop_s *loop)
{
	return (struct client_host *)loop;
}

// ---- messages_program.c ----

// Opens a client on a person's disk.
struct br *program_open(struct person *p, br_event_fn *event, void *context);
// Does the same with the ledger's checks, and draws the faults of the disk.
struct program *program_begin(struct person *p);
// Fails unless the result is BR_OK, or the disk is at fault.
void program_expect(const struct program *run, int result);
// Waits for the operation run->id, and returns its result. begun: that of its start.
int program_wait(struct program *run, int begun);
// Returns false if the program has crashed or could not write.
bool program_end(struct person *p);
// Draws whether the application takes a message.
bool program_can_take(struct person *p);

static inline bool program_is_online(const struct person *p)
{
	return !p->run.is_offline && !p->run.has_crashed;
}

// ---- messages_probes.c ----

void probe_confirmed_texts(struct person *p);
void probe_key_lives(struct person *p);
// Attacks a waiting letter with all secrets of its recipient but those of ML-KEM.
void probe_break_x25519(struct person *p);

// ---- messages_person.c ----

// has_proxy: the card names its relay by a host of the person's own.
void person_make(struct person *p, unsigned number, bool has_proxy);
void person_add_contact(struct person *p, const struct person *contact);
// Notes the disk for reinstalling, and lets faults begin.
void person_end_installing(struct person *p);
// Makes `further` a second device of `p`.
void person_add_device(struct person *p, struct person *further);
void disk_copy(struct disk *to, const struct disk *from);
// Restores a random part of the backup's records.
void person_restore_part(struct person *p);
// Sends a message. If `p` is not its sender, `p` claims the sender's keys.
enum outcome person_send(struct person *p, unsigned number);
// Returns as program_end does.
bool person_fetch(struct person *p);
void person_subscribe(struct person *p, const char *subscription);
// Calls an absent contact. Returns false if a fault may have kept the push from it.
bool person_call(struct person *p, struct person *callee);

// ---- messages_names.c ----

void names_disturb(unsigned relay, bool backs_up, bool loses, bool restores);
struct mailbox_answer names_ask(const struct mail_request *request);
void names_note_dialog(const struct name_job *done);
void names_play_day(void);

// ---- messages_waking.c ----

struct mailbox_answer waking_ask(const struct person *owner, const struct mail_request *request);
void waking_note_letter(const struct person *owner, const struct mail_request *request);
void waking_disturb(const struct person *owner, bool backs_up, bool loses, bool restores);
// Checks what a dialog with the own relay reports.
void waking_note_dialog(struct person *p, const struct mail_waking *waking);
struct wake_watch waking_watch(const struct person *owner);
void waking_expect_push(struct wake_watch watch);
// Fails if a sender has caused a push, and has never written a message to that person.
void waking_expect_silence(struct wake_watch watch, const struct person *sender);
// Plays an app before its daily fetch: it subscribes, stops, takes a push, and calls.
void waking_play(struct person *p);

// ---- messages_scenario.c ----

void scenario_play(void);

// ---- messages_thief.c, messages_chat.c ----

void thief_record(const struct person *owner, const uint8_t *address, uint8_t size_class,
	const uint8_t *bytes);
// Sets whether the letters that are recorded from now on must resist a theft.
void thief_set_promise(bool holds);
// Notes what the device's last program has read, unless its disk has failed.
void thief_end_program(const struct person *p);
void thief_replay_receipt(const struct person *owner);
// Fails if the device's disk opens a message that it has read.
void thief_steal(struct person *p);
// Returns how many of the newest unread letters the device's disk opens.
unsigned thief_steal_unread(struct person *p);
void thief_free(void);
void chat_play(void);

// ---- messages_accounts.c, messages_absences.c, messages_actors.c ----

void accounts_play(void);
void absences_play(void);
// Returns the stand-in owner of an identity's mailbox at one relay.
struct person *accounts_mailbox(const uint8_t *identity_key, const uint8_t *relay_key);
