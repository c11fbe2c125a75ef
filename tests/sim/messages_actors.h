// SPDX-License-Identifier: BSD-3-Clause
// The people of sim-messages --accounts and --absences, and the programs that they run. Alice has
// three devices, and the contacts Bob and Carol.
#pragma once

#include "tests/sim/messages_sim.h"

#include "endpoint/account/export.h"

enum { DEVICES = 3, BOB = DEVICES, CAROL, STRANGER, THIEF, BOBS_LAPTOP, ACTORS };

struct actor {
	struct person person;
	unsigned last_text;                    // the highest number that it has read
	char card[ENDPOINT_CONTACT_TEXT_SIZE]; // that came with it
	char id[DEVICE_ID_SIZE];
	unsigned shown;       // texts
	bool is_from_contact; // the highest one
};

// What a device has stored about a contact.
struct view {
	bool exists, is_blocked;
	enum privacy privacy;
	unsigned site;
	bool has_first_keys; // of Alice
};

extern struct actor actors[ACTORS];
extern struct actor *devices[DEVICES]; // of Alice, the first one first
extern struct actor *const bob, *const thief;
extern unsigned device_count, texts, home;
extern char recovery_code[EXPORT_CODE_SIZE];
extern bool thief_has_mailbox; // of its own, so that it leaves Alice's prekeys alone

void install(void);
struct person *mailbox_of(unsigned person, unsigned site);
struct actor *any_device(void);
void pass_days(unsigned days);
struct view view_of(struct actor *a, const char *name);

// Start a program. The second one crashes after about so many writes, and loses requests.
struct br *begin(struct actor *a);
struct br *begin_with_faults(struct actor *a, unsigned writes);
// Ends a program whose call must have succeeded.
void end(struct actor *a, int result);
// Waits for the operation, ends the program, and returns the operation's result.
int finish(struct actor *a, int begun);

int fetch(struct actor *a);
void fetch_with_faults(struct actor *a);
// Sends the next number of `texts` as a letter.
int write_text(struct actor *a, const char *to);
int change_devices(struct actor *a, const char *action, const char *argument);
void set_relay(struct actor *a, unsigned site);
// Changes the contact Carol.
void decide(struct actor *a, const char *action);
// Takes the item of br_export, and imports it on the actor that is the context.
br_event_fn import_to;
// Leaves a device only what its export holds.
void restore_from_export(struct actor *a);

// Lets Alice's devices and Bob fetch: first with faults, and then on four days without.
void settle(void);
// Fails unless a text of Bob reaches all of Alice's devices.
void expect_delivery(const char *promise);
