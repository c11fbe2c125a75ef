// SPDX-License-Identifier: BSD-3-Clause
// Look-ups that perf/path.c puts in the place of the worker's own. A program that uses them wraps
// flow_cache_fetch, leases_burst_find and leases_burst_read.
#pragma once

#include "perf/world/mapping_world.h"

enum look_up {
	LOOK_UP_OURS,
	LOOK_UP_HASH, // rte_hash: lock-free readers, bulk look-up, the same keys and entries
	LOOK_UP_NONE, // the entry is known beforehand and warm: parsing and rewriting alone
	// The flow's entry or the lease is known beforehand, but cold. The worker hashes the key
	// and fetches both cache lines. It searches no bucket and asks no seqlock.
	LOOK_UP_BARE,
	LOOK_UPS,
};

extern const char *const look_up_names[LOOK_UPS];
extern enum look_up look_up; // that the stages use

// Prepares the look-ups of channels. Ends the program when memory does not do.
void look_ups_open(struct mapping_world *world);
void look_ups_close(void);
// Tells the look-up which mappings the next burst has, and their ways. Call it outside of the
// clock.
void look_ups_know(const struct mapping_world *world, const uint32_t which[static BURST_MAX],
	const enum world_way ways[static BURST_MAX]);
