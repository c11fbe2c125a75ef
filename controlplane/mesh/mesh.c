// SPDX-License-Identifier: BSD-3-Clause
// See mesh.h: what comes in goes to the file that it is for.
#include "controlplane/mesh/private.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#define NAME(name) #name,
const char *const mesh_counter_names[MESH_COUNTER_COUNT] = {MESH_COUNTERS(NAME)};

void mesh_say(struct mesh_core *core, const struct api_trunk_name *trunk,
	const struct net_endpoint *remote, const uint8_t *message, size_t size)
{
	struct {
		struct api_trunk_send head;
		uint8_t message[TRUNK_ROOM_SMALL];
	} send;
	send.head = (struct api_trunk_send){
		.slot = trunk->slot, .generation = trunk->generation, .length = (uint16_t)size};
	if (remote)
		send.head.remote = *remote;
	memcpy(send.message, message, size);
	core->output.install(
		core->output.context, API_TRUNK_SEND, &send, (uint32_t)(sizeof(send.head) + size));
}

static void send_gossip(
	void *context, const struct mesh_link *link, const uint8_t *message, size_t size)
{
	const struct mesh_relay *relay = link->relay;
	mesh_say(context, &relay->trunk, NULL, message, size);
}

// A relay that does not answer may have another address now.
static void record_taken(void *context, const struct mesh_entry *entry)
{
	struct mesh_relay *relay = mesh_find(context, entry->id);
	if (relay)
		mesh_know(context, relay);
}

struct mesh_core *mesh_core_create(const struct mesh_output *output)
{
	struct mesh_core *core = calloc(1, sizeof(*core));
	struct mesh_book *book = mesh_book_create();
	if (!core || !book || !keyed_set_init(&core->by_id, TRUNK_ID_SIZE)) {
		mesh_book_free(book);
		free(core);
		return NULL;
	}
	const struct mesh_judge judge = {.context = core, .admits = mesh_admits};
	const struct mesh_gossip_output gossip = {
		.context = core, .send = send_gossip, .taken = record_taken};
	core->output = *output;
	core->book = book;
	mesh_gossip_begin(&core->gossip, book, &judge, &gossip);
	return core;
}

void mesh_core_free(struct mesh_core *core)
{
	if (!core)
		return;
	while (core->relay_count > 0)
		mesh_remove(core, core->relays[0]);
	mesh_answering_tick(&core->answering, UINT64_MAX);
	mesh_held_clear(core);
	free(core->relays);
	keyed_set_free(&core->by_id, NULL);
	mesh_gossip_end(&core->gossip);
	mesh_book_free(core->book);
	sodium_memzero(core, sizeof(*core));
	free(core);
}

static bool wants_trunks(const struct mesh_core *core)
{
	return core->config && core->config->federation.mode != CONFIG_FEDERATION_OFF &&
	       !core->standby;
}

// Also without a federation: a control plane before us may have had one.
static void tell_settings(struct mesh_core *core)
{
	bool on = wants_trunks(core);
	core->told = false;
	if (!core->connected || !core->config)
		return;
	struct api_mesh_settings settings = {
		.trunk_bytes = core->config->federation.trunk_bytes,
		.transit_bytes = core->config->federation.anchor
					 ? core->config->federation.transit_bytes
					 : 0,
		.flags = on ? API_MESH_SERVED : 0,
		.trunks = core->config->federation.trunks + CONFIG_FEDERATION_PEERS_MAX,
	};
	memcpy(settings.relay_id, core->key.public_key, sizeof(settings.relay_id));
	core->told = core->output.install(core->output.context, API_MESH_SETTINGS, &settings,
			     sizeof(settings)) != 0;
}

// Which trunks there are. Until the answer has come nothing is dialled or answered.
static void ask_trunks(struct mesh_core *core)
{
	core->listed = false;
	core->list_id = 0;
	for (unsigned i = 0; i < core->relay_count; i++)
		core->relays[i]->live = false;
	if (core->told && wants_trunks(core))
		core->list_id = core->output.install(core->output.context, API_TRUNKS, NULL, 0);
}

