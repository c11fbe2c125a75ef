// SPDX-License-Identifier: BSD-3-Clause
// Keeps the channel cache (table/cached_channels.h) up to date. The cache is a table of bound TURN
// channels, which lets the XDP programs relay packets inside the kernel. An entry must be updated
// whenever its channel or its next hop changes. Only the worker (packet thread) that owns the
// channels calls this code.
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

// Updates the cache entries of all channels that were used or changed since the last call. Also
// renews some of the other entries, so that none expires while in use. The worker must have a
// cache.
//
// Call it after transmitting the worker's pending packets. Otherwise packets that XDP relays could
// overtake them.
//
// `now` is the TSC, and `kernel_ns` is the result of steer_cache_now. Read `kernel_ns` first: a
// delay between the two readings then makes entries expire early, never late.
void cache_upkeep(struct worker *worker, uint64_t now, uint64_t kernel_ns);
