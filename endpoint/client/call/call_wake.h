// SPDX-License-Identifier: BSD-3-Clause
// Wakes a callee who is not registered, and paces the attempts that follow.
#pragma once

#include "endpoint/client/mailbox/mailing.h"

enum call_wake_step {
	CALL_WAKE_PUSHED, // the contact's relay sends a push
	CALL_WAKE_DIAL,
	CALL_WAKE_GIVE_UP,
};

struct call_wake {
	struct operation *op;
	void (*step)(struct operation *op, enum call_wake_step step);
	struct mailing *mailing; // while the relay is asked
	struct timer timer;
	uint64_t until_ms; // 0: no push was sent
	bool is_stopping;  // the timer closes `mailing`
	bool is_early;     // the relay is asked while the first attempt still runs
};

void call_wake_begin(struct call_wake *wake, struct operation *op,
	void (*step)(struct operation *op, enum call_wake_step step));
// Wakes the devices of a callee who is known to have several, because only some may be registered.
void call_wake_devices(struct call_wake *wake);
// Handles an attempt that has found the callee absent. Returns true if a step follows.
bool call_wake_absent(struct call_wake *wake);
// Cancels that step.
void call_wake_stop(struct call_wake *wake);
void call_wake_close(struct call_wake *wake);
