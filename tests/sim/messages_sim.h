// SPDX-License-Identifier: BSD-3-Clause
// The simulation of messages: people with the real core of endpoint/mail, and modelled relays.
#pragma once

#include "endpoint/mail/mail_wake.h"
#include "endpoint/mail/private.h"
#include "tests/sim/dice.h"
#include "tests/unit/fixtures/memory_storage.h"

enum { DAY = MAIL_DAY, PEOPLE_MAX = 64, RELAYS = 3, MESSAGES_MAX = 8192, BODY_MAX = 6000 };

// What the ledger knows that a state holds. It is written and restored with that state.
enum holds { HOLDS_NOTHING, HOLDS_SENT, HOLDS_TAKEN };

struct disk {
	struct memory_storage memory;
	uint8_t holds[MESSAGES_MAX];
};

struct person {
	unsigned number;
	uint8_t identity_seed[MAIL_KEY_SIZE], delivery_seed[MAIL_KEY_SIZE];
	struct mail_person keys;
	struct devices devices;
	struct person *further; // a second device, with the same number; NULL: none
	struct disk disk, backup;
	int32_t skew;                                  // of the clock, s
	unsigned skewed_until, away_until, full_until; // days
	unsigned disturbed; // the last day with a fault, here or at the relay
	bool blocks[PEOPLE_MAX], in_touch[PEOPLE_MAX];
};

struct relay {
	int32_t skew;
	uint32_t stands_at; // 0: its clock runs
	unsigned skewed_until, full_until;
};

enum outcome { CRASHED, STORED, UNSURE, REFUSED, QUEUED, OUTCOMES };

struct message {
	struct person *from, *to;
	unsigned day, arrivals;
	enum outcome outcome;
	bool is_file, forged, told;
	bool has_reached[2];  // the first device, and the further one
	bool may_lack_copies; // the sender has restored a part of its outbox
	bool may_queue;
	bool mistimed; // the sender's clock was wrong during its life
};

extern struct simulation {
	uint64_t seed;
	bool real_crypto, follows, letters_only;
	unsigned people_count, days, day, message_count;
	uint32_t now; // the true time
	struct dice dice;
	struct person people[PEOPLE_MAX];
	struct relay relays[RELAYS];
	struct message messages[MESSAGES_MAX];
	unsigned crashes, faults, requests_to_resend, name_changes, pushes;
} sim;

static const uint8_t sim_namespace[MAIL_KEY_SIZE] = {7};

// Returns true once in so many times.
static inline bool one_in(unsigned times)
{
	return dice_below(&sim.dice, times) == 0;
}

static inline uint32_t relay_clock(const struct relay *relay)
{
	return relay->stands_at != 0 ? relay->stands_at : sim.now + (uint32_t)relay->skew;
}

// ---- messages_ledger.c ----

// Ends the run unless the promise holds.
void require(bool holds, const char *format, ...) __attribute__((format(printf, 2, 3)));
void follow(const char *format, ...) __attribute__((format(printf, 1, 2)));
unsigned ledger_add(struct person *from, struct person *to);
void ledger_id(unsigned number, uint8_t id[static MAIL_ID_SIZE]);
unsigned ledger_number(const uint8_t id[static MAIL_ID_SIZE]);
// Writes the content of a message, which ends with a zero byte. Returns its length.
size_t ledger_body(unsigned number, char out[static BODY_MAX]);
void ledger_arrived(const struct person *at, const struct mail_person *from, unsigned number,
	const void *body, size_t size);
void ledger_check_day(void);
void ledger_check_end(void);

// ---- messages_relay.c: a person's mailbox is its part of a relay's store ----

struct mailbox_answer {
	unsigned status;
	const uint8_t *body;
	size_t size;
};

// Begins a visit: writes the node body and the key of the owner's relay.
void mailbox_connect(const struct person *owner, uint8_t *node, uint8_t *key);
struct mailbox_answer mailbox_ask(struct person *owner, const struct mail_request *request);
void mailbox_lose(const struct person *owner);
void mailbox_back_up(const struct person *owner);
void mailbox_restore(const struct person *owner);
// Drops, alters or repeats a waiting letter.
void mailbox_tamper(struct person *owner);
// Serves a bundle of `forger` in the place of each owner's. NULL ends that.
void mailbox_forge_bundles(const struct person *forger);
// Returns false if no letter waits.
bool mailbox_peek(const struct person *owner, struct services_pulled_letter *out);
void mailbox_free_all(void);

// ---- messages_person.c ----

void person_make(struct person *p, unsigned number);
// Makes `further` a second device of `p`.
void person_add_device(struct person *p, struct person *further);
void disk_copy(struct disk *to, const struct disk *from);
// Restores a random part of the backup's records.
void person_restore_part(struct person *p);
// Runs `send` for a message. If `p` is not its sender, `p` claims the sender's keys.
enum outcome person_send(struct person *p, unsigned number);
// Runs `mail`. Returns false if the program has crashed or could not write.
bool person_fetch(struct person *p);
// Runs br_wake, or asks for a push before a call. Returns as person_fetch does.
bool person_visit_for_waking(struct person *p, struct person *owner, enum mail_waking_goal goal);
// Attacks a waiting letter with all secrets of its recipient but those of ML-KEM.
void person_break_x25519(struct person *p);

// ---- messages_names.c ----

void names_disturb(unsigned relay, bool backs_up, bool loses, bool restores);
void names_play_day(void);

// ---- messages_waking.c ----

// A person's pushes before a visit at its mailbox.
struct wake_watch {
	const struct person *owner;
	unsigned wakes;
	bool is_promised;
};

struct mailbox_answer waking_ask(const struct person *owner, const struct mail_request *request);
void waking_note_letter(const struct person *owner, const struct mail_request *request);
void waking_disturb(const struct person *owner, bool backs_up, bool loses, bool restores);
// Checks what a visit at the own relay reports.
void waking_note_visit(struct person *p, const struct mail_waking *waking);
struct wake_watch waking_watch(const struct person *owner);
void waking_expect_push(struct wake_watch watch);
// Fails if a visitor has caused a push, and has never written a message to that person.
void waking_expect_silence(struct wake_watch watch, const struct person *visitor);
// Plays an app before its daily fetch: it subscribes, stops, takes a push, and calls.
void waking_play(struct person *p);

// ---- messages_scenario.c ----

void scenario_play(void);
