// SPDX-License-Identifier: BSD-3-Clause
// Which relays there are, by whose word. A relay is known again by its key, or else by an address
// that no other key stands against; never by its name, which anybody can use. Configuration, card
// and relay stand above each other: who is above decides about key and addresses, who is below
// fills in what is missing, and what contradicts is shown and not taken.
#include "endpoint/relaymap/private.h"

#include <errno.h>

// And whom it alone has named.
void map_forget(struct relaymap *map, struct map_relay *relay)
{
	uint64_t bit = map_bit(map, relay);
	for (unsigned i = 0; i < RELAYMAP_RELAYS_MAX; i++) {
		struct map_relay *other = &map->relays[i];
		if ((other->tellers & bit) == 0)
			continue;
		other->tellers &= ~bit;
		if (other->tellers == 0 && other->source == RELAYMAP_TOLD)
			map_forget(map, other);
	}
	if (relay == map->chosen)
		map->chosen = NULL;
	memset(relay, 0, sizeof(*relay));
}

// ---- finding ----

static bool has_address(const struct map_relay *relay, const struct endpoint_transport *transport)
{
	for (size_t i = 0; i < relay->address_count; i++)
		if (transport_same(&relay->addresses[i].transport, transport))
			return true;
	return false;
}

static bool shares_address(const struct map_relay *relay, const struct relaymap_relay *with)
{
	for (size_t i = 0; i < with->address_count; i++)
		if (has_address(relay, &with->addresses[i]))
			return true;
	return false;
}

struct map_relay *map_known_as(struct relaymap *map, const struct relaymap_relay *is)
{
	struct map_relay *by_address = NULL;
	for (unsigned i = 0; i < RELAYMAP_RELAYS_MAX; i++) {
		struct map_relay *relay = &map->relays[i];
		if (relay->id == 0)
			continue;
		if (is->has_key && relay->has_key &&
			memcmp(relay->key, is->key, sizeof(relay->key)) == 0)
			return relay;
		if (by_address == NULL && shares_address(relay, is))
			by_address = relay;
	}
	return by_address;
}

bool map_key_contradicts(
	struct relaymap *map, struct map_relay *relay, const struct relaymap_relay *is)
{
	if (!is->has_key || !relay->has_key || memcmp(relay->key, is->key, sizeof(relay->key)) == 0)
		return false;
	relay->other_key = true;
	memcpy(relay->claimed_key, is->key, sizeof(relay->claimed_key));
	map_count(map, RELAYMAP_COUNTER_refused_key);
	return true;
}

// ---- taking over ----

void map_take_words(struct map_relay *relay, const struct relaymap_relay *is)
{
	if (is->name[0] != 0)
		memcpy(relay->name, is->name, sizeof(relay->name));
	if (is->region[0] != 0)
		memcpy(relay->region, is->region, sizeof(relay->region));
}

void map_take_key(struct map_relay *relay, const struct relaymap_relay *is, bool told)
{
	if (!is->has_key)
		return;
	relay->has_key = true;
	relay->key_told = told;
	memcpy(relay->key, is->key, sizeof(relay->key));
}

bool map_take_addresses(struct map_relay *relay, const struct relaymap_relay *is)
{
	struct map_address before[ENDPOINT_RELAYS_MAX];
	size_t count = relay->address_count;
	bool any = false;
	memcpy(before, relay->addresses, sizeof(before));
	for (size_t i = 0; i < is->address_count; i++) {
		size_t old = 0;
		while (old < count && !transport_same(&before[old].transport, &is->addresses[i]))
			old++;
		any = any || old == count;
		relay->addresses[i] = old < count
					      ? before[old]
					      : (struct map_address){.transport = is->addresses[i],
							.due = ENDPOINT_NEVER,
							.asked_at = ENDPOINT_NEVER,
							.answered_at = ENDPOINT_NEVER};
	}
	if (any || is->address_count != count)
		relay->ask.active = false; // it has the number of an address
	relay->address_count = is->address_count;
	return any;
}

