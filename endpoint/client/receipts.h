// SPDX-License-Identifier: BSD-3-Clause
// Texts that come by boxes, and their receipts, which go by boxes, too: `relaycall listen` sends
// each by two boxes, over its own relay and two more to the sender's. A text that comes again was
// shown already; its receipts may have been lost.
#pragma once

#include "endpoint/io/box_way.h"
#include "endpoint/mesh/hidden_text.h"
#include "endpoint/messages/threaded.h"
#include "endpoint/client/session.h"

enum { RECEIPTS_OWED = 8 };

struct receipt {
	struct endpoint_peer to;
	struct box_relay relay;
	uint8_t message[THREADED_BOX_SIZE];
	size_t size;
};

// Zeros: none has come.
struct receipts {
	struct session_relay *own; // the relay that the last text has come by
	struct box_way *way;
	struct receipt owed[RECEIPTS_OWED];
	unsigned owed_count;
	uint64_t left_ms; // when one left last
};

// Sends a receipt as soon as it can. repeat: its text has come before.
void receipts_confirm(struct receipts *receipts, struct session_relay *relay,
	const struct receipt *receipt, bool repeat);
void receipts_end(struct receipts *receipts);
