// SPDX-License-Identifier: BSD-3-Clause
// Texts that come by boxes, and their receipts, which go by boxes, too: `relaycall listen` sends
// each by two boxes, over its own relay and two more to the sender's. A text that comes again was
// shown already; its receipts may have been lost.
#pragma once

#include "endpoint/io/box_way.h"
#include "endpoint/mesh/hidden_text.h"
#include "endpoint/client/session.h"

enum { RECEIPTS_OWED = 8, RECEIPTS_SEEN = 64 };

// Zeros: none has come.
struct receipts {
	struct session_relay *own; // the relay that the last text has come by
	struct box_way *way;
	struct receipt {
		struct endpoint_peer to;
		struct box_relay relay;
		uint8_t id[HIDDEN_TEXT_ID];
	} owed[RECEIPTS_OWED];
	unsigned owed_count;
	uint64_t left_ms; // when one left last
	uint8_t seen[RECEIPTS_SEEN][HIDDEN_TEXT_ID];
	unsigned seen_count;
};

// Tells whether that text was shown already.
bool receipts_seen(const struct receipts *receipts, const struct hidden_text *text);
// Notes that a text from that peer has been shown, and sees to its receipt.
void receipts_confirm(struct receipts *receipts, struct session_relay *relay,
	const struct endpoint_peer *from, const struct hidden_text *text);
void receipts_end(struct receipts *receipts);
