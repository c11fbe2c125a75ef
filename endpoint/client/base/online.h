// SPDX-License-Identifier: BSD-3-Clause
// Tracks whether a relay of the user answers, and emits BR_ONLINE. It does so only while br_receive
// runs, because nothing else would notice that a relay is back.
#pragma once

#include "endpoint/client/base/operation.h"

// Zeros: nothing is known.
struct online {
	unsigned silent; // a bit for each relay
	bool is_known, is_lost;
};

// Notes the outcome of a connection to one of the user's `count` relays.
void online_note(struct operation *op, unsigned relay, size_t count, bool answers);
// Returns true if the last connection to each relay has failed.
bool online_is_lost(const struct operation *op);
