// SPDX-License-Identifier: BSD-3-Clause
// Tracks one worker's entries in the channel cache (ebpf/cache.h). The cache is a table that lets
// the XDP programs relay packets inside the kernel, bypassing the worker (packet thread). All
// workers share that table. stage/cache_upkeep.c decides when to add and remove entries.
// - A "session" is a bound TURN channel. Each of its two directions can have one cache entry. No
//   entry outlives its session.
// - A "sweep" is a periodic pass that rechecks and renews all of the worker's entries. It runs in
//   small steps.
// - A "tick" is a unit of time of 1 to 4 ms (ticks.h).
//
// While workers run, only the owning worker uses struct cached_channels. The main lcore creates,
// configures and frees it while no worker runs.
#pragma once

#include "dataplane/table/limits.h"
#include "ebpf/cache_maps.h"

#include <stddef.h>
#include <stdint.h>

enum { CACHED_NOTES_MAX = 256 };

struct cached_channel {
	struct cache_entry *entry;
	uint32_t session;
	// When the worker last saw that XDP had used the entry, in ticks (ticks.h).
	uint32_t used_at;
	enum cache_direction direction;
};

// A queued request for cache_upkeep to add or update the cache entry for one direction of a
// session.
struct cached_note {
	uint32_t session;
	enum cache_direction direction;
};

// A network device (DPDK port) through which the XDP programs may send relayed packets.
struct cached_exit {
	// The network device's interface index; 0: the XDP programs cannot send through it.
	uint32_t ifindex;
	uint8_t tally;
	// True if packets that arrive on other devices may leave by this one (XDP_REDIRECT).
	bool redirects;
};

// The state of the periodic pass over all cache entries that renews them.
struct cached_sweep {
	// The index in cached_channels.list of the entry that the sweep checked last. The sweep
	// runs from the list's end to its start.
	uint32_t cursor;
	uint32_t length; // number of the worker's cache entries when the current sweep began
	uint32_t tick;   // time of the sweep's latest step, in ticks
	// The number of cache entries that still need a recheck after a routing change. The sweep
	// runs faster until this is 0.
	uint32_t hurried;
	// The routing table's change counter, as the sweep last read it. A different value means
	// that routes or neighbours have changed.
	uint32_t epochs;
	// A fraction of an entry that carries over to the sweep's next step, so that rounding down
	// does not slow the sweep. The unit is 1 / (ticks per sweep) of an entry.
	uint64_t credit;
};

struct cached_channels {
	const struct steer_cache *shared;
	// The worker's id + 1. Each cache entry that the worker adds is marked with this value.
	uint16_t owner;
	struct cached_exit exits[PORTS_MAX];
	struct cached_sweep sweep;
	uint32_t sessions;
	// Finds a session's entry in `list`: places[session][direction] - 1 is the entry's index. A
	// value of 0 means that there is no entry.
	uint32_t (*places)[CACHE_DIRECTIONS];
	uint32_t note_count;
	struct cached_note notes[CACHED_NOTES_MAX];
	uint32_t count;
	struct cached_channel list[CACHE_ENTRIES];
};

// Creates the state that tracks a worker's entries in the channel cache `shared`. `sessions` is the
// largest number of sessions that the worker can have. Returns NULL if out of memory.
struct cached_channels *cached_channels_create(
	const struct steer_cache *shared, uint16_t worker, uint32_t sessions);
// Wipes the worker's entries in the shared cache, and frees `cached`. Accepts NULL.
void cached_channels_free(struct cached_channels *cached);

// Returns the cache entry for that direction of the session, or NULL if there is none.
static inline struct cached_channel *cached_channels_find(
	struct cached_channels *cached, uint32_t session, enum cache_direction direction)
{
	const uint32_t place = cached->places[session][direction];
	return place ? &cached->list[place - 1] : NULL;
}

// Allocates a cache entry for one direction of a session. `from` is the entry's key: the addresses,
// ports and channel of the arriving packets. Returns NULL if the key's hash bucket is full. The
// entry relays nothing until cached_channel_write fills it.
struct cached_channel *cached_channels_add(struct cached_channels *cached, uint32_t session,
	enum cache_direction direction, const union cache_flow *from);
// Fills a cache entry: the XDP program applies `rewrite` to packets of the flow `from` until
// `expires`. If only `expires` changes, the entry stays usable during the write.
void cached_channel_write(const struct cached_channel *channel, const union cache_flow *from,
	const struct cache_rewrite *rewrite, uint64_t expires);
// Tells if the entry has relayed a packet since the last call.
bool cached_channel_was_used(const struct cached_channel *channel);
// Wipes and removes a cache entry. The last element of cached->list moves into the gap.
void cached_channels_remove(struct cached_channels *cached, struct cached_channel *channel);

// Queues sessions as candidates for the cache. The worker calls it after it has relayed their
// packets itself. Skips elements of `sessions` that are MAPPINGS_NONE (no session).
void cached_channels_offer(struct cached_channels *cached, enum cache_direction direction,
	const uint32_t *sessions, unsigned count);
// Notes that a session has changed, so that cache_upkeep updates its entries at the end of this
// turn of the worker's loop. `cached` may be NULL.
void cached_channels_changed(struct cached_channels *cached, uint32_t session);
// Wipes the session's entries. cached may be NULL.
void cached_channels_end(struct cached_channels *cached, uint32_t session);
