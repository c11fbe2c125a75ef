// SPDX-License-Identifier: BSD-3-Clause
// Relays TURN's data by its entry in the flow cache (table/flow_cache.h): the fast path. A packet
// without a usable entry goes on to classify, unchanged. Owner worker.
#pragma once

#include "dataplane/stage/pass.h"

// Tells if an entry may be used now. pair: NULL, unless it is one.
bool flow_is_usable(struct pass *pass, const struct flow_entry *flow, const struct flow_pair *pair);

// Applies the bandwidth limits to the n-th of pass->flows, and relays it by a usable entry. Returns
// false if it is unchanged, and has to take the general path.
bool flow_relay_one(
	struct pass *pass, unsigned n, const struct flow_entry *flow, const struct flow_pair *pair);