void mesh_core_reconfigure(struct mesh_core *core, const struct config *config,
	const struct noise_key_pair *key, uint64_t now_ms)
{
	core->now_ms = now_ms;
	if (!key && config->federation.mode != CONFIG_FEDERATION_OFF) {
		core->config = NULL;
		return;
	}
	core->config = config;
	if (key)
		core->key = *key;
	core->gossip.judge.private_addresses = config->federation.private_addresses;
	mesh_book_prune(core->book, &core->gossip.judge);
	mesh_self_reconfigure(core);
	tell_settings(core);
	mesh_take_peers(core);
	if (!core->listed)
		ask_trunks(core);
	core->listed &= wants_trunks(core);
	if (core->listed)
		mesh_self_tick(core);
}

void mesh_core_connected(
	struct mesh_core *core, const struct api_hello_answer *hello, uint64_t now_ms)
{
	core->now_ms = now_ms;
	core->connected = true;
	core->instance = hello->instance;
	core->draining = hello->draining;
	tell_settings(core);
	ask_trunks(core);
}

// Trunks go on. They are listed by the next connection, and what was being agreed on begins anew.
void mesh_core_disconnected(struct mesh_core *core)
{
	core->connected = core->listed = false;
	core->list_id = core->look_id = 0;
	core->told = false;
	memset(core->farewells, 0, sizeof(core->farewells));
	mesh_answering_tick(&core->answering, UINT64_MAX);
	mesh_held_clear(core);
	for (unsigned i = 0; i < core->relay_count; i++) {
		mesh_dial_end(core, core->relays[i]);
		core->relays[i]->set_id = 0;
	}
}

void mesh_core_resync(struct mesh_core *core)
{
	core->listed = false;
}

void mesh_core_drain(struct mesh_core *core, bool on)
{
	core->draining = on;
}

// No BYE is sent. It could end the trunk that the far relay has with the new holder by now.
void mesh_core_stand_by(struct mesh_core *core, bool on, uint64_t now_ms)
{
	if (core->standby == on)
		return;
	core->now_ms = now_ms;
	core->standby = on;
	core->self.superseded = true;
	mesh_answering_tick(&core->answering, UINT64_MAX);
	mesh_held_clear(core);
	while (core->relay_count > 0)
		mesh_dismiss(core, core->relays[core->relay_count - 1], 0);
	if (!core->config)
		return;
	tell_settings(core);
	mesh_take_peers(core);
	ask_trunks(core);
}

static void set_time(struct mesh_core *core, uint64_t now_ms)
{
	core->now_ms = now_ms;
	mesh_book_time(core->book, now_ms, now_ms + core->wall_offset_ms);
}

static_assert((int)MESH_CORE_FILE_MAX == (int)MESH_BOOK_FILE_MAX, "the book's");

size_t mesh_core_write(const struct mesh_core *core, uint8_t *out)
{
	return mesh_book_write(core->book, out);
}

int mesh_core_read(
	struct mesh_core *core, const uint8_t *data, size_t size, uint64_t now_ms, uint64_t wall_ms)
{
	core->wall_offset_ms = wall_ms - now_ms;
	set_time(core, now_ms);
	const uint8_t *own = NULL;
	size_t own_size;
	if (!core->config)
		return 0;
	int result = mesh_book_read(core->book, data, size, &core->gossip.judge,
		core->self.signer.key, &own, &own_size);
	if (own)
		mesh_self_recall(core, own, own_size);
	return result;
}

// ---- what the dataplane says ----

