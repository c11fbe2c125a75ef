// SPDX-License-Identifier: BSD-3-Clause
// Trunks while they live, with or without a control plane: PING and PONG, new keys, a far relay
// that moves, and the end; see trunk_requests.h. Main lcore.
#include "dataplane/server/command_all.h"
#include "dataplane/server/connection.h"
#include "dataplane/server/dataplane.h"
#include "dataplane/server/mesh/trunk_requests.h"
#include "dataplane/stage/trunk.h"
#include "dataplane/table/handles_far.h"

#include <sodium.h>

#include <stdlib.h>
#include <string.h>

static uint64_t now_us(const struct trunks *trunks)
{
	return dataplane_now_tsc() / (trunks->hz / 1000000);
}

// What main knows of a trunk; of a new one nothing.
static struct trunk_care *care_of(struct dataplane *dataplane, const struct trunk *trunk)
{
	struct trunk_care *care =
		&dataplane->trunk.care[trunks_slot(dataplane->trunk.table, trunk)];
	if (care->generation != trunk->generation) {
		const struct trunk_change changed = care->changed;
		explicit_bzero(care, sizeof(*care));
		care->changed = changed;
		care->generation = trunk->generation;
	}
	return care;
}

void trunk_note(struct dataplane *dataplane, uint32_t slot)
{
	struct trunk_server *server = &dataplane->trunk;
	struct trunk_care *care = &server->care[slot];
	if (slot >= server->used_to)
		server->used_to = slot + 1;
	if (care->changed.listed)
		return;
	care->changed = (struct trunk_change){.next = server->changed, .listed = true};
	server->changed = care;
}

// ---- PING ----

static size_t ping_build(uint8_t out[static TRUNK_ROOM_LARGE], uint64_t *token)
{
	uint8_t transaction[NATIVE_TRANSACTION_SIZE];
	randombytes_buf(transaction, sizeof(transaction));
	// The far relay repeats it, so it need not be a time: a random number cannot be guessed.
	randombytes_buf(token, sizeof(*token));
	const struct trunk_ping ping = {transaction, *token | 1};
	*token |= 1;
	return trunk_ping_build(out, TRUNK_ROOM_LARGE, &ping);
}

static void ping(struct dataplane *dataplane, struct trunk *trunk, struct trunk_care *care)
{
	struct trunks *trunks = dataplane->trunk.table;
	uint8_t message[TRUNK_ROOM_LARGE] = {0};
	if (care->token != 0) {
		care->lost++;
		care->long_lost = (uint8_t)(care->long_lost + care->long_asked);
	}
	size_t size = ping_build(message, &care->token);
	care->long_asked = ++care->pings % TRUNK_LONG_PINGS == 0;
	if (care->long_asked)
		size = trunk_max_payload(trunk);
	care->pinged_ms = dataplane_now_ms();
	care->pinged_us = now_us(trunks);
	trunk_say(dataplane, trunks_slot(trunks, trunk), trunk->generation, NULL, message, size);
}

// While a trunk goes by way of another relay, a PING that does not asks for an answer on its own
// way.
static void pong(
	struct dataplane *dataplane, const struct trunk *trunk, const struct trunk_event *event)
{
	const bool straight = trunk->remote.address.family == NET_TRUNK && !event->carried;
	const struct trunk_pong answer = {event->transaction, event->time, event->remote};
	uint8_t message[TRUNK_PING_SIZE];
	trunk_pong_build(message, sizeof(message), &answer);
	trunk_say(dataplane, event->slot, event->generation, straight ? &event->remote : NULL,
		message, sizeof(message));
}

// ---- a far relay that moves ----

