// SPDX-License-Identifier: BSD-3-Clause
// A stage that measures the round trips to the user's relays.
#pragma once

#include "endpoint/client/base/operation.h"

struct nearest_relay {
	struct endpoint_contact_relay card;
	unsigned round_trip_ms;
	bool is_first; // it is the user's first relay already
};

// The start of an operation's struct.
struct nearest {
	struct operation op;
	bool with_listed; // also measures the relays that the user's relays list
	// Returns the stage's result. relay NULL: none answers by UDP.
	int (*take)(struct nearest *nearest, const struct nearest_relay *relay);
	struct relaymap_driver *driver;
	int64_t ids[OPERATION_ITS]; // of our relays in the map
};

// Begins the stage. op->self is set.
void nearest_start(struct operation *op);
// Emits a BR_NOTICE with the relay and its round trip.
void nearest_tell(struct operation *op, const struct nearest_relay *relay, bool changed);