void mesh_handshake_take(struct mesh_core *core, const struct api_trunk_punt *punt,
	const uint8_t *payload, const uint8_t *sender)
{
	struct trunk_cookie cookie;
	struct trunk_part part;
	if (trunk_cookie_parse(payload, punt->length, &cookie) == 0)
		mesh_dial_cookie(core, punt, &cookie);
	else if (trunk_part_parse(payload, punt->length, &part) != 0)
		mesh_count(core, MESH_COUNTER_malformed);
	else if (part.message == 2)
		mesh_dial_part(core, punt, &part);
	else
		mesh_answer_part(core, punt, &part, sender);
}

void mesh_core_punt(struct mesh_core *core, const struct api_trunk_punt *punt,
	const uint8_t *payload, uint64_t now_ms)
{
	set_time(core, now_ms);
	if (!mesh_serves(core))
		return;
	if (punt->kind == API_TRUNK_HANDSHAKE) {
		mesh_handshake_take(core, punt, payload, NULL);
		return;
	}
	if (punt->kind == API_TRUNK_WANTED) {
		mesh_held_take(core, punt, payload);
		return;
	}
	struct mesh_relay *relay = mesh_find_trunk(core, punt->slot, punt->generation);
	if (!relay)
		return; // ended by us meanwhile
	if (relay->carried || relay->meeting.met || !relay->met)
		relay->heard_at = punt->remote;
	if (punt->kind == API_TRUNK_TRANSIT)
		mesh_transit_handle_message(core, relay, punt, payload);
	else if (punt->kind == API_TRUNK_CONTROL &&
		 !mesh_calls_take(core, relay, payload, punt->length) &&
		 !mesh_circuits_take(core, relay, payload, punt->length) &&
		 !mesh_forwarding_take(core, relay, payload, punt->length) &&
		 !mesh_reach_handle_message(core, relay, punt, payload))
		mesh_control(core, relay, payload, punt->length);
	else if (punt->kind == API_TRUNK_UP && relay->began)
		mesh_heard(core, relay);
	else if (punt->kind == API_TRUNK_ENDED)
		mesh_ended(core, relay);
	else if (punt->kind == API_TRUNK_SILENT)
		mesh_silent(core, relay);
}

static void trunk_listed(struct mesh_core *core, int result, const void *payload, uint32_t size)
{
	struct api_trunk trunk;
	if (size == sizeof(trunk)) {
		memcpy(&trunk, payload, sizeof(trunk));
		mesh_take_over(core, &trunk);
		return;
	}
	core->list_id = 0;
	core->listed = result == 0;
	for (unsigned i = 0; core->listed && i < core->relay_count; i++) {
		struct mesh_relay *relay = core->relays[i];
		if (!relay->heard || relay->live)
			continue;
		relay->heard = false; // it has ended unseen
		relay->since_ms = relay->rest_ms = core->now_ms;
	}
}

void mesh_look(struct mesh_core *core)
{
	if (core->look_id == 0)
		core->look_id = core->output.install(core->output.context, API_TRUNKS, NULL, 0);
}

static void trunk_looked_at(struct mesh_core *core, const void *payload, uint32_t size)
{
	struct api_trunk trunk;
	if (size != sizeof(trunk)) {
		core->look_id = 0;
		return;
	}
	memcpy(&trunk, payload, sizeof(trunk));
	struct mesh_relay *relay = mesh_find_trunk(core, trunk.slot, trunk.generation);
	if (!relay)
		return;
	mesh_meeting_looked(core, relay, &trunk);
	mesh_used(core, relay, &trunk);
}

static void farewell_installed(
	struct mesh_core *core, unsigned i, int result, const struct api_trunk_name *name)
{
	core->farewells[i].id = 0;
	if (result == 0)
		mesh_end_trunk(core, name, core->farewells[i].reason);
}

