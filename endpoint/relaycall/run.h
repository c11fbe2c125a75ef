// SPDX-License-Identifier: BSD-3-Clause
// One run of a verb on the library's client: its settings, signals, questions and common events.
#pragma once

#include "endpoint/relaycall/output.h"
#include "endpoint/relaycall/question.h"
#include "endpoint/relaycall/shared_input.h"

struct run {
	const struct relaycall_options *options;
	struct br *br;
	br_id id;             // the verb's operation
	br_id call;           // a signal ends this instead; 0: none
	const char *farewell; // is printed at the first signal; may be NULL
	bool made;            // the client has made the identity
	bool muted;           // the microphone is off
	struct questions questions;
	struct shared_input shared;
	uv_signal_t signals[3];
	// Gets the events that are not common. The verb's struct begins with its run. May be NULL.
	void (*event)(struct run *run, const struct br_event *event);
};

struct run_relay {
	char addresses[ENDPOINT_CONTACT_ADDRESSES_MAX * (ENDPOINT_CONTACT_NAME_MAX + 9) + 1];
	char key[2 * ENDPOINT_KEY_SIZE];
};

// Opens the client with the settings of the options. Returns an exit code.
[[nodiscard]] int run_open(struct run *run);
// Gives the client the sentences of advice.c.
int run_add_advice(struct br *br);
// Formats a relay as br_set and br_relay take it. A missing part is "".
struct run_relay run_format_relay(const struct endpoint_contact_relay *relay);
// Begins to read answers and commands from the standard input, unless --in takes sound from it.
// Each answer accepts or ends the id of its question.
void run_read_answers(struct run *run);
// Obeys mute and unmute on a standard input that is no terminal, and leaves other lines unread.
// Does nothing if --in takes sound from it. run_read_answers ends this.
void run_peek_for_mute(struct run *run);
// Turns the microphone of run->id off or on. Returns an exit code.
int run_mute(struct run *run, bool muted);
// Obeys the commands mute and unmute. Returns false for any other line.
bool run_obey_mute(struct run *run, const char *line);
// Waits for run->id, if code is BR_OK. Returns the exit code. The verb then calls br_close.
int run_wait(struct run *run, int code);

enum { RELAYCALL_CODE_SIZE = 256 };
// Reads a recovery code from standard input, because other users can see a command line.
int relaycall_read_code(char code[static RELAYCALL_CODE_SIZE]);
// Sends the decisions that absent members of the user's rooms need. Only reports a failure.
void relaycall_room_announce(struct run *run);
