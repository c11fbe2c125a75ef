// SPDX-License-Identifier: BSD-3-Clause
// Handshakes that we begin: HELLO to each address of a relay, the messages to the one that answers
// first, each repeated until what it asks for has come or time is up.
#include "controlplane/mesh/private.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

// When HELLO and messages are sent, after a phase has begun.
static const uint16_t sent_ms[] = {0, 500, 1500, 3500};
enum { SENT_MAX = sizeof(sent_ms) / sizeof(sent_ms[0]) };

// ---- where ----

// Sends from the listen address of the same family; false: there is none.
static bool find_server(const struct mesh_core *core, struct mesh_place *place)
{
	for (unsigned i = 0; i < core->config->address.listen_count; i++) {
		const struct net_address *listen = &core->config->address.listen[i];
		if (listen->family != place->remote.address.family ||
			!config_is_native(core->config, i))
			continue;
		place->server = (struct net_endpoint){
			.address = *listen, .port = core->config->address.port};
		return true;
	}
	return false;
}

// One after the other, and none before now.
void mesh_dial_add(struct mesh_core *core, struct mesh_relay *relay, const struct mesh_place *place)
{
	struct mesh_dial *dial = relay->dial;
	for (unsigned i = 0; i < dial->place_count; i++)
		if (net_endpoint_equal(&dial->places[i].remote, &place->remote))
			return;
	if (dial->place_count == MESH_PLACES_MAX)
		return;
	const uint64_t from_ms = dial->since_ms + dial->place_count * (uint64_t)MESH_PLACE_APART_MS;
	dial->from_ms[dial->place_count] = from_ms > core->now_ms ? from_ms : core->now_ms;
	dial->places[dial->place_count++] = *place;
}

static void add_own_place(struct mesh_core *core, struct mesh_relay *relay)
{
	if (relay->live && (relay->place.remote.port != 0 || mesh_carrier(core, relay)))
		mesh_dial_add(core, relay, &relay->place);
}

// A live trunk's own place comes first: a NAT lets through what goes there. It comes last if it
// lies in the trunk to a third relay, and the relay can be dialled itself. False: there is no way.
static bool find_places(struct mesh_core *core, struct mesh_relay *relay)
{
	const struct mesh_meeting *meeting = &relay->meeting;
	// A NAT may have given the trunk another port than the far relay could name.
	if (meeting->met && relay->heard_at.port != 0)
		mesh_dial_add(core, relay,
			&(struct mesh_place){
				.remote = relay->heard_at, .server = relay->place.server});
	for (unsigned i = 0; meeting->met && i < meeting->count; i++)
		mesh_dial_add(core, relay,
			&(struct mesh_place){
				.remote = meeting->places[i], .server = relay->place.server});
	if (!relay->carried || !mesh_is_public(core, relay->id))
		add_own_place(core, relay);
	for (unsigned i = 0; i < relay->address_count + relay->known_count; i++) {
		struct mesh_place place = {.remote = *mesh_address(relay, i)};
		if (find_server(core, &place))
			mesh_dial_add(core, relay, &place);
	}
	add_own_place(core, relay);
	return mesh_transit_find(core, relay) || relay->dial->place_count > 0;
}

// ---- life ----

struct trunk_terms mesh_terms(const struct mesh_core *core)
{
	struct trunk_terms terms = {
		.sequence_spaces = TRUNK_SPACES_MAX,
		.instance = core->instance,
		.time = core->now_ms + core->wall_offset_ms,
	};
	while (terms.index == 0)
		randombytes_buf(&terms.index, sizeof(terms.index));
	return terms;
}

void mesh_dial_end(struct mesh_core *core, struct mesh_relay *relay)
{
	(void)core;
	if (!relay->dial)
		return;
	sodium_memzero(relay->dial, sizeof(*relay->dial));
	free(relay->dial);
	relay->dial = NULL;
}

// Up to a quarter less or more, so that relays that failed together do not come back together.
static uint64_t spread(uint64_t ms)
{
	return ms - ms / 4 + randombytes_uniform((uint32_t)(ms / 2) + 1);
}

void mesh_dial_failed(struct mesh_core *core, struct mesh_relay *relay, enum mesh_trouble trouble)
{
	uint64_t rest = MESH_REST_LAST_MS;
	if (relay->failures < 6)
		rest = (uint64_t)MESH_REST_FIRST_MS << relay->failures++;
	if (trouble == MESH_SENT_BYE || rest > MESH_REST_LAST_MS)
		rest = MESH_REST_LAST_MS;
	mesh_count(core, MESH_COUNTER_dials_failed);
	struct mesh_entry *entry = mesh_book_find(core->book, relay->id, sizeof(relay->id));
	if (entry && !relay->heard)
		mesh_book_failed(core->book, entry);
	relay->trouble = (uint8_t)trouble;
	relay->rest_ms = core->now_ms + spread(rest);
	mesh_dial_end(core, relay);
	// A new trunk's keys that the other one does not have.
	if (relay->live && !relay->heard) {
		relay->live = false;
		mesh_end_trunk(core, &relay->trunk, 0);
	}
}