void mesh_core_answer(struct mesh_core *core, uint32_t id, int result, const void *payload,
	uint32_t size, uint64_t now_ms)
{
	struct api_trunk_name name = {0};
	set_time(core, now_ms);
	if (id == core->list_id) {
		trunk_listed(core, result, payload, size);
		return;
	}
	if (id == core->look_id) {
		trunk_looked_at(core, payload, size);
		return;
	}
	if (size == sizeof(name))
		memcpy(&name, payload, sizeof(name));
	for (unsigned i = 0; i < MESH_FAREWELLS_MAX; i++)
		if (core->farewells[i].id == id)
			farewell_installed(core, i, result, &name);
	for (unsigned i = 0; i < core->relay_count; i++)
		if (core->relays[i]->set_id == id) {
			mesh_installed(core, core->relays[i], result, &name);
			return;
		}
}

// Whether a relay that the configuration does not name has no trunk, and will get none; or has one
// that we have dialled and that is of no more use. What clients use only the dataplane knows.
static bool is_over(struct mesh_core *core, const struct mesh_relay *relay)
{
	if (relay->peer || relay->set_id != 0)
		return false;
	bool wanted = core->now_ms < relay->wanted_ms;
	if (!relay->live)
		return !wanted || (relay->failures > 0 && !relay->carries);
	if (!relay->heard || !relay->ours || wanted)
		return false;
	if (relay->unused_ms <= relay->wanted_ms)
		mesh_look(core);
	return relay->unused_ms > relay->wanted_ms;
}

static uint64_t tick_relay(struct mesh_core *core, struct mesh_relay *relay)
{
	struct mesh_relay *carrier =
		relay->live && relay->carried ? mesh_carrier(core, relay) : NULL;
	if (carrier && carrier->wanted_ms < core->now_ms + MESH_KEPT_MS)
		carrier->wanted_ms = core->now_ms + MESH_KEPT_MS;
	uint64_t its = mesh_relay_tick(core, relay), meeting = mesh_meeting_tick(core, relay);
	if (its > relay->wanted_ms && relay->wanted_ms > core->now_ms)
		its = relay->wanted_ms; // then it may be over
	return its < meeting ? its : meeting;
}

// While a neighbour or an anchor is missing, another one is looked for each second.
static uint64_t next_look(const struct mesh_core *core)
{
	const bool settled = core->neighbours.settled && mesh_anchors_settled(core);
	return core->now_ms + (settled ? MESH_SETTLED_MS : MESH_LOOK_MS);
}

static bool evades_guard(const struct mesh_core *core, struct mesh_relay *relay)
{
	enum { AGAIN_MS = 2000 };

	if (!relay->live || !relay->carried || core->now_ms < relay->guard_ms)
		return false;
	relay->guard_ms = core->now_ms + AGAIN_MS;
	return mesh_is_blocked(core, relay);
}

uint64_t mesh_core_tick(struct mesh_core *core, uint64_t now_ms, uint64_t wall_ms)
{
	core->wall_offset_ms = wall_ms - now_ms;
	set_time(core, now_ms);
	uint64_t next = mesh_held_tick(core);
	if (!wants_trunks(core))
		core->met_ms = 0;
	if (!wants_trunks(core) || !core->connected)
		return next;
	if (!core->told)
		tell_settings(core);
	if (!core->listed && !core->list_id)
		ask_trunks(core);
	if (!core->listed)
		return next;
	if (core->met_ms == 0)
		core->met_ms = now_ms;
	mesh_answering_tick(&core->answering, now_ms);
	mesh_self_tick(core);
	mesh_neighbours_tick(core);
	mesh_anchors_tick(core);
	for (unsigned i = core->relay_count; i-- > 0;) {
		struct mesh_relay *relay = core->relays[i];
		if (relay->heard)
			core->met_ms = now_ms;
		if (evades_guard(core, relay)) {
			mesh_end_trunk(core, &relay->trunk, 0);
			mesh_ended(core, relay);
			continue;
		}
		mesh_neighbours_link(core, relay);
		if (is_over(core, relay)) {
			mesh_dismiss(core, relay, TRUNK_BYE_IDLE);
			continue;
		}
		uint64_t its = tick_relay(core, relay);
		if (its < next)
			next = its;
	}
	const uint64_t gossip = mesh_gossip_tick(&core->gossip), look = next_look(core);
	if (gossip < next)
		next = gossip;
	if (look < next)
		next = look;
	return next > now_ms ? next - now_ms : 1;
}

