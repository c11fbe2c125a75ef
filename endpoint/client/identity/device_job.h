// SPDX-License-Identifier: BSD-3-Clause
// What the actions of br_devices share. Each action is a chain of steps, with one round of letters
// between two steps.
#pragma once

#include "endpoint/account/grant.h"
#include "endpoint/client/mailbox/mail_round.h"
#include "endpoint/client/base/private.h"

#define FIRST "first"

enum { TIMEOUT_S = 10, JOIN_S = 600, WAIT_S = 10, PAUSE_MS = 1000 };

struct job;
// Returns the operation's result, or BR_RUNNING if it has begun a stage.
typedef int step_fn(struct job *j);

struct job {
	struct operation op;
	struct mail_round round;
	struct mailing_result result; // of the last round
	step_fn *next;

	// ---- this device, read before each step ----
	struct device_code self;
	struct device_list list; // as the first device has published it
	uint32_t term;           // the highest known one
	bool is_joining, is_further;
	bool is_unlisted;  // it has seen a list without itself
	bool is_displaced; // it was the first device, and another one is now

	struct device_code code;           // of the device that is added or removed
	uint8_t owner[ENDPOINT_KEY_SIZE];  // the identity key for which that code was made
	uint8_t senior[ENDPOINT_KEY_SIZE]; // the recovery code, or this device's signing seed
	bool insists;                      // the user takes the first place back with that
	bool was_listed, has_rival, returns;
	struct grant grant;
	struct sent_file file; // of a large grant
	unsigned parts_sent;
	uint8_t part[GRANT_PART_MAX];
	uint64_t until_ms; // for joining
};

// ---- device_operation.c ----

// Change the stored identity, or the account. `how` gets the job.
int device_change(struct job *j, void (*how)(struct identity *identity, const void *job));
int device_change_account(struct job *j, own_change_fn *how);
bool device_is_listed(const struct job *j, const uint8_t *key);
// Emits BR_DEVICE, and returns BR_OK. key NULL: the first device.
int device_report(struct job *j, const char *result, const uint8_t *key);
// Does the same for a code's device, with its safety number. text: the code, or NULL.
int device_report_code(
	struct job *j, const char *result, const struct device_code *code, const char *text);
unsigned device_patience_ms(const struct job *j);
bool device_begin_round(struct job *j, step_fn *next);
// Leaves prekeys, and with them the list, at our relays.
int device_publish(struct job *j, step_fn *next);
int device_fetch(struct job *j, uint8_t wait_s, step_fn *next);
// Replaces the keys after a removal, and tells the devices, the contacts and the names.
int device_announce(struct job *j, step_fn *next);
int device_fail_round(struct job *j, enum reason_code effect);
int device_end_publishing(struct job *j);
void device_on_paused(void *context);
void device_unlist(struct identity *identity, const void *job);
int device_demand_first(struct job *j);
int device_report_list(struct job *j);

// ---- device_join.c, device_remove.c: these check an argument, and set the first step ----

int device_join_prepare(struct job *j, const char *card);
int device_add_prepare(struct job *j, const char *code);
int device_check_prepare(struct job *j, const char *code);
int device_remove_prepare(struct job *j, const char *text);
int device_recover_prepare(struct job *j, const char *code);
