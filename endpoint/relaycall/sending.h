// SPDX-License-Identifier: BSD-3-Clause
// One run of relaycall send, and what it shows.
#pragma once

#include "endpoint/messages/live.h"
#include "endpoint/relaycall/progress.h"
#include "endpoint/relaycall/sent_file.h"
#include "endpoint/relaycall/session.h"

#define SENDING_NOT_CONTACT                                                                        \
	"another identity than the contact's has answered, and got no content: ask the contact "   \
	"for a new card, and compare the safety numbers"

struct sending {
	struct session session;
	struct endpoint_contact contact;
	const uint8_t *at; // the key of the contact's relay, if ours passes on; NULL: we are there
	bool passes;       // ours has said so
	bool hidden;       // it goes by circuits
	struct endpoint_offer offer;
	struct sent_file *file; // NULL: a text
	uint64_t call;
	uint64_t opened_ms; // when the transfer began; 0: not yet
	uint64_t look_ms;   // when to look again whether somebody talks
	bool open;          // the contact has accepted the message
	struct progress progress;
	bool has_other;      // relay of the contact, which is still to be asked or has answered
	uint64_t give_up_ms; // if nobody has answered by then
	bool waits; // the relay keeps nothing for this contact: it gets all the time there is
	struct handshake_identity self;
	struct live *live; // NULL: not called yet
	bool shown_hybrid; // by the contact, now or before
};

struct endpoint_transfer_status sending_status(const struct sending *s);
// It has arrived. Returns the exit code, as the next one does.
int sending_show_result(struct sending *s);
// result: the word for programs.
int sending_show_failure(struct sending *s, int code, const char *result, const char *text);
int sending_show_absent(struct sending *s);
// The same line for people, also without a struct sending. name: NULL for a text; hash: in hex.
void sending_print(const char *name, uint64_t size, double seconds, const char *hash);

// What came of a transfer that has failed, also of one without a struct sending. file: NULL for a
// text.
struct sending_end {
	int code;
	const char *result, *text;
};
struct sending_end sending_end(enum endpoint_transfer_state state, const struct sent_file *file);