// ---- telling ----

bool mesh_core_ready(const struct mesh_core *core)
{
	return core->listed;
}

static enum mesh_state state_of(const struct mesh_relay *relay)
{
	if (relay->heard)
		return relay->dial ? MESH_RENEWING : MESH_UP;
	if (relay->live || (relay->dial && relay->dial->proving))
		return MESH_PROVING;
	return relay->dial ? MESH_ASKING : MESH_RESTING;
}

static void describe(const struct mesh_core *core, const uint8_t *id, struct mesh_relay_status *out)
{
	const struct mesh_entry *entry = mesh_book_find(core->book, id, TRUNK_ID_SIZE);
	struct record record;
	if (!entry || record_parse(entry->record, entry->size, &record) != 0)
		return;
	out->proven = mesh_book_is_proven(core->book, entry);
	memcpy(out->name, record.name, record.name_size);
	memcpy(out->region, record.region, record.region_size);
}

bool mesh_core_relay(const struct mesh_core *core, unsigned index, uint64_t now_ms,
	struct mesh_relay_status *out)
{
	if (index >= core->relay_count)
		return false;
	const struct mesh_relay *relay = core->relays[index];
	*out = (struct mesh_relay_status){
		.peer = relay->peer,
		.up = relay->heard,
		.state = (uint8_t)state_of(relay),
		.trouble = relay->trouble,
		.bye = relay->bye,
		.since_ms = now_ms - relay->since_ms,
		.has_clone = now_ms < relay->clones.seen_until_ms,
	};
	memcpy(out->id, relay->id, sizeof(out->id));
	describe(core, relay->id, out);
	return true;
}

unsigned mesh_core_largest(const struct mesh_core *core)
{
	return mesh_book_largest(core->book);
}

void mesh_core_figures(const struct mesh_core *core, struct mesh_figures *out)
{
	const uint64_t minute = core->now_ms / 60000, last = core->gossip.traffic.minute;
	struct mesh_book_figures book;
	mesh_book_count(core->book, &book);
	*out = (struct mesh_figures){
		.alone_ms = core->met_ms ? core->now_ms - core->met_ms : 0,
		.records = book.records,
		.proven = book.proven,
		.signatures = (unsigned)core->book->signed_last,
		.gossip_bytes = minute == last       ? core->gossip.traffic.last
				: minute == last + 1 ? core->gossip.traffic.bytes
						     : 0,
		.is_public = mesh_self_is_public(core),
		.has_clone = mesh_self_has_clone(core),
		.anchors = core->anchors.told_count,
		.reservations = mesh_reservations(core),
	};
	for (unsigned i = 0; i < core->relay_count; i++) {
		const struct mesh_relay *relay = core->relays[i];
		if (!relay->heard)
			continue;
		out->trunks++;
		out->neighbours += relay->neighbour;
		out->guests += relay->link && relay->link->gets_updates && !relay->peer &&
			       !relay->neighbour;
		// One that an earlier control plane has met has not told its clock.
		out->compared += relay->met;
		out->differing +=
			relay->met && llabs(mesh_clock_ahead(core, relay)) > MESH_CLOCK_MS;
	}
}

const char *mesh_core_verdict(const struct mesh_core *core, unsigned index, uint64_t *count)
{
	static const char *const names[MESH_VERDICT_COUNT] = {
		"records_taken",
		"records_known",
		"records_malformed",
		"records_untimely",
		"records_special",
		"records_crowded",
		"records_hasty",
		"records_above_rate",
		"records_unwanted",
		"records_forged",
	};
	if (index >= MESH_VERDICT_COUNT)
		return NULL;
	*count = core->book->verdicts[index];
	return names[index];
}

uint64_t mesh_core_counter(const struct mesh_core *core, enum mesh_counter counter)
{
	return core->counters[counter];
}
