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
	// The worker rechecks and renews each cache entry at this interval.
	CACHE_SWEEP_MS = 500,
	// After a change of routes or neighbours, the worker rechecks all cache entries within this
	// time.
	CACHE_HURRY_MS = 50,
	CACHE_IDLE_MS = 10000,
	// A cache entry expires at least this long before its TURN channel or permission does. The
	// XDP programs read a coarse clock that lags by one jiffy, so they could otherwise relay
	// for too long. Once the entry has expired, the worker relays the packets itself.
	CACHE_MARGIN_MS = 20,
};

// Updates the cache entries of the channels that were used or changed since the last call. Each
// call also renews a share of all entries, so that none in use expires.
// - Call it only if the cache is enabled (worker->mappings->cached is not NULL).
// - Transmit the worker's pending packets first, or packets that XDP relays could overtake them.
// - `kernel_ns` is the kernel's time, from steer_cache_now, and `now` is the TSC. Read them in that
//   order, so that a delay between the readings cannot make an entry expire late.
void cache_upkeep(struct worker *worker, uint64_t now, uint64_t kernel_ns);
