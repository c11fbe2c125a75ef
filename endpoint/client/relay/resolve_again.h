// SPDX-License-Identifier: BSD-3-Clause
// Looks the names of one relay up again while a run goes on, in a thread of its own: a relay may
// have moved, and a resolver answer only later. On the loop's thread.
#pragma once

#include "endpoint/resolve.h"

struct resolve_again {
	struct uv_loop_s *loop;
	struct endpoint_contact_relay relay;
	struct endpoint_lookup *lookup; // NULL: none
	void (*found)(struct resolve_again *again, const struct endpoint_transport *addresses,
		size_t count);
	const struct operation *op; // for a loan; NULL: none
	void *context;
};

// Does nothing for a relay without a name or a loan, or while it is being looked up.
void resolve_again(struct resolve_again *again);
// `found` is not called any more.
void resolve_again_end(struct resolve_again *again);
