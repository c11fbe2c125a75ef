// SPDX-License-Identifier: BSD-3-Clause
// Routes to relays that are reachable only through another relay: id -> trunk to the next hop. The
// control plane sets them (API_RELAY_SET). Main writes, any worker reads. A route holds its trunk's
// generation, so it ends with that trunk.
#pragma once

#include "dataplane/table/relay_ids.h"
#include "dataplane/table/sequence.h"

enum { RELAY_WAYS_MAX = 4096 };

struct relay_way {
	_Atomic uint32_t sequence;
	uint32_t slot;       // of the trunk to the next hop
	uint16_t generation; // 0: free
	uint8_t hops;        // distance to the relay; 1: the trunk ends there
	uint8_t reserved[5];
	uint8_t id[RELAY_ID_SIZE];
};
static_assert(sizeof(struct relay_way) == 32, "half a cache line");

struct relay_ways {
	struct relay_ids ids;
	struct relay_way *ways;
	uint32_t used; // main: rw
};

// Allocates the table. Returns false without memory.
[[nodiscard]] bool relay_ways_open(struct relay_ways *ways);
void relay_ways_close(struct relay_ways *ways);

// Copies the route to a relay. Returns false if there is none. Any worker.
bool relay_ways_find(const struct relay_ways *ways, const uint8_t id[static RELAY_ID_SIZE],
	struct relay_way *out);

// Sets a route, or removes it if way->generation is 0. Returns 0 or -ENOSPC. Main lcore.
int relay_ways_set(struct relay_ways *ways, const struct relay_way *way);