static void look_there(struct dataplane *dataplane, const struct trunk *trunk,
	struct trunk_care *care, const struct net_endpoint *place)
{
	const struct node_addresses *addresses = &publish_current(dataplane)->addresses;
	const struct net_endpoint server = {addresses->listen[trunk->server], addresses->port, 0};
	uint8_t message[TRUNK_ROOM_LARGE];
	const uint64_t now = dataplane_now_ms();
	const bool known = memcmp(place, &care->candidate, sizeof(*place)) == 0;
	if (memcmp(place, &trunk->remote, sizeof(*place)) == 0 ||
		now - care->candidate_ms < (known ? TRUNK_PING_MS / 2 : TRUNK_LOOK_MS) ||
		own_server_of_client(addresses, place, &server) < 0)
		return;
	care->candidate = *place;
	care->candidate_ms = now;
	const size_t size = ping_build(message, &care->candidate_token);
	trunk_say(dataplane, trunks_slot(dataplane->trunk.table, trunk), trunk->generation, place,
		message, size);
}

static void answered(struct dataplane *dataplane, struct trunk *trunk, struct trunk_care *care,
	const struct trunk_event *event)
{
	if (event->time == care->token && care->token != 0) {
		const uint64_t took = now_us(dataplane->trunk.table) - care->pinged_us;
		care->round_trip_us = took > 0 ? (uint32_t)took : 1;
		care->token = 0;
		if (care->long_asked)
			care->long_lost = 0;
	}
	if (event->time != care->candidate_token || care->candidate_token == 0 ||
		memcmp(&event->remote, &care->candidate, sizeof(event->remote)) != 0 ||
		trunk->pending || !command_all_free(dataplane))
		return;
	trunks_move(trunk, trunk->server, &care->candidate);
	trunk_publish(dataplane, trunk);
	care->candidate_token = 0;
}

// Keys are used as soon as the far relay was heard under them. Returns whether any set has changed.
static bool renew(struct dataplane *dataplane, struct trunk *trunk, struct trunk_care *care)
{
	const bool waited = trunk->flags & API_TRUNK_WAIT;
	if (!trunks_age(dataplane->trunk.table, trunk, dataplane_now_tsc()))
		return false;
	trunk_publish(dataplane, trunk);
	if (waited && !(trunk->flags & API_TRUNK_WAIT)) {
		// The far relay asks until it hears something under these keys.
		care->tell_up = true;
		ping(dataplane, trunk, care);
	}
	return true;
}

void trunk_told(struct dataplane *dataplane, const struct trunk_event *event)
{
	struct trunks *trunks = dataplane->trunk.table;
	struct trunk *trunk = trunks_named(trunks, event->slot, event->generation);
	if (trunk == NULL)
		return;
	if (event->kind != TRUNK_EVENT_CHAFF)
		trunk_note(dataplane, event->slot);
	struct trunk_care *care = care_of(dataplane, trunk);
	switch ((enum trunk_event_kind)event->kind) {
	case TRUNK_EVENT_CHAFF:
		trunk_chaff_asked(dataplane, event);
		return;
	case TRUNK_EVENT_HEARD:
		return;
	case TRUNK_EVENT_PLACE:
		look_there(dataplane, trunk, care, &event->remote);
		return;
	case TRUNK_EVENT_PING:
		// The first one comes before the keys are used, and its answer needs them.
		if (!trunk->pending && command_all_free(dataplane))
			renew(dataplane, trunk, care);
		pong(dataplane, trunk, event);
		return;
	case TRUNK_EVENT_PONG:
		answered(dataplane, trunk, care, event);
		return;
	case TRUNK_EVENT_SAY:
		trunk_say(dataplane, event->slot, event->generation, NULL, event->message,
			event->size);
	}
}

// ---- the control plane hears ----

static bool tell(struct dataplane *dataplane, struct connection *control, const struct trunk *trunk,
	enum api_trunk_punt_kind kind)
{
	const struct api_trunk_punt punt = {
		.slot = trunks_slot(dataplane->trunk.table, trunk),
		.generation = trunk->generation,
		.kind = (uint16_t)kind,
	};
	return control != NULL && connection_event(control, API_TRUNK_PUNT, &punt, sizeof(punt));
}

