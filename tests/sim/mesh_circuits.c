// SPDX-License-Identifier: BSD-3-Clause
// Clients of sim-mesh that reach a relay by circuits (endpoint/mesh), through others of which some
// lie. That relay says back what it hears.
#include "endpoint/mesh/hidden.h"
#include "tests/sim/mesh_onion.h"

#include <string.h>

enum {
	CLIENTS = 16,
	TICK_MS = 50,
	SAY_MS = 2000,
	READY_S = 90,     // until a client has a way, whatever its first circuits met
	BACK_LEAST = 800, // words, thousandths
	DRAWS = 4000,     // of paths, to count Sybils
	SYBILS_MOST = 250,
};

static struct client {
	struct node *own, *home;
	unsigned line;
	struct hidden *hidden;
	uint64_t begun_us, ready_us, said_ms;
	uint32_t said, latest, back;
	uint64_t heard; // of the last 64 words, from `latest` on
} clients[CLIENTS];
static unsigned client_count;

struct circuit_figures circuit_figures;

static void client_takes(void *object, const uint8_t *bytes, size_t size)
{
	const struct client *client = object;
	const struct endpoint_transport own = line_transport(client->own);
	if (client->hidden)
		hidden_receive(client->hidden, &own, bytes, size, clock_monotonic_ms());
}

static void client_sends(
	void *context, const struct endpoint_transport *destination, const void *data, size_t size)
{
	const struct client *client = context;
	const struct endpoint_transport own = line_transport(client->own);
	if (!transport_same(destination, &own))
		mesh_fail("a client behind circuits sends to another relay than its own");
	line_send(client->line, data, size);
}

static void client_draws(void *context, void *out, size_t size)
{
	(void)context;
	dice_fill(&chance, out, size);
}

struct word {
	uint8_t head[20]; // of a control message that relays do not read
	uint32_t client, number;
	uint8_t rest[36];
};

static void client_gets(
	void *context, const struct endpoint_transport *source, const uint8_t *data, size_t size)
{
	struct client *client = context;
	struct word word;
	(void)source;
	// A late answer to a question of the circuit itself.
	if (size > 2 && data[0] == NATIVE_FIRST_CONTROL && data[2] != NATIVE_KEEPALIVE)
		return;
	memcpy(&word, data, size < sizeof(word) ? size : sizeof(word));
	if (size != sizeof(word) || word.client != client - clients || word.number > client->said)
		mesh_fail("a client gets by circuit what was not said to it");
	if (word.number > client->latest) {
		const uint32_t ahead = word.number - client->latest;
		client->heard = ahead < 64 ? client->heard << ahead : 0;
		client->latest = word.number;
	}
	const uint32_t behind = client->latest - word.number;
	if (behind < 64 && client->heard >> behind & 1)
		mesh_fail("a client gets a word by circuit twice");
	client->heard |= behind < 64 ? 1ull << behind : 0;
	client->back++;
}

static void client_hears(void *context, enum hidden_event event)
{
	struct client *client = context;
	if (event == HIDDEN_EVENT_READY)
		client->ready_us = clock_now();
	circuit_figures.moved += event == HIDDEN_EVENT_MOVED;
}

static void client_turns(void *object, uint64_t argument)
{
	struct client *client = object;
	const struct endpoint_transport home = line_transport(client->home);
	(void)argument;
	if (!client->hidden)
		return;
	hidden_tick(client->hidden, clock_monotonic_ms());
	if (client->ready_us != 0 && clock_monotonic_ms() >= client->said_ms + SAY_MS) {
		struct word word = {
			.head = {NATIVE_FIRST_CONTROL, NATIVE_VERSION, NATIVE_KEEPALIVE},
			.client = (uint32_t)(client - clients),
			.number = ++client->said};
		client->said_ms = clock_monotonic_ms();
		hidden_send(client->hidden, &home, (const uint8_t *)&word, sizeof(word),
			clock_monotonic_ms());
	}
	clock_after(TICK_MS * CLOCK_MS, client_turns, client, 0);
}

