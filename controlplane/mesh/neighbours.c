// SPDX-License-Identifier: BSD-3-Clause
// See neighbours.h.
#include "controlplane/mesh/private.h"

#include <sodium.h>
#include <string.h>

enum {
	SEEDS_REST_MS = 1000, // after the first failure; doubled with each
	SEEDS_REST_LAST_MS = 60000,
	RELAY_REST_MS = 60000, // the same for one of the book
	DOUBLED_MAX = 6,
};

static bool is_open(const struct mesh_core *core)
{
	return core->config->federation.mode == CONFIG_FEDERATION_OPEN;
}

// ---- who may be chosen ----

struct choice {
	const struct mesh_core *core;
	uint8_t families; // that we have addresses of
};

static struct choice choice_of(const struct mesh_core *core)
{
	struct choice choice = {.core = core};
	choice.families = mesh_families(core);
	return choice;
}

static bool is_neighbour(const struct mesh_core *core, const uint8_t *id)
{
	for (unsigned i = 0; i < MESH_NEIGHBOURS; i++)
		if (core->neighbours.list[i].set &&
			memcmp(core->neighbours.list[i].id, id, TRUNK_ID_SIZE) == 0)
			return true;
	return false;
}

static bool may_be_neighbour(const void *context, const struct mesh_entry *entry)
{
	const struct choice *choice = context;
	unsigned doubled = entry->failures < DOUBLED_MAX ? entry->failures : DOUBLED_MAX;
	return !entry->own && entry->families & choice->families &&
	       entry->full_ms <= choice->core->now_ms &&
	       (entry->failures == 0 || entry->tried_ms + ((uint64_t)RELAY_REST_MS << doubled) <
						choice->core->now_ms) &&
	       !is_neighbour(choice->core, entry->id);
}

// One that has not proven itself, or one that was lost: after a failure of the network between them
// two halves of a mesh find each other again by these.
static bool may_be_tried(const void *context, const struct mesh_entry *entry)
{
	const struct choice *choice = context;
	bool proven = mesh_book_is_proven(choice->core->book, entry);
	uint64_t rest = proven ? MESH_LOST_MS : MESH_TRIED_MS;
	return !entry->own && entry->families & choice->families &&
	       (!proven || entry->failures > 0) &&
	       (entry->tried_ms == 0 || entry->tried_ms + rest < choice->core->now_ms) &&
	       !mesh_find(choice->core, entry->id);
}

// A seed by chance. All of them rest together after a failure: there is nobody else to ask.
static const uint8_t *choose_seed(const struct mesh_core *core)
{
	const uint8_t *chosen = NULL;
	unsigned others = 0;
	if (core->now_ms < core->neighbours.seeds_ms)
		return NULL;
	for (unsigned i = 0; i < core->config->federation.seed_count; i++) {
		const uint8_t *key = core->config->federation.seeds[i].key;
		if (memcmp(key, core->key.public_key, TRUNK_ID_SIZE) != 0 &&
			!is_neighbour(core, key) && randombytes_uniform(++others) == 0)
			chosen = key;
	}
	return chosen;
}

static const uint8_t *choose(const struct mesh_core *core, unsigned place, bool *drawn)
{
	const struct choice choice = choice_of(core);
	const struct mesh_entry *entry = NULL;
	*drawn = false;
	if (place < MESH_NEIGHBOURS_SEEDS) {
		const uint8_t *seed = choose_seed(core);
		// Configured relays have trunks anyway, and are told of records as neighbours are.
		if (seed || core->config->federation.peer_count > place)
			return seed;
	} else if (place < MESH_NEIGHBOURS_SEEDS + MESH_NEIGHBOURS_OLDEST) {
		entry = mesh_book_oldest(core->book, may_be_neighbour, &choice);
	}
	*drawn = !entry;
	if (*drawn)
		entry = mesh_book_draw(core->book, may_be_neighbour, &choice);
	return entry ? entry->id : NULL;
}

// ---- neighbours ----

static bool is_seed(const struct mesh_core *core, const uint8_t *id)
{
	for (unsigned i = 0; i < core->config->federation.seed_count; i++)
		if (memcmp(core->config->federation.seeds[i].key, id, TRUNK_ID_SIZE) == 0)
			return true;
	return false;
}

static void release(struct mesh_core *core, struct mesh_neighbour *place)
{
	struct mesh_relay *relay = mesh_find(core, place->id);
	place->set = false;
	if (!relay)
		return;
	relay->neighbour = false;
	relay->wanted_ms = core->now_ms;
	if (relay->link)
		relay->link->gets_updates = relay->peer;
}

static void look_after(struct mesh_core *core, struct mesh_neighbour *place)
{
	struct mesh_relay *relay = mesh_find(core, place->id);
	if (relay && (relay->live || relay->dial || relay->failures == 0) &&
		!(relay->link && relay->link->lies)) {
		relay->wanted_ms = core->now_ms + MESH_KEPT_MS;
		core->neighbours.settled &= relay->heard;
		if (relay->heard && is_seed(core, place->id))
			core->neighbours.seeds_failed = 0;
		return;
	}
	if (is_seed(core, place->id)) {
		uint64_t rest = (uint64_t)SEEDS_REST_MS << core->neighbours.seeds_failed;
		if (core->neighbours.seeds_failed < DOUBLED_MAX)
			core->neighbours.seeds_failed++;
		core->neighbours.seeds_ms =
			core->now_ms + (rest < SEEDS_REST_LAST_MS ? rest : SEEDS_REST_LAST_MS);
	}
	release(core, place);
}

