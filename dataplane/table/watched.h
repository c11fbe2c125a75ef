// SPDX-License-Identifier: BSD-3-Clause
// The counters of the few allocations that an operator watches (stage/watch_count.h). They hold no
// address. Owner worker.
#pragma once

#include "dataplane/api/counters.h"
#include "dataplane/api/watch_messages.h"

constexpr unsigned WATCHED_PORT_BITS = 4096;

struct watched_allocation {
	uint64_t id;       // 0: free
	uint64_t began;    // TSC
	uint32_t slot;     // of the allocation; another one may have it by now
	uint32_t deadline; // the end of the lease
	uint64_t packets[API_DIRECTIONS], bytes[API_DIRECTIONS];
	uint64_t drops[STATS_DROP_COUNT];
};

struct watched {
	unsigned end; // no entry of the list at or behind it is in use
	// A filter with a bit for each client's port and relayed port, modulo its size. It spares
	// most drops of a flood the search through the list.
	uint64_t ports[WATCHED_PORT_BITS / 64];
	struct watched_allocation list[API_WATCHED_MAX];
};
