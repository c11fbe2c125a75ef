// SPDX-License-Identifier: BSD-3-Clause
// Looks up the relays of an operation without blocking the loop.
#pragma once

#include "endpoint/client/base/operation.h"

// Returns which of two relays (0 or 1) has `at` as its first IP address and port, or -1 if neither
// has.
// first: 0 searches the user's two relays, and OPERATION_ITS searches the contact's.
int operation_relay_at(
	const struct operation *op, unsigned first, const struct endpoint_transport *at);
// Starts a stage that resolves the host names of relays, and then calls `done`. The results replace
// those of any earlier lookup.
// set: a bit mask of the relays to resolve. Bit n selects op->relays[n].
// patient: if true, retries until one relay resolves. If false, tries once, and also resolves the
// STUN server op->stun.
void operation_lookup(
	struct operation *op, unsigned set, bool patient, void (*done)(struct operation *op));
// Resolves the relays in `set` in parallel with the current stage. Retries until one resolves, and
// then calls `done`. The current stage must not use op->timer, and must call
// operation_lookup_cancel before it ends.
void operation_lookup_beside(
	struct operation *op, unsigned set, void (*done)(struct operation *op));
void operation_lookup_cancel(struct operation *op);