// ---- time ----

static uint32_t ms_since(const struct trunks *trunks, uint32_t tick, uint64_t now)
{
	const int32_t ticks = (int32_t)(ticks_of(now) - tick);
	return ticks <= 0 ? 0
			  : (uint32_t)(((uint64_t)(uint32_t)ticks << TICKS_SHIFT) /
				       (trunks->hz / 1000));
}

uint32_t trunk_silent_ms(const struct trunks *trunks, const struct trunk *trunk, uint64_t now)
{
	const uint32_t slot = trunks_slot(trunks, trunk);
	uint32_t last = ticks_of(trunk->made);
	for (unsigned w = 0; w < trunks->workers; w++) {
		const struct trunk_line *line = trunks_line(trunks, w, slot);
		if (line->heard_tick != 0 && line->generation == trunk->generation &&
			(int32_t)(line->heard_tick - last) > 0)
			last = line->heard_tick;
	}
	return ms_since(trunks, last, now);
}

uint32_t trunk_idle(const struct dataplane *dataplane, const struct trunk *trunk, uint64_t now)
{
	const struct trunks *trunks = dataplane->trunk.table;
	const uint32_t slot = trunks_slot(trunks, trunk);
	const struct trunk_care *care = &dataplane->trunk.care[slot];
	uint64_t idle = UINT32_MAX;
	if (handles_far_has(dataplane->handles, slot))
		return 1;
	if (care->generation == trunk->generation && care->paired_ms != 0)
		idle = dataplane_now_ms() - care->paired_ms + 1;
	for (unsigned w = 0; w < trunks->workers; w++) {
		const struct trunk_line *line = trunks_line(trunks, w, slot);
		if (line->generation != trunk->generation || line->used_tick == 0)
			continue;
		const uint64_t its = 1ull + ms_since(trunks, line->used_tick, now);
		idle = its < idle ? its : idle;
	}
	return idle < UINT32_MAX ? (uint32_t)idle : UINT32_MAX;
}

// Under the keys that are used now.
static bool heard(const struct trunks *trunks, const struct trunk *trunk)
{
	const struct trunk_set *used = trunk_current_keys(trunk);
	const uint32_t place = trunks_slot(trunks, trunk) * TRUNK_SETS;
	return used != NULL &&
	       atomic_load_explicit(&trunks->receive[place + (uint32_t)(used - trunk->sets)].heard,
		       memory_order_relaxed);
}

// Whether the trunk is to end.
static bool silent(struct dataplane *dataplane, struct connection *control, struct trunk *trunk,
	struct trunk_care *care)
{
	// Calls that go by way of another relay.
	const bool hurry = trunk->remote.address.family == NET_TRUNK && care->paired_ms != 0 &&
			   dataplane_now_ms() - care->paired_ms < TRUNK_PING_MS;
	const struct trunks *trunks = dataplane->trunk.table;
	const uint64_t tsc = dataplane_now_tsc(), now = dataplane_now_ms();
	const uint32_t silence = trunk_silent_ms(trunks, trunk, tsc);
	if (trunk_current_keys(trunk) == NULL)
		return silence >= TRUNK_UNHEARD_MS;
	const bool known = heard(trunks, trunk);
	if (known && silence < (hurry ? TRUNK_CARRIED_SILENT_MS : TRUNK_SILENT_MS)) {
		care->unheard = 0;
		return false;
	}
	if (care->unheard != 0 &&
		now - care->pinged_ms < (hurry ? TRUNK_CARRIED_PING_MS : TRUNK_PING_MS))
		return false;
	if (care->unheard >= TRUNK_PINGS &&
		(!known || silence >= TRUNK_SILENT_MS + TRUNK_PINGS * TRUNK_PING_MS))
		return true;
	if (hurry && care->unheard == TRUNK_CARRIED_PINGS)
		tell(dataplane, control, trunk, API_TRUNK_SILENT);
	care->unheard = care->unheard < TRUNK_PINGS ? (uint8_t)(care->unheard + 1) : TRUNK_PINGS;
	ping(dataplane, trunk, care);
	return false;
}

