// SPDX-License-Identifier: BSD-3-Clause
// Entering and leaving the relay map: its life, its clock, its deadline, and what it shows.
#include "endpoint/relaymap/private.h"
#include "lib/net/number.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>

uint64_t relaymap_counter(const struct relaymap *map, enum relaymap_counter counter)
{
	return map->counters[counter];
}

int relaymap_create(struct relaymap **out, const struct relaymap_config *config,
	const struct relaymap_output *output)
{
	*out = NULL;
	if (sodium_init() < 0)
		return -ENOMEM;
	struct relaymap *map = calloc(1, sizeof(*map));
	if (map == NULL)
		return -ENOMEM;
	map->config = *config;
	map->output = *output;
	map->round_at = map->choose_at = map->deadline = ENDPOINT_NEVER;
	map->strangers = RELAYMAP_STRANGERS;
	*out = map;
	return 0;
}

void relaymap_free(struct relaymap *map)
{
	if (map == NULL)
		return;
	sodium_memzero(map, sizeof(*map));
	free(map);
}

void map_random(struct relaymap *map, void *out, size_t size)
{
	if (map->config.random != NULL)
		map->config.random(map->config.random_context, out, size);
	else
		randombytes_buf(out, size);
}

uint64_t map_around(struct relaymap *map, uint64_t after)
{
	uint32_t random;
	map_random(map, &random, sizeof(random));
	return map->now + after - after / 8 + random % (after / 4 + 1);
}

// ---- entering and leaving ----

void map_enter(struct relaymap *map, uint64_t now)
{
	if (map->depth++ == 0)
		map->now = now;
}

// What is due is done once the outermost entry is through, whatever it was.
uint64_t map_leave(struct relaymap *map)
{
	if (map->depth > 1) {
		map->depth--;
		return map->deadline;
	}
	uint64_t expiry = map_told_tick(map);
	map_measure_tick(map);
	map_ask_tick(map);
	map_choose(map);
	uint64_t deadline = number_min(number_min(expiry, map_measure_deadline(map)),
		number_min(map_ask_deadline(map), map_choose_deadline(map)));
	map->depth--;
	if (deadline != map->deadline) {
		map->deadline = deadline;
		if (map->output.deadline != NULL)
			map->output.deadline(map->output.context, deadline);
	}
	return deadline;
}

uint64_t relaymap_tick(struct relaymap *map, uint64_t now)
{
	map_enter(map, now);
	return map_leave(map);
}

void relaymap_network_changed(struct relaymap *map, uint64_t now)
{
	map_enter(map, now);
	map_measure_void(map);
	map_measure_all(map);
	map->patience = map->now + RELAYMAP_SILENT_MS;
	map_leave(map);
}

bool relaymap_receive(struct relaymap *map, const struct endpoint_transport *source,
	const uint8_t *data, size_t size, uint64_t now)
{
	struct endpoint_transport from = *source;
	bool taken = false;
	map_enter(map, now);
	if (size > 0 && map_transport_clean(&from))
		taken = data[0] == NATIVE_FIRST_CONTROL
				? map_ask_answer(map, &from, data, size)
				: map_measure_answer(map, &from, data, size);
	map_leave(map);
	return taken;
}
