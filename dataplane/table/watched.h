// SPDX-License-Identifier: BSD-3-Clause
// The counters of the few allocations that an operator watches (stage/watch_count.h). They hold no
// address of a client or a peer. The owner worker writes them. Other workers read `end`, `ports`,
// `id` and `slot`, and add to `drops`, with relaxed atomics.
#pragma once

#include "dataplane/api/counters.h"
#include "dataplane/api/watch_messages.h"

constexpr unsigned WATCHED_PORT_BITS = 4096;
// The reasons of enum stats_drop, then those of enum front_drop.
constexpr unsigned WATCHED_DROPS = (unsigned)STATS_DROP_COUNT + FRONT_DROP_COUNT;

struct watched_allocation {
	uint64_t id;       // 0: free
	uint64_t began;    // TSC
	uint32_t slot;     // of the allocation; another one may have it by now
	uint32_t deadline; // the end of the lease
	uint64_t packets[API_DIRECTIONS], bytes[API_DIRECTIONS];
	uint64_t drops[WATCHED_DROPS];
	struct api_guard_rule blocks[API_WATCH_SIDES]; // as in the reading
	enum front_ending ending;
};

struct watched {
	unsigned end; // no entry of the list at or behind it is in use
	// A filter with a bit for each client's port and relayed port, modulo its size. It spares
	// most drops of a flood the search through the list.
	uint64_t ports[WATCHED_PORT_BITS / 64];
	struct watched_allocation list[API_WATCHED_MAX];
};
