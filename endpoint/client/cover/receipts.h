// SPDX-License-Identifier: BSD-3-Clause
// Texts that come by boxes, and their receipts, which go by boxes, too: `relaycall listen` sends
// each by two boxes, over its own relay and two more to the sender's. A text that comes again was
// shown already; its receipts may have been lost.
#pragma once

#include "endpoint/io/box_way.h"
#include "endpoint/mesh/hidden_text.h"
#include "endpoint/messages/threaded.h"
#include "endpoint/client/relay/session.h"

enum { RECEIPTS_OWED = 32 };

struct receipt {
	struct endpoint_peer to;
	struct box_relay relay;
	uint8_t message[THREADED_BOX_SIZE];
};

// Zeros: none has come.
struct receipts {
	struct session_relay *own; // the relay that the last text has come by
	struct box_way *way;
	struct receipt owed[RECEIPTS_OWED];
	unsigned owed_count;
	bool unsent;            // the last one that was taken found no path
	uint64_t left_ms;       // when one left last
	uint64_t cover_wait_ms; // not 0: receipts wait about so long at most for receipts_take
};

// Sends a receipt as soon as it can. repeat: its text has come before.
void receipts_confirm(struct receipts *receipts, struct session_relay *relay,
	const struct receipt *receipt, bool repeat);
// Takes out the oldest receipt, for cover traffic. Returns false if none waits.
bool receipts_take(struct receipts *receipts, struct receipt *out);
void receipts_end(struct receipts *receipts);
// Opens boxes that begin at a relay of the listener. Returns 0 or a negative errno.
[[nodiscard]] int receipts_open_way(struct box_way **out, const struct session_relay *relay,
	const struct hidden_boxes_calls *calls);
