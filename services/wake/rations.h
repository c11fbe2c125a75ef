// SPDX-License-Identifier: BSD-3-Clause
// Rate limits for each device token, in memory. Entries are exact, so the pause of one token never
// holds up another. No I/O; one thread; times are milliseconds.
#pragma once

#include "services/push/push.h"

#include <sys/queue.h>

enum { RATIONS_CALL_GAP_MS = 5000, RATIONS_SWEPT_MAX = 256 };

struct ration_id {
	uint8_t hash[15];
	uint8_t rule;
};

struct rations {
	uint8_t key[16];
	void *tree; // of tsearch
	TAILQ_HEAD(ration_list, ration) all;
	unsigned count;
	uint64_t refusals; // because the table was full
};

void rations_open(struct rations *rations);
void rations_close(struct rations *rations);
// Forgets tokens whose limits have recovered, among RATIONS_SWEPT_MAX at most. Call it every
// second.
void rations_sweep(struct rations *rations, uint64_t now);

// Names the limits of a token for one kind of push.
struct ration_id rations_id(
	const struct rations *rations, const struct services_token *token, enum push_kind kind);
// Tells whether the limits are those of Apple's background pushes.
bool rations_are_background(struct ration_id id);
// Charges a push and returns 0, or returns the time until one is allowed. senders: the relays that
// share these limits.
uint64_t rations_take(struct rations *rations, struct ration_id id, unsigned senders, uint64_t now);
// Returns PUSH_LETTER for a letter's push, or PUSH_BURST if FCM might throttle that. Follows
// rations_take.
enum push_kind rations_letter_kind(
	struct rations *rations, const struct services_token *token, uint64_t now);
// Gives back the charge for a push that was not accepted, and pauses the token.
void rations_return(struct rations *rations, struct ration_id id, uint64_t paused_until);
