// SPDX-License-Identifier: BSD-3-Clause
// One thing that is being received: a text into memory, a file into a folder under a hidden name
// until it is whole. Ends with what is told on stdout.
#pragma once

#include "endpoint/account/contacts.h"
#include "endpoint/relaycall/inbox.h"
#include "endpoint/relaycall/session.h"
#include "endpoint/transfer.h"

struct incoming {
	struct session_relay *relay;
	uint64_t call; // 0: unused
	struct endpoint_peer from;
	struct endpoint_offer offer;
	struct endpoint_transfer *transfer;
	struct inbox file; // or
	char *text;
	size_t text_size;
	uint64_t arrived;  // bytes
	uint64_t stall_at; // monotonic ms: the call ends then, unless more bytes arrive
	bool told, refused;
};

// Whether the options allow what is offered: a folder is given, and the size is within the limit.
bool incoming_takes(const struct session *session, const struct endpoint_offer *offer);

// Makes room for the offer of a call. False: none can be made, said on stderr. Where the reason is
// the folder's or the limit's, said as well, the call is to be accepted all the same: the sender
// learns the reason in it.
bool incoming_begin(struct incoming *in, struct session_relay *relay, uint64_t call,
	const struct endpoint_peer *from, const struct endpoint_offer *offer);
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