static void take_neighbour(struct mesh_core *core, unsigned i)
{
	struct mesh_neighbour *place = &core->neighbours.list[i];
	bool drawn;
	const uint8_t *id = choose(core, i, &drawn);
	if (!id)
		return;
	memcpy(place->id, id, sizeof(place->id));
	struct mesh_relay *relay = mesh_reach(core, place->id, core->now_ms + MESH_TRIAL_UP_MS);
	if (!relay)
		return;
	place->set = relay->neighbour = true;
	place->since_ms = core->now_ms;
	place->recent = core->gossip.recent;
	place->among = drawn ? core->book->count : 0;
	if (relay->link)
		mesh_gossip_befriend(&core->gossip, relay->link);
}

// Relays that many have chosen tell only some of them of records, and do not say so. Seeds are
// kept, as they are asked what they know.
static void replace_full(struct mesh_core *core)
{
	for (unsigned i = 0; i < MESH_NEIGHBOURS; i++) {
		struct mesh_neighbour *place = &core->neighbours.list[i];
		const struct mesh_relay *relay = place->set ? mesh_find(core, place->id) : NULL;
		if (!relay || !relay->link || relay->link->tells || is_seed(core, place->id) ||
			core->gossip.recent - place->recent < MESH_TELLS)
			continue;
		struct mesh_entry *entry = mesh_book_find(core->book, place->id, TRUNK_ID_SIZE);
		if (!entry)
			continue;
		entry->full_ms = core->now_ms + MESH_FULL_MS;
		release(core, place);
	}
}

// Replaces one neighbour that was drawn while the book was still coming. The first records are of
// one relay's choice, and that relay would have chosen all neighbours.
static void replace_early(struct mesh_core *core)
{
	for (unsigned i = 0; i < MESH_NEIGHBOURS; i++) {
		struct mesh_neighbour *place = &core->neighbours.list[i];
		if (place->set && place->among > 0 &&
			core->book->count >= place->among * MESH_GROWN &&
			core->now_ms < place->since_ms + MESH_YOUNG_MS) {
			release(core, place);
			return;
		}
	}
}

// The drawn one that has been there for the longest time.
static void replace_one(struct mesh_core *core)
{
	struct mesh_neighbour *oldest = NULL;
	for (unsigned i = MESH_NEIGHBOURS_SEEDS + MESH_NEIGHBOURS_OLDEST; i < MESH_NEIGHBOURS;
		i++) {
		struct mesh_neighbour *place = &core->neighbours.list[i];
		if (place->set && (!oldest || place->since_ms < oldest->since_ms))
			oldest = place;
	}
	if (oldest)
		release(core, oldest);
}

static bool may_be_dialled(const void *context, const struct mesh_entry *entry)
{
	const struct choice *choice = context;
	return may_be_neighbour(context, entry) && !mesh_find(choice->core, entry->id);
}

// If all have proven themselves, any of them is asked what it knows. So a relay whose neighbours
// all keep something from it does not stay without it.
static void try_one(struct mesh_core *core)
{
	const struct choice choice = choice_of(core);
	struct mesh_entry *entry = mesh_book_draw(core->book, may_be_tried, &choice);
	if (!entry)
		entry = mesh_book_draw(core->book, may_be_dialled, &choice);
	if (!entry)
		return;
	entry->tried_ms = core->now_ms;
	mesh_reach(core, entry->id, core->now_ms + MESH_TRIAL_UP_MS);
}

// Half as much again, or half less.
static uint64_t about(uint64_t ms)
{
	return ms / 2 + randombytes_uniform((uint32_t)ms);
}

void mesh_neighbours_tick(struct mesh_core *core)
{
	struct mesh_neighbours *neighbours = &core->neighbours;
	if (core->now_ms < neighbours->next_ms)
		return; // the loop may turn a thousand times a second
	neighbours->next_ms = core->now_ms + MESH_LOOK_MS;
	neighbours->settled = true;
	replace_full(core);
	replace_early(core);
	for (unsigned i = 0; i < MESH_NEIGHBOURS; i++) {
		if (neighbours->list[i].set && !is_open(core))
			release(core, &neighbours->list[i]);
		if (neighbours->list[i].set)
			look_after(core, &neighbours->list[i]);
		if (!neighbours->list[i].set && is_open(core) && !core->draining)
			take_neighbour(core, i);
		neighbours->settled &= neighbours->list[i].set;
	}
	if (neighbours->replace_ms == 0)
		neighbours->replace_ms = core->now_ms + about(MESH_REPLACE_MS);
	if (!is_open(core) || core->draining)
		return;
	if (core->now_ms >= neighbours->replace_ms) {
		neighbours->replace_ms = core->now_ms + MESH_REPLACE_MS;
		replace_one(core);
	}
	if (core->now_ms >= neighbours->trial_ms) {
		neighbours->trial_ms = core->now_ms + about(MESH_TRIAL_MS);
		try_one(core);
	}
}

// ---- links ----

static unsigned guests(const struct mesh_core *core)
{
	unsigned count = 0;
	for (unsigned i = 0; i < core->relay_count; i++) {
		const struct mesh_relay *relay = core->relays[i];
		count += relay->link && relay->link->gets_updates && !relay->peer &&
			 !relay->neighbour;
	}
	return count;
}

void mesh_neighbours_link(struct mesh_core *core, struct mesh_relay *relay)
{
	bool wanted = relay->heard && relay->live && is_open(core);
	if (relay->link && !wanted) {
		mesh_gossip_leave(&core->gossip, relay->link);
		relay->link = NULL;
	} else if (!relay->link && wanted) {
		bool chosen = relay->peer || relay->neighbour;
		// Also one that is only tried is asked what it knows.
		relay->link = mesh_gossip_join(&core->gossip, relay,
			chosen || (!relay->ours && guests(core) < MESH_NEIGHBOURS_GUESTS),
			chosen || relay->ours);
	}
}
