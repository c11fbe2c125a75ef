// SPDX-License-Identifier: BSD-3-Clause
// Asking our own relays what they are called and which others their operators name (LIST,
// docs/protocol/native.md): once a relay answers, and then every quarter of an hour. The first LIST
// shows no cookie and is answered with one; the list comes in parts. Answers count from the address
// that was asked, with a transaction that nobody else has seen.
#include "endpoint/relaymap/private.h"

enum {
	TRIES = 4, // of one part, after 500 ms, 1 s, 2 s
	FIRST_MS = 500,
	PARTS = 2 * RELAYMAP_RELAYS_MAX, // answers of any kind to one question; it may lie about
					 // the end
	// What a path may take that lets no large datagrams through; enough for any one relay.
	SMALL_PADDING = 300,
};
static_assert(NATIVE_LISTED_HEADER + NATIVE_RELAY_SIZE <= 28 + SMALL_PADDING, "one fits");

static void ask_end(struct relaymap *map, struct map_ask *ask)
{
	ask->active = false;
	ask->again_at = map_around(map, RELAYMAP_LIST_MS);
}

// Another transaction: what comes late to an earlier part is none of this one.
static void ask_next(struct relaymap *map, struct map_ask *ask)
{
	map_random(map, ask->transaction, sizeof(ask->transaction));
	ask->tries = 0;
	ask->due = map->now;
}

void map_ask_begin(struct relaymap *map, struct map_relay *relay, size_t address)
{
	struct map_ask *ask = &relay->ask;
	if (map->config.no_lists || relay->source != RELAYMAP_OWN || ask->active ||
		map->now < ask->again_at)
		return;
	*ask = (struct map_ask){.active = true, .address = address, .began_at = map->now};
	ask_next(map, ask);
}

static void ask_send(struct relaymap *map, struct map_relay *relay)
{
	static const uint8_t no_cookie[NATIVE_COOKIE_SIZE];
	struct map_ask *ask = &relay->ask;
	uint8_t message[NATIVE_MESSAGE_MAX];
	bool shown = memcmp(ask->cookie, no_cookie, sizeof(no_cookie)) != 0;
	const struct native_list list = {
		.transaction = ask->transaction,
		.cookie = ask->cookie,
		.first = ask->first,
		.padding = !shown            ? NATIVE_LIST_PADDING_MIN
			   : ask->tries == 0 ? NATIVE_LIST_PADDING_MAX
					     : SMALL_PADDING,
	};
	ask->due = map->now + ((uint64_t)FIRST_MS << ask->tries);
	ask->tries++;
	map_count(map, RELAYMAP_COUNTER_lists);
	map->output.send(map->output.context, &relay->addresses[ask->address].transport, message,
		native_list_build(message, sizeof(message), &list));
}

void map_ask_tick(struct relaymap *map)
{
	for (unsigned i = 0; i < RELAYMAP_RELAYS_MAX; i++) {
		struct map_relay *relay = &map->relays[i];
		if (relay->id == 0 || !relay->ask.active || relay->ask.due > map->now)
			continue;
		if (relay->ask.tries < TRIES)
			ask_send(map, relay);
		else
			ask_end(map, &relay->ask);
	}
}

uint64_t map_ask_deadline(const struct relaymap *map)
{
	uint64_t deadline = ENDPOINT_NEVER;
	for (unsigned i = 0; i < RELAYMAP_RELAYS_MAX; i++) {
		const struct map_relay *relay = &map->relays[i];
		if (relay->id != 0 && relay->ask.active && relay->ask.due < deadline)
			deadline = relay->ask.due;
	}
	return deadline;
}

// ---- answers ----

static struct map_relay *asked(struct relaymap *map, const uint8_t *transaction)
{
	for (unsigned i = 0; i < RELAYMAP_RELAYS_MAX; i++) {
		struct map_relay *relay = &map->relays[i];
		if (relay->id != 0 && relay->ask.active &&
			memcmp(relay->ask.transaction, transaction, NATIVE_TRANSACTION_SIZE) == 0)
			return relay;
	}
	return NULL;
}

static void challenged(
	struct relaymap *map, struct map_relay *relay, const struct native_challenge *challenge)
{
	memcpy(relay->ask.cookie, challenge->cookie, sizeof(relay->ask.cookie));
	ask_next(map, &relay->ask);
}

static void listed(
	struct relaymap *map, struct map_relay *relay, const struct native_listed *listed)
{
	struct map_ask *ask = &relay->ask;
	struct native_relay told;
	size_t offset = 0;
	unsigned number = ask->first;
	map_count(map, RELAYMAP_COUNTER_listed);
	while (native_relay_read(listed, &offset, &told)) {
		if (number++ == 0)
			map_told_itself(map, relay, &told);
		else
			map_told_other(map, relay, &told);
	}
	bool more = number > ask->first;
	ask->first = (uint8_t)number;
	if (number >= listed->total) {
		map_told_all(map, relay, ask->began_at);
		ask_end(map, ask);
	} else if (more) {
		ask_next(map, ask);
	}
}

bool map_ask_answer(struct relaymap *map, const struct endpoint_transport *source,
	const uint8_t *data, size_t size)
{
	struct native_header header;
	union {
		struct native_challenge challenge;
		struct native_listed listed;
	} m;
	if (native_header_parse(data, size, &header) != 0) {
		map_count(map, RELAYMAP_COUNTER_ignored_malformed);
		return false;
	}
	struct map_relay *relay = asked(map, header.transaction);
	if (relay == NULL) {
		map_count(map, RELAYMAP_COUNTER_ignored_transaction);
		return false;
	}
	if (!transport_same(source, &relay->addresses[relay->ask.address].transport)) {
		map_count(map, RELAYMAP_COUNTER_ignored_source);
		return true;
	}
	if (++relay->ask.parts > PARTS)
		ask_end(map, &relay->ask);
	else if (native_challenge_parse(data, size, &m.challenge) == 0)
		challenged(map, relay, &m.challenge);
	else if (native_listed_parse(data, size, &m.listed) == 0 &&
		 m.listed.first == relay->ask.first)
		listed(map, relay, &m.listed);
	else if (header.type == NATIVE_REFUSED || header.type == NATIVE_UNSUPPORTED)
		ask_end(map, &relay->ask);
	else
		map_count(map, RELAYMAP_COUNTER_ignored_malformed);
	return true;
}