void circuits_begin(void)
{
	const struct hidden_calls calls = {.send = client_sends,
		.random = client_draws,
		.deliver = client_gets,
		.event = client_hears};
	for (client_count = 0; client_count < CLIENTS; client_count++) {
		struct client *client = &clients[client_count];
		*client = (struct client){.own = any_good(0), .begun_us = clock_now()};
		do
			client->home = any_good(0);
		while (client->home == client->own);
		struct hidden_config config = {.own = {line_transport(client->own)},
			.own_count = 1,
			.own_pinned = true,
			.relay = {line_transport(client->home)},
			.relay_count = 1};
		struct hidden_calls its = calls;
		its.context = client;
		memcpy(config.own_key, client->own->key.public_key, sizeof(config.own_key));
		memcpy(config.relay_key, client->home->key.public_key, sizeof(config.relay_key));
		client->line = line_open(client->own, client, client_takes);
		client->hidden = hidden_create(&config, &its, clock_monotonic_ms());
		clock_after(dice_below(&chance, CLOCK_S), client_turns, client, 0);
	}
}

// ---- what must hold ----

static void take_relays(
	const struct node *node, const uint8_t *point, struct hidden_relay *known, unsigned *count)
{
	uint8_t list[NATIVE_MESSAGE_MAX - ONION_RECORDED_HEADER], flags;
	size_t offset = 0;
	unsigned told;
	struct record record;
	const size_t size = mesh_core_records(node->core, point, list, sizeof(list), &told, &flags);
	while (*count < HIDDEN_KNOWN_MAX && onion_record_next(list, size, &offset, &record) > 0)
		*count += hidden_relay_read(&known[*count], &record);
}

// How many of the relays between are Sybils if new clients draw paths, in thousandths.
static unsigned draw_paths(void)
{
	static struct hidden_relay known[HIDDEN_KNOWN_MAX + 2];
	static const uint8_t itself[NATIVE_RELAY_ID_SIZE];
	unsigned all = 0, bad = 0;
	for (unsigned i = 0; i < DRAWS; i++) {
		const struct node *own = any_good(0), *home = any_good(0);
		struct hidden_relay ends[2], path[CELL_HOPS_MAX];
		struct hidden_records points;
		unsigned count = 0, one = 0;
		bool near;
		take_relays(own, itself, ends, &one);
		one = 0;
		take_relays(home, itself, ends + 1, &one);
		hidden_records_begin(&points, client_draws, NULL);
		hidden_records_spread(&points);
		for (unsigned k = 1; k < HIDDEN_POINTS; k++)
			take_relays(own, points.points[k], known, &count);
		const struct hidden_wish wish = {.known = known,
			.count = count,
			.first = &ends[0],
			.last = &ends[1],
			.random = client_draws};
		const unsigned length = hidden_path_draw(&wish, path, &near);
		for (unsigned k = 1; k + 1 < length; k++, all++)
			bad += sybil_of(path[k].key) != NULL;
	}
	return all ? 1000 * bad / all : 0;
}

void circuits_check(void)
{
	uint64_t said = 0, back = 0;
	for (unsigned i = 0; i < client_count; i++) {
		const struct client *client = &clients[i];
		const double taken_s = (double)(client->ready_us - client->begun_us) / CLOCK_S;
		if (client->ready_us == 0 || taken_s > READY_S)
			mesh_fail("no circuit leads from relay %u to relay %u within %d s: %s",
				client->own->number, client->home->number, READY_S,
				reason_sentence(hidden_why(client->hidden)));
		if (taken_s > circuit_figures.slowest_s)
			circuit_figures.slowest_s = taken_s;
		said += client->said;
		back += client->back;
	}
	circuit_figures.said = (unsigned)said;
	circuit_figures.back = (unsigned)back;
	if (back * 1000 < said * BACK_LEAST)
		mesh_fail("%llu of %llu words came back through circuits", (unsigned long long)back,
			(unsigned long long)said);
	circuit_figures.sybils = draw_paths();
	if (circuit_figures.sybils > SYBILS_MOST)
		mesh_fail("%u of 1000 relays on paths are Sybils", circuit_figures.sybils);
}

void circuits_leave(void)
{
	for (unsigned i = 0; i < client_count; i++) {
		hidden_free(clients[i].hidden);
		clients[i].hidden = NULL;
	}
}