struct map_relay *map_relay_new(
	struct relaymap *map, enum relaymap_source source, const struct relaymap_relay *is)
{
	struct map_relay *relay = NULL;
	for (unsigned i = 0; i < RELAYMAP_RELAYS_MAX && relay == NULL; i++)
		if (map->relays[i].id == 0)
			relay = &map->relays[i];
	if (relay == NULL)
		return NULL;
	*relay = (struct map_relay){
		.id = ++map->last_id, .source = source, .told_at = ENDPOINT_NEVER};
	map_take_words(relay, is);
	map_take_key(relay, is, source == RELAYMAP_TOLD);
	map_take_addresses(relay, is);
	map_measure(map, relay);
	return relay;
}

// ---- configuration and cards ----

// Room for somebody better: the worst of those that only a relay has named.
static void make_room(struct relaymap *map)
{
	struct map_relay *worst = NULL;
	uint32_t slowest = 0;
	for (unsigned i = 0; i < RELAYMAP_RELAYS_MAX; i++) {
		struct map_relay *relay = &map->relays[i];
		if (relay->id == 0)
			return;
		const struct map_address *fastest = map_fastest(relay);
		uint32_t rtt = fastest == NULL ? UINT32_MAX : map_address_rtt(fastest);
		if (relay->source == RELAYMAP_TOLD && relay != map->chosen && rtt >= slowest) {
			worst = relay;
			slowest = rtt;
		}
	}
	if (worst != NULL)
		map_forget(map, worst);
}

// What a relay that is known gains by the word of somebody who is not below who named it first.
static void complete(struct relaymap *map, struct map_relay *relay, enum relaymap_source source,
	const struct relaymap_relay *is)
{
	bool above = source < relay->source, fresh = false;
	if (source > relay->source)
		return;
	map_take_words(relay, is);
	relay->named_itself = relay->named_itself || is->name[0] != 0;
	if (above || !relay->has_key || relay->key_told)
		map_take_key(relay, is, false);
	if (above || source == RELAYMAP_OWN)
		fresh = map_take_addresses(relay, is);
	relay->source = source;
	if (fresh)
		map_measure(map, relay);
}

// Copies what can be used of it. 0 or why nothing can.
static int clean(struct relaymap *map, enum relaymap_source source,
	const struct relaymap_relay *relay, struct relaymap_relay *out)
{
	*out = *relay;
	out->name[sizeof(out->name) - 1] = out->region[sizeof(out->region) - 1] = 0;
	out->address_count = 0;
	if (relay->address_count == 0 || relay->address_count > ENDPOINT_RELAYS_MAX ||
		(source != RELAYMAP_OWN && source != RELAYMAP_CARD))
		return -EINVAL;
	for (size_t i = 0; i < relay->address_count; i++) {
		struct endpoint_transport transport = relay->addresses[i];
		if (!map_transport_clean(&transport))
			return -EINVAL;
		if (source == RELAYMAP_OWN || map_address_allowed(map, &transport))
			out->addresses[out->address_count++] = transport;
	}
	return out->address_count > 0 ? 0 : -EADDRNOTAVAIL;
}

static int64_t add(
	struct relaymap *map, enum relaymap_source source, const struct relaymap_relay *relay)
{
	struct relaymap_relay is;
	int result = clean(map, source, relay, &is);
	if (result != 0)
		return result;
	struct map_relay *known = map_known_as(map, &is);
	if (known != NULL) {
		// A better word about the key is taken, and the other one shown.
		bool better =
			source < known->source || (source == known->source && known->key_told);
		if (map_key_contradicts(map, known, &is)) {
			if (!better)
				return -EEXIST;
			memcpy(known->claimed_key, known->key, sizeof(known->claimed_key));
		}
		complete(map, known, source, &is);
		return known->id;
	}
	make_room(map);
	known = map_relay_new(map, source, &is);
	if (known == NULL)
		return -ENOSPC;
	known->named_itself = is.name[0] != 0;
	return known->id;
}

int64_t relaymap_add(struct relaymap *map, enum relaymap_source source,
	const struct relaymap_relay *relay, uint64_t now)
{
	map_enter(map, now);
	int64_t result = add(map, source, relay);
	map_leave(map);
	return result;
}