// Where frames come all the time, no silence asks for a PING, which tells the round trip.
static void measure(struct dataplane *dataplane, struct trunk *trunk, struct trunk_care *care)
{
	if (publish_current(dataplane)->native.circuits != NULL &&
		!(trunk->flags & API_TRUNK_WAIT) &&
		dataplane_now_ms() - care->pinged_ms >= TRUNK_SILENT_MS)
		ping(dataplane, trunk, care);
}

static void end(struct dataplane *dataplane, struct connection *control, struct trunk *trunk)
{
	tell(dataplane, control, trunk, API_TRUNK_ENDED);
	trunk_end(dataplane, trunk);
}

static void look_after(struct dataplane *dataplane, struct connection *control, struct trunk *trunk)
{
	struct trunks *trunks = dataplane->trunk.table;
	struct trunk_care *care = care_of(dataplane, trunk);
	if (handles_far_has(dataplane->handles, trunks_slot(trunks, trunk)))
		care->paired_ms = dataplane_now_ms();
	if (renew(dataplane, trunk, care)) {
		// What else is due comes with the next look.
	} else if (trunks_keys_expired(trunk, dataplane_now_tsc()) ||
		   silent(dataplane, control, trunk, care)) {
		end(dataplane, control, trunk);
		return;
	} else if (care->long_lost >= TRUNK_LONG_LOST && trunk->room > TRUNK_ROOM_SMALL) {
		trunk->room = TRUNK_ROOM_SMALL;
		care->long_lost = 0;
		trunk_publish(dataplane, trunk);
	}
	measure(dataplane, trunk, care);
	if (care->tell_up && tell(dataplane, control, trunk, API_TRUNK_UP))
		care->tell_up = false;
}

static void tend_slot(struct dataplane *dataplane, struct connection *control, uint32_t slot)
{
	struct trunk *trunk = &dataplane->trunk.table->trunks[slot];
	if (!trunk->live)
		return;
	if (trunk->pending || !command_all_free(dataplane))
		trunk_note(dataplane, slot);
	else
		look_after(dataplane, control, trunk);
}

static void tend_changed(struct dataplane *dataplane, struct connection *control)
{
	struct trunk_server *server = &dataplane->trunk;
	struct trunk_care *next = server->changed;
	server->changed = NULL;
	while (next != NULL) {
		struct trunk_care *care = next;
		next = care->changed.next;
		care->changed.listed = false;
		tend_slot(dataplane, control, (uint32_t)(care - server->care));
	}
}

bool trunk_tick(struct dataplane *dataplane, struct connection *control)
{
	struct trunk_server *server = &dataplane->trunk;
	const uint64_t now = dataplane_now_ms();
	if (server->table == NULL || server->table->live == 0)
		return false;
	trunk_chaff_tick(dataplane);
	if (!command_all_free(dataplane))
		return false; // the worker wakes main when it has room again
	tend_changed(dataplane, control);
	if (server->position == 0) {
		if (now - server->looked_ms < TRUNK_LOOK_MS)
			return false;
		server->looked_ms = now;
	}
	for (unsigned i = 0; i < TRUNK_LOOK_PART && server->position < server->used_to; i++)
		tend_slot(dataplane, control, server->position++);
	if (server->position < server->used_to)
		return true;
	server->position = 0;
	while (server->used_to > 0 && !server->table->trunks[server->used_to - 1].live)
		server->used_to--;
	return false;
}

void trunk_server_close(struct dataplane *dataplane)
{
	trunks_free(dataplane->trunk.table);
	free(dataplane->trunk.care);
	dataplane->trunk = (struct trunk_server){0};
}
