// SPDX-License-Identifier: BSD-3-Clause
// Which relay is the one. The choice is kept: round trips change with every queue on the way, and
// each change costs a registration. The first choice is made when those that are not much slower
// than the first to answer have answered, too.
#include "endpoint/relaymap/private.h"

enum { FIRST_CHOICE_MS = 100 };

static uint32_t rtt_of(const struct map_relay *relay)
{
	const struct map_address *fastest = map_fastest(relay);
	return fastest == NULL ? UINT32_MAX : map_address_rtt(fastest);
}

// In the middle of a measurement its shortest round trip is not known yet.
static bool is_measured(const struct map_relay *relay)
{
	for (size_t i = 0; i < relay->address_count; i++)
		if (map_address_answers(&relay->addresses[i]) && relay->addresses[i].left > 0)
			return false;
	return true;
}

// Answers, and not only until a moment ago.
static bool is_well(const struct relaymap *map, const struct map_relay *relay)
{
	const struct map_address *fastest = map_fastest(relay);
	return fastest != NULL &&
	       (fastest->asked_at == ENDPOINT_NEVER || map->now < fastest->asked_at + MAP_RETRY_MS);
}

static bool is_before(const struct map_relay *a, const struct map_relay *b)
{
	uint32_t x = rtt_of(a), y = rtt_of(b);
	if (x != y)
		return x < y;
	return a->source != b->source ? a->source < b->source : a->id < b->id;
}

static struct map_relay *best(struct relaymap *map)
{
	struct map_relay *found = NULL;
	for (unsigned i = 0; i < RELAYMAP_RELAYS_MAX; i++) {
		struct map_relay *relay = &map->relays[i];
		if (relay->id != 0 && is_well(map, relay) && is_measured(relay) &&
			(found == NULL || is_before(relay, found)))
			found = relay;
	}
	return found;
}

bool relaymap_is_better(uint32_t rtt_ms, uint32_t than_ms)
{
	return rtt_ms + RELAYMAP_BETTER_MS <= than_ms &&
	       (uint64_t)rtt_ms * 3 <= (uint64_t)than_ms * 2;
}

static bool settled(const struct relaymap *map)
{
	for (unsigned i = 0; i < RELAYMAP_RELAYS_MAX; i++) {
		const struct map_relay *relay = &map->relays[i];
		if (relay->id != 0 &&
			(map_measure_open(map, relay) ||
				(relay->ask.active &&
					map->now < relay->ask.began_at + MAP_SETTLED_MS)))
			return false;
	}
	return true;
}

static void choose(struct relaymap *map, bool all_known)
{
	struct map_relay *found = best(map), *chosen = map->chosen;
	if (found == NULL || found == chosen)
		return;
	if (chosen == NULL) {
		if (map->choose_at == ENDPOINT_NEVER)
			map->choose_at = map->now + FIRST_CHOICE_MS;
		if (all_known || map->choose_at <= map->now)
			map->chosen = found;
	} else if (map_fastest(chosen) == NULL) {
		if (map->patience <= map->now)
			map->chosen = found;
	} else if (is_measured(chosen) && relaymap_is_better(rtt_of(found), rtt_of(chosen))) {
		map->chosen = found;
	}
}

static void tell(struct relaymap *map, const struct relaymap_event *event)
{
	if (map->output.event != NULL)
		map->output.event(map->output.context, event);
}

void map_choose(struct relaymap *map)
{
	bool all_known = settled(map);
	choose(map, all_known);
	uint32_t chosen = map->chosen == NULL ? 0 : map->chosen->id, before = map->told_chosen;
	bool tell_settled = all_known && map->unsettled;
	if (tell_settled)
		map->unsettled = false;
	if (chosen != before) {
		map->told_chosen = chosen;
		tell(map, &(struct relaymap_event){RELAYMAP_CHOSEN, chosen, before});
	}
	if (tell_settled)
		tell(map, &(struct relaymap_event){.type = RELAYMAP_SETTLED, .chosen = chosen});
}

uint64_t map_choose_deadline(const struct relaymap *map)
{
	uint64_t deadline = ENDPOINT_NEVER;
	if (map->chosen == NULL && map->choose_at > map->now)
		deadline = map->choose_at;
	if (map->chosen != NULL && map->patience > map->now && map_fastest(map->chosen) == NULL)
		deadline = map->patience;
	for (unsigned i = 0; map->unsettled && i < RELAYMAP_RELAYS_MAX; i++) {
		const struct map_ask *ask = &map->relays[i].ask;
		uint64_t until = ask->began_at + MAP_SETTLED_MS;
		if (ask->active && until > map->now && until < deadline)
			deadline = until;
	}
	return deadline;
}

// ---- showing ----

static struct relaymap_entry entry_of(const struct relaymap *map, const struct map_relay *relay)
{
	const struct map_address *fastest = map_fastest(relay);
	struct relaymap_entry entry = {
		.id = relay->id,
		.source = relay->source,
		.relay = {.has_key = relay->has_key, .address_count = relay->address_count},
		.chosen = relay == map->chosen,
		.answers = fastest != NULL,
		.answered_at = ENDPOINT_NEVER,
		.told_at = relay->told_at,
		.key_told = relay->key_told,
		.other_key = relay->other_key,
	};
	memcpy(entry.relay.name, relay->name, sizeof(relay->name));
	memcpy(entry.relay.region, relay->region, sizeof(relay->region));
	memcpy(entry.relay.key, relay->key, sizeof(relay->key));
	memcpy(entry.claimed_key, relay->claimed_key, sizeof(relay->claimed_key));
	for (size_t i = 0; i < relay->address_count; i++) {
		uint64_t at = relay->addresses[i].answered_at;
		entry.relay.addresses[i] = relay->addresses[i].transport;
		if (at != ENDPOINT_NEVER &&
			(entry.answered_at == ENDPOINT_NEVER || at > entry.answered_at))
			entry.answered_at = at;
	}
	if (fastest != NULL) {
		entry.fastest = (size_t)(fastest - relay->addresses);
		entry.rtt_ms = map_address_rtt(fastest);
	}
	return entry;
}

size_t relaymap_list(
	const struct relaymap *map, struct relaymap_entry out[static RELAYMAP_RELAYS_MAX])
{
	const struct map_relay *sorted[RELAYMAP_RELAYS_MAX] = {NULL};
	size_t count = 0;
	for (unsigned i = 0; i < RELAYMAP_RELAYS_MAX; i++) {
		const struct map_relay *relay = &map->relays[i];
		if (relay->id == 0)
			continue;
		size_t at = count++;
		for (; at > 0 && is_before(relay, sorted[at - 1]); at--)
			sorted[at] = sorted[at - 1];
		sorted[at] = relay;
	}
	for (size_t i = 0; i < count; i++)
		out[i] = entry_of(map, sorted[i]);
	return count;
}
