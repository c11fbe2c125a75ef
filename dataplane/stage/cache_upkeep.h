// SPDX-License-Identifier: BSD-3-Clause
// Maintains the channel cache (table/cached_channels.h): copies of bound TURN channels, from which
// the XDP programs relay packets without a worker. The copies must follow each change of a channel
// or of its next hop. Only the worker that owns the channels calls this code.
#pragma once

#include <stdint.h>

struct worker;

enum {
	// A cache entry expires after this time unless the worker renews it. So the XDP program
	// stops relaying for a worker that hangs.
	CACHE_LEASE_MS = 3000,
	CACHE_SWEEP_MS = 500, // the periodic sweep renews each entry once in this time
	CACHE_HURRY_MS = 50,  // the sweep's period after a change of routes or neighbours
	CACHE_IDLE_MS = 10000,
	// A cache entry expires this much earlier than its channel or permission, because the
	// kernel's coarse clock lags by a tick. The worker relays the packets of that last
	// interval.
	CACHE_MARGIN_MS = 20,
};

// Updates the cache entries of the channels that were used or changed in this turn of the worker's
// loop. Also continues the periodic renewal of all entries. The worker must have a cache. Call it
// after the turn's packets have left, so that packets relayed by XDP do not overtake them.
//
// `now` is the TSC, and `kernel_ns` is the kernel's time from steer_cache_now. Read `kernel_ns`
// first, so that a pause between the two readings cannot make an entry expire too late.
void cache_upkeep(struct worker *worker, uint64_t now, uint64_t kernel_ns);
