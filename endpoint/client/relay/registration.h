// SPDX-License-Identifier: BSD-3-Clause
// Reports that a relay has registered the client, or why it refuses.
#pragma once

#include "endpoint/client/relay/way_words.h"

// Whether the same request may be granted after a while.
bool refusal_may_pass(const struct endpoint_event *event);
// Reports an ENDPOINT_REFUSED, once as long as it stays the same. True: waiting does not
// help, unless something changes here or there.
bool refusal_tell(struct operation *op, const char *relay, const struct endpoint_event *event);

struct phone;

// Returns the seed of an activity that `shown` announces, as presence_seed does.
uint64_t registration_seed(struct operation *op, int shown, unsigned what);
// Registers a listener with that seed, so that a crash uses up no place at the relay.
// number: of the relay.
void registration_begin(struct endpoint *core, uint64_t seed, size_t number);
void registration_begin_phone(struct phone *phone, uint64_t seed);

enum { REGISTRATION_SEEN_SIZE = 64 };

// Emits BR_REGISTERED for a new lease or a new address. Only a new address has a description.
// seen_as: the last address that was reported, or "".
void registration_report(struct operation *op, const char *relay,
	const struct relay_way_report *way, const struct endpoint_event *event,
	char seen_as[static REGISTRATION_SEEN_SIZE]);