void mesh_dial(struct mesh_core *core, struct mesh_relay *relay)
{
	struct mesh_dial *dial = calloc(1, sizeof(*dial));
	if (!dial)
		return; // with the next tick
	dial->since_ms = core->now_ms;
	relay->dial = dial;
	if (!find_places(core, relay)) {
		mesh_dial_failed(core, relay, MESH_OTHER_FAMILY);
		return;
	}
	const struct trunk_terms terms = mesh_terms(core);
	mesh_handshake_begin(&dial->handshake, &core->key, relay->key, &terms);
	dial->handshake.own_record = &core->self.record;
	mesh_count(core, MESH_COUNTER_dialled);
}

// ---- out ----

static bool lies_in_trunk(const struct mesh_place *place)
{
	return place->remote.address.family == NET_TRUNK;
}

static void send_hello(
	struct mesh_core *core, const struct mesh_relay *relay, const struct mesh_place *place)
{
	static const uint8_t none[TRUNK_COOKIE_SIZE];
	uint8_t datagram[TRUNK_HELLO_SIZE];
	if (lies_in_trunk(place)) {
		const struct trunk_hello inner = {{TRUNK_VERSION_LOWEST, TRUNK_VERSION_HIGHEST},
			none, relay->dial->handshake.session, relay->id};
		mesh_transit_send(core, place, datagram,
			trunk_hello_build(datagram, sizeof(datagram), &inner));
		return;
	}
	struct api_trunk_hello hello = {
		.server = place->server,
		.remote = place->remote,
		.versions = {TRUNK_VERSION_LOWEST, TRUNK_VERSION_HIGHEST},
	};
	memcpy(hello.relay_id, relay->id, sizeof(hello.relay_id));
	memcpy(hello.session, relay->dial->handshake.session, sizeof(hello.session));
	mesh_self_spoke(core, &place->remote.address);
	core->output.install(core->output.context, API_TRUNK_HELLO, &hello, sizeof(hello));
}

void mesh_send_message(struct mesh_core *core, const struct mesh_handshake *handshake,
	const struct mesh_place *place, uint16_t worker, const uint8_t *cookie,
	const uint8_t *answer)
{
	uint8_t datagram[TRUNK_DATAGRAM_LARGE];
	const enum mesh_cut cut = mesh_handshake_cut(handshake);
	unsigned parts = mesh_parts_count(handshake->out_size, cut);
	for (unsigned i = 0; i < parts; i++) {
		size_t offset, size = mesh_parts_place(handshake->out_size, cut, i, &offset);
		const struct trunk_part part = {
			.message = handshake->sending,
			.part = (uint8_t)i,
			.parts = (uint8_t)parts,
			.cookie = cookie,
			.session = handshake->session,
			.answer = answer,
			.bytes = handshake->out + offset,
			.size = size,
		};
		size = trunk_part_build(datagram, sizeof(datagram), &part);
		if (lies_in_trunk(place)) {
			mesh_transit_send(core, place, datagram, size);
			continue;
		}
		const struct api_packet_send send = {
			.source = place->server,
			.destination = place->remote,
			.worker = worker,
			.length = (uint16_t)size,
		};
		core->output.send(core->output.context, &send, datagram);
	}
}

static void send_own(struct mesh_core *core, struct mesh_dial *dial)
{
	if (dial->handshake.sending == 1 && dial->sent >= MESH_SMALL_FROM)
		dial->handshake.small = true;
	mesh_send_message(
		core, &dial->handshake, &dial->place, dial->worker, dial->cookie, dial->answer);
}

// ---- in ----

static struct mesh_relay *find_session(const struct mesh_core *core, const uint8_t *session)
{
	for (unsigned i = 0; i < core->relay_count; i++) {
		const struct mesh_dial *dial = core->relays[i]->dial;
		if (dial && memcmp(dial->handshake.session, session, TRUNK_SESSION_SIZE) == 0)
			return core->relays[i];
	}
	return NULL;
}

// Begins a phase, in which something is sent at once.
static void begin_phase(struct mesh_core *core, struct mesh_dial *dial)
{
	dial->since_ms = core->now_ms;
	dial->sent = 0;
}

