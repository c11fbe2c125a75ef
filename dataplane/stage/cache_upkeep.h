// SPDX-License-Identifier: BSD-3-Clause
// Keeps the channel cache of the XDP programs (table/cached_channels.h) in step with a worker's
// bound channels ("sessions") and next hops. Only the worker that owns the channels calls it.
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

// Updates the cache entries of the channels that were noted in this turn of the loop, and continues
// the periodic renewal. The worker must have a cache. Call it after the turn's packets have left,
// so that packets relayed by XDP do not overtake them. `kernel_ns` is the result of
// steer_cache_now. Read it before `now`, so that a pause between the two cannot lengthen a
// lifetime.
void cache_upkeep(struct worker *worker, uint64_t now, uint64_t kernel_ns);
