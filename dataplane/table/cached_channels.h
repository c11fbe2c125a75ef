// SPDX-License-Identifier: BSD-3-Clause
// One worker's entries in the channel cache, from which the XDP programs relay packets without a
// worker (ebpf/cache.h). An entry is a copy of one direction of a session, which is a bound TURN
// channel. The entry is wiped when its session ends, at the latest. stage/cache_upkeep.c decides
// what is in the cache.
//
// Only the owning worker uses this struct. The main lcore creates and frees it, and sets its egress
// ports (`exits`), while no worker runs.
#pragma once

#include "dataplane/table/limits.h"
#include "ebpf/cache_maps.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { CACHED_NOTES_MAX = 256 };

struct cached_channel {
	struct cache_entry *entry;
	uint32_t session;
	uint32_t used_at; // tick at which the entry was last found used
	enum cache_direction direction;
};

// One direction of a channel whose cache entry must be added or updated (by cache_upkeep). Either
// the worker has relayed a packet that had no cache entry, or the entry is stale.
struct cached_note {
	uint32_t session;
	enum cache_direction direction;
};

// An egress port of the XDP programs.
struct cached_exit {
	uint32_t ifindex; // the port's interface; 0: the XDP programs cannot send through it
	uint8_t tally;
	bool redirects; // the XDP programs of other ports can redirect frames to this port
};

// The state of the periodic pass over all cache entries that renews them.
struct cached_sweep {
	uint32_t cursor; // index in `list` of the entry that was checked last; it counts down
	uint32_t length; // number of entries when this pass began
	uint32_t tick;   // time of the pass's last step
	// Entries that are still to be checked at a faster pace, because a next hop has changed.
	uint32_t hurried;
	uint32_t epochs; // the routing table's change counter at the last step
	// The fraction of an entry that the last step left unchecked, multiplied by the pass's
	// period in ticks. The next step adds it to its own share of the entries.
	uint64_t credit;
};

struct cached_channels {
	const struct steer_cache *shared;
	uint16_t owner; // worker number + 1, which marks its entries in the shared cache
	struct cached_exit exits[PORTS_MAX];
	struct cached_sweep sweep;
	uint32_t sessions;
	// For each session and direction, the index of its entry in `list` plus 1, or 0 if it has
	// no entry.
	uint32_t (*places)[CACHE_DIRECTIONS];
	uint32_t note_count;
	struct cached_note notes[CACHED_NOTES_MAX];
	uint32_t count;
	struct cached_channel list[CACHE_ENTRIES];
};

// Creates a worker's empty list of cache entries. `sessions` is the size of the worker's pool of
// channels. Returns NULL if out of memory.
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

// Claims a free cache entry in the hash bucket (set) of the flow `from`. The entry relays nothing
// until cached_channel_write fills it. Returns NULL if the bucket is full.
struct cached_channel *cached_channels_add(struct cached_channels *cached, uint32_t session,
	enum cache_direction direction, const union cache_flow *from);
// Fills a cache entry: the XDP program applies `rewrite` to packets of the flow `from` until
// `expires`. If only `expires` changes, the entry stays usable during the write.
void cached_channel_write(const struct cached_channel *channel, const union cache_flow *from,
	const struct cache_rewrite *rewrite, uint64_t expires);
// Tells if the entry has relayed a packet since the last call.
bool cached_channel_was_used(const struct cached_channel *channel);
// Wipes the entry. The list's last entry takes its position.
void cached_channels_remove(struct cached_channels *cached, struct cached_channel *channel);

// Notes the sessions whose packets the worker has relayed itself, as candidates for the cache.
// Skips elements of `sessions` that are MAPPINGS_NONE (no session).
void cached_channels_offer(struct cached_channels *cached, enum cache_direction direction,
	const uint32_t *sessions, unsigned count);
// Notes that a session has changed, so that cache_upkeep updates its entries at the end of this
// turn of the worker's loop. `cached` may be NULL.
void cached_channels_changed(struct cached_channels *cached, uint32_t session);
// Wipes the session's entries. cached may be NULL.
void cached_channels_end(struct cached_channels *cached, uint32_t session);
