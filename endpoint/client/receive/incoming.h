// SPDX-License-Identifier: BSD-3-Clause
// One thing that is being received: a text into memory, a file into a folder under a hidden name
// until it is whole. Ends with an event.
#pragma once

#include "endpoint/messages/live.h"
#include "lib/file/inbox.h"
#include "endpoint/client/relay/session.h"

struct incoming {
	// Set by the caller of incoming_begin.
	struct session_relay *relay; // NULL: unused

	uint64_t call;
	struct endpoint_peer from;
	struct live *live;
	const struct endpoint_offer *offer; // belongs to live
	struct inbox file;                  // or
	char *text;
	size_t text_size;
	uint64_t arrived;  // bytes
	uint64_t stall_at; // monotonic ms: the call ends then, unless more bytes arrive
	br_id id;          // of its BR_OFFER; 0: there was none
	bool asking;
	bool accepted;
	bool taken; // and not refused
	bool told;
	bool repeat; // of a message that was shown
};

// Handles an ENDPOINT_INVITE of a text message or file. Asks the user, and accepts or declines.
void incoming_begin(struct incoming *in, const struct handshake_identity *self,
	const struct endpoint_event *invite);
// Goes on with the user's answer. A no after a yes ends the transfer.
void incoming_answer(struct incoming *in, bool yes);
// True when it is over, one way or the other, and was told. The call is to stay a while, for a
// repetition of the last frame.
bool incoming_receive(struct incoming *in, const uint8_t *data, size_t size);
// Whether it has arrived whole, and was kept or shown.
bool incoming_is_kept(const struct incoming *in);
// Does what is due, and returns the time of the next tick. Closes the call and frees `in` if the
// transfer has stalled, or if it is over and the sender does not leave.
uint64_t incoming_tick(struct incoming *in);
// Frees; an unfinished file is removed, and that is told.
void incoming_end(struct incoming *in);
