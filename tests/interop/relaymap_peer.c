// SPDX-License-Identifier: BSD-3-Clause
// endpoint/relaymap on its own driver, for tests with real relays. Wishes:
//
//     {"wish": "add", "source": 1 | 2, "addresses": [[a, p]...]}      1: our own, 2: of a card
//     {"wish": "list" | "measure" | "close"}      nothing behind the last
//
// Told: added {result}, chosen {name}, settled, list {relays, counters}, closed.
#include "endpoint/relaymap/relaymap_driver.h"
#include "tests/interop/io.h"
#include "tests/unit/fixtures/relaymap_inside.h"

#include <stdlib.h>
#include <string.h>

static struct relaymap_driver *driver;

static const char *chosen_name(struct relaymap_entry *best)
{
	return relaymap_best(relaymap_driver_map(driver), best) ? best->relay.name : "";
}

static void on_event(void *context, const struct relaymap_event *event)
{
	struct relaymap_entry best;
	(void)context;
	io_say(json_pack("{ssss}", "event", event->type == RELAYMAP_CHOSEN ? "chosen" : "settled",
		"name", chosen_name(&best)));
}

static void add(const json_t *wish)
{
	const json_t *addresses = json_object_get(wish, "addresses");
	struct relaymap_relay relay = {.address_count = json_array_size(addresses)};
	for (size_t i = 0; i < relay.address_count && i < ENDPOINT_RELAYS_MAX; i++)
		relay.addresses[i] = io_transport_of(json_array_get(addresses, i));
	int64_t result = relaymap_add(relaymap_driver_map(driver),
		(enum relaymap_source)io_number(wish, "source"), &relay, relaymap_driver_now());
	io_say(json_pack("{sssI}", "event", "added", "result", (json_int_t)result));
}

static json_t *relay_of(const struct relaymap_entry *entry)
{
	json_t *addresses = json_array();
	for (size_t i = 0; i < entry->relay.address_count; i++)
		json_array_append_new(addresses, io_transport(&entry->relay.addresses[i]));
	return json_pack("{sssssisbsbsIso}", "name", entry->relay.name, "region",
		entry->relay.region, "source", (int)entry->source, "answers", entry->answers,
		"chosen", entry->chosen, "rtt", (json_int_t)entry->rtt_ms, "addresses", addresses);
}

#define COUNTER_NAME(name) #name,
static const char *const counter_names[RELAYMAP_COUNTER_COUNT] = {RELAYMAP_COUNTERS(COUNTER_NAME)};

static void show(void)
{
	static struct relaymap_entry entries[RELAYMAP_RELAYS_MAX];
	const struct relaymap *map = relaymap_driver_map(driver);
	json_t *relays = json_array(), *counters = json_object();
	size_t count = relaymap_list(map, entries);
	for (size_t i = 0; i < count; i++)
		json_array_append_new(relays, relay_of(&entries[i]));
	for (unsigned i = 0; i < RELAYMAP_COUNTER_COUNT; i++)
		json_object_set_new(counters, counter_names[i],
			json_integer((json_int_t)relaymap_counter(map, (enum relaymap_counter)i)));
	io_say(json_pack("{sssoso}", "event", "list", "relays", relays, "counters", counters));
}

static void on_closed(void *context)
{
	(void)context;
	io_say(json_pack("{ss}", "event", "closed"));
}

static void on_line(const json_t *wish)
{
	const char *name = io_string(wish, "wish");
	if (strcmp(name, "add") == 0)
		add(wish);
	else if (strcmp(name, "measure") == 0)
		relaymap_measure(relaymap_driver_map(driver), relaymap_driver_now());
	else if (strcmp(name, "close") == 0)
		relaymap_driver_close(driver, on_closed, NULL);
	else
		show();
}

int main(void)
{
	const struct relaymap_config config = {0};
	if (relaymap_driver_create(&driver, uv_default_loop(), &config, on_event, NULL) != 0)
		abort();
	io_lines(on_line);
	return uv_run(uv_default_loop(), UV_RUN_DEFAULT);
}
