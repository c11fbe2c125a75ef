// SPDX-License-Identifier: BSD-3-Clause
// See cached_channels.h.
#include "dataplane/table/cached_channels.h"

#include "dataplane/table/memory.h"

#include <assert.h>
#include <stdatomic.h>
#include <string.h>

static_assert((int)PORTS_MAX <= (int)CACHE_EXITS && (int)WORKERS_MAX <= (int)CACHE_WORKERS,
	"each has its tallies");

struct cached_channels *cached_channels_create(
	const struct steer_cache *shared, uint16_t worker, uint32_t sessions)
{
	struct cached_channels *cached = table_pages_take(1, sizeof(*cached));
	if (cached == NULL)
		return NULL;
	cached->shared = shared;
	cached->owner = (uint16_t)(worker + 1);
	cached->sessions = sessions;
	cached->places = table_pages_take(sessions, sizeof(*cached->places));
	if (cached->places != NULL)
		return cached;
	table_pages_drop(cached, 1, sizeof(*cached));
	return NULL;
}

void cached_channels_free(struct cached_channels *cached)
{
	if (cached == NULL)
		return;
	while (cached->count > 0)
		cached_channels_remove(cached, &cached->list[cached->count - 1]);
	table_pages_drop(cached->places, cached->sessions, sizeof(*cached->places));
	table_pages_drop(cached, 1, sizeof(*cached));
}

// ---- entries ----

static void write_begin(struct cache_entry *entry)
{
	__atomic_store_n(&entry->sequence, entry->sequence + 1, __ATOMIC_RELAXED);
	atomic_thread_fence(memory_order_release);
}

static void write_end(struct cache_entry *entry)
{
	__atomic_store_n(&entry->sequence, entry->sequence + 1, __ATOMIC_RELEASE);
}

static bool claim(struct cache_entry *entry, uint16_t owner)
{
	uint16_t none = 0;
	return __atomic_load_n(&entry->owner, __ATOMIC_RELAXED) == 0 &&
	       __atomic_compare_exchange_n(
		       &entry->owner, &none, owner, false, __ATOMIC_ACQUIRE, __ATOMIC_RELAXED);
}

struct cached_channel *cached_channels_add(struct cached_channels *cached, uint32_t session,
	enum cache_direction direction, const union cache_flow *from)
{
	struct cache_set *set = &cached->shared->sets[cache_set_of(from)];
	for (unsigned way = 0; way < CACHE_WAYS; way++) {
		if (!claim(&set->ways[way], cached->owner))
			continue;
		struct cached_channel *channel = &cached->list[cached->count++];
		*channel = (struct cached_channel){
			.entry = &set->ways[way], .session = session, .direction = direction};
		cached->places[session][direction] = cached->count;
		return channel;
	}
	return NULL;
}

void cached_channel_write(const struct cached_channel *channel, const union cache_flow *from,
	const struct cache_rewrite *rewrite, uint64_t expires)
{
	struct cache_entry *entry = channel->entry;
	__atomic_store_n(&entry->expires, expires, __ATOMIC_RELAXED);
	// NOLINTNEXTLINE(bugprone-suspicious-memory-comparison): it has no padding
	if (memcmp(&entry->rewrite, rewrite, sizeof(*rewrite)) == 0)
		return;
	write_begin(entry);
	entry->from = *from;
	entry->rewrite = *rewrite;
	write_end(entry);
}

bool cached_channel_was_used(const struct cached_channel *channel)
{
	return __atomic_exchange_n(&channel->entry->used, 0, __ATOMIC_RELAXED);
}

void cached_channels_remove(struct cached_channels *cached, struct cached_channel *channel)
{
	struct cache_entry *entry = channel->entry;
	struct cached_channel *last = &cached->list[--cached->count];
	write_begin(entry);
	table_memory_wipe(&entry->used, sizeof(*entry) - offsetof(struct cache_entry, used));
	write_end(entry);
	__atomic_store_n(&entry->owner, 0, __ATOMIC_RELEASE);
	cached->places[last->session][last->direction] = (uint32_t)(channel - cached->list) + 1;
	cached->places[channel->session][channel->direction] = 0;
	*channel = *last;
	table_memory_wipe(last, sizeof(*last));
}

// ---- sessions ----

static bool note(struct cached_channels *cached, uint32_t session, enum cache_direction direction)
{
	if (cached->note_count == CACHED_NOTES_MAX)
		return false;
	cached->notes[cached->note_count++] = (struct cached_note){session, direction};
	return true;
}

void cached_channels_offer(struct cached_channels *cached, enum cache_direction direction,
	const uint32_t *sessions, unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		if (sessions[i] < cached->sessions && !cached->places[sessions[i]][direction])
			note(cached, sessions[i], direction);
}

void cached_channels_changed(struct cached_channels *cached, uint32_t session)
{
	for (enum cache_direction d = 0; cached != NULL && d < CACHE_DIRECTIONS; d++) {
		struct cached_channel *channel = cached_channels_find(cached, session, d);
		if (channel != NULL && !note(cached, session, d))
			cached_channels_remove(cached, channel);
	}
}

void cached_channels_end(struct cached_channels *cached, uint32_t session)
{
	for (enum cache_direction d = 0; cached != NULL && d < CACHE_DIRECTIONS; d++) {
		struct cached_channel *channel = cached_channels_find(cached, session, d);
		if (channel != NULL)
			cached_channels_remove(cached, channel);
	}
}
