// SPDX-License-Identifier: BSD-3-Clause
// The browsers' mix (relayload/mix.h) in a world of a carrier's server. Each client has a random
// worker, as RSS gives it. So two clients of one call may need a hand-off. A peer's packets come to
// the owner.
#pragma once

#include "perf/world/mapping_world.h"

// The senders whose packets come to one worker.
struct browser_senders {
	struct browser_sender *all;
	unsigned count;
};

// Installs the calls in a world of the kind WORLD_EMPTY, and fills in each worker's senders. The
// caller frees their `all`.
void browser_world_install(
	struct mapping_world *world, unsigned calls, struct browser_senders *senders);
// Makes *mbuf the packet that a random number chooses. Returns false if it chooses none; that gives
// each sender its share.
bool browser_world_frame(const struct mapping_world *world, const struct browser_senders *senders,
	uint64_t random, struct rte_mbuf *mbuf);

// Leaves only the ends of calls between two clients.
void browser_world_keep_pairs(struct browser_senders *senders);
