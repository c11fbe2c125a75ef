// SPDX-License-Identifier: BSD-3-Clause
// One message that is sent. Each transport is a stage of its operation. A stage either reports the
// outcome and resumes with an enum br_result, or resumes with an enum route_failure. After
// BR_RUNNING, the same transport runs again.
#pragma once

#include "endpoint/client/base/operation.h"
#include "endpoint/client/store/sent_file.h"
#include "endpoint/messages/route.h"
#include "endpoint/messages/threaded.h"

struct sending {
	struct operation op;
	uint8_t id[MESSAGE_ID_SIZE];
	uint8_t thread_key[THREADS_KEY_SIZE]; // if message.has_thread
	struct endpoint_offer offer;
	uint8_t kind; // of a letter
	char *text;   // the content, unless `file` is used
	struct sent_file file;
	struct route_message message;
	struct route route;
	struct naming *naming; // while the contact is a name that has to be looked up
	void *stage;           // the transport's state, which begins as zeros
	size_t stage_size;
	uint64_t deadline_ms; // the end of the user's time-out, which all transports share; 0: none
	uint64_t progress_ms; // of the next BR_PROGRESS
	bool covered_only;    // the application has given BR_COVER
	bool accepted;        // by the contact, in this stage
	bool may_have_arrived; // only the confirmation is missing
	bool was_unconfirmed;  // an earlier attempt, or one on the LAN, may have arrived
	bool introduced;       // a stage has tried to leave the user's card
	bool is_queueable;     // send_queue_check has passed, and the outbox has not failed
	bool reported;         // the outcome has been emitted
};

struct sending_transport {
	size_t size;                         // of its state
	void (*begin)(struct operation *op); // after the lookup of the route's relays
};

extern const struct sending_transport send_direct, send_by_lan, send_by_relay, send_by_box,
	send_by_circuit, send_letter;

// Returns how long a stage may wait: usual_ms, or what is left of the user's time-out. A late stage
// still gets a moment.
uint64_t sending_wait_ms(const struct sending *s, uint64_t usual_ms);
// Emits the outcome, with the fields of `more`, which it releases. Returns BR_OK.
int sending_succeed(struct sending *s, enum br_event_type type, json_t *more);
// Emits a notice and BR_FAILED, and returns code. result: the word for programs.
// Queues the message instead if br_close has interrupted it.
int sending_fail(struct sending *s, int code, const char *result, struct reason why);
// Works as sending_fail, for a transfer that has ended in this state.
int sending_fail_transfer(struct sending *s, enum endpoint_transfer_state state);
// Emits only BR_FAILED, with the reason of the last notice.
int sending_fail_as_noticed(struct sending *s, int code, const char *result);
// Emits the progress of a file, four times a second at most and at its end.
void sending_progress(struct sending *s, const char *way, uint64_t done);