void mesh_dial_cookie(struct mesh_core *core, const struct api_trunk_punt *punt,
	const struct trunk_cookie *cookie)
{
	struct mesh_relay *relay = find_session(core, cookie->session);
	if (!relay || relay->dial->proving) {
		mesh_count(core, MESH_COUNTER_unexpected);
		return;
	}
	struct mesh_dial *dial = relay->dial;
	int result = mesh_handshake_cookie(&dial->handshake, cookie);
	if (result < 0) {
		mesh_dial_failed(core, relay,
			result == -EPROTONOSUPPORT ? MESH_OTHER_VERSION : MESH_NOT_PROVEN);
		return;
	}
	dial->proving = true;
	dial->place = (struct mesh_place){.remote = punt->remote, .server = punt->server};
	memcpy(dial->place.relay, relay->id, sizeof(dial->place.relay));
	dial->handshake.carried = lies_in_trunk(&dial->place);
	dial->worker = punt->worker;
	memcpy(dial->cookie, cookie->fresh, sizeof(dial->cookie));
	memcpy(dial->answer, punt->cookie, sizeof(dial->answer));
	begin_phase(core, dial);
	mesh_dial_tick(core, relay);
}

void mesh_dial_part(
	struct mesh_core *core, const struct api_trunk_punt *punt, const struct trunk_part *part)
{
	struct mesh_relay *relay = find_session(core, part->session);
	if (!relay || !relay->dial->proving) {
		mesh_count(core, MESH_COUNTER_unexpected);
		return;
	}
	struct mesh_dial *dial = relay->dial;
	uint8_t forged = dial->handshake.forged;
	enum mesh_progress progress = mesh_handshake_part(&dial->handshake, part);
	if (dial->handshake.forged > forged)
		mesh_count(core, MESH_COUNTER_not_opened);
	if (progress == MESH_FAILED) {
		mesh_dial_failed(core, relay, MESH_NOT_PROVEN);
		return;
	}
	if (progress == MESH_WAITS)
		return;
	memcpy(dial->cookie, part->answer, sizeof(dial->cookie));
	memcpy(dial->answer, punt->cookie, sizeof(dial->answer));
	if (progress == MESH_ANSWER && dial->installed)
		send_own(core, dial);
	if (progress != MESH_PROVEN)
		return;
	mesh_self_met(core, relay, &dial->handshake, &dial->place.remote);
	begin_phase(core, dial);
	if (!mesh_install(core, relay, &dial->handshake, &dial->place))
		mesh_dial_failed(core, relay, MESH_NO_ANSWER);
}

void mesh_dial_installed(struct mesh_core *core, struct mesh_relay *relay)
{
	relay->dial->installed = true;
	begin_phase(core, relay->dial);
	mesh_dial_tick(core, relay);
}

// ---- time ----

static uint64_t ask(struct mesh_core *core, struct mesh_relay *relay)
{
	struct mesh_dial *dial = relay->dial;
	uint64_t next = dial->since_ms + MESH_DIAL_MS;
	for (unsigned i = 0; i < dial->place_count; i++) {
		const uint64_t begin = dial->from_ms[i];
		if (dial->tries[i] < SENT_MAX && begin + sent_ms[dial->tries[i]] <= core->now_ms) {
			send_hello(core, relay, &dial->places[i]);
			dial->tries[i]++;
		}
		if (dial->tries[i] < SENT_MAX && begin + sent_ms[dial->tries[i]] < next)
			next = begin + sent_ms[dial->tries[i]];
	}
	return next;
}

static uint64_t prove(struct mesh_core *core, struct mesh_relay *relay)
{
	struct mesh_dial *dial = relay->dial;
	uint64_t next = dial->since_ms + MESH_DIAL_MS;
	// Message 3 waits until the dataplane has the keys for what it brings.
	if (dial->handshake.sending == 3 && !dial->installed)
		return next;
	if (dial->sent < SENT_MAX && dial->since_ms + sent_ms[dial->sent] <= core->now_ms) {
		send_own(core, dial);
		dial->sent++;
	}
	return dial->sent < SENT_MAX ? dial->since_ms + sent_ms[dial->sent] : next;
}

uint64_t mesh_dial_tick(struct mesh_core *core, struct mesh_relay *relay)
{
	struct mesh_dial *dial = relay->dial;
	if (core->now_ms >= dial->since_ms + MESH_DIAL_MS) {
		mesh_dial_failed(core, relay, dial->proving ? MESH_NOT_PROVEN : MESH_NO_ANSWER);
		return relay->rest_ms;
	}
	return dial->proving ? prove(core, relay) : ask(core, relay);
}
