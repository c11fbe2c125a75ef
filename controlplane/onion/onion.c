// SPDX-License-Identifier: BSD-3-Clause
// The onion core's outside: life and connection, dispatch of messages and answers, the clock.
#include "controlplane/onion/private.h"

#include <sodium.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#define COUNTER_NAME(name) #name,
const char *const onion_counter_names[ONION_COUNTER_COUNT] = {ONION_COUNTERS(COUNTER_NAME)};

uint64_t onion_core_counter(const struct onion_core *core, enum onion_counter counter)
{
	return core->counters[counter];
}

struct onion_core *onion_core_create(const struct onion_output *output)
{
	struct onion_core *core = calloc(1, sizeof(*core));
	if (!core)
		return NULL;
	core->output = *output;
	TAILQ_INIT(&core->by_age);
	id_table_init(&core->by_name, sizeof(struct onion_creation *));
	id_table_init(&core->by_request, sizeof(struct onion_creation *));
	id_table_init(&core->by_source, sizeof(unsigned));
	randombytes_buf(core->hash_key, sizeof(core->hash_key));
	return core;
}

void onion_core_free(struct onion_core *core)
{
	if (!core)
		return;
	onion_creating_forget(core, true);
	onion_circuits_forget(core);
	onion_boxes_free(core);
	free(core->circuits);
	free(core->creations);
	id_table_free(&core->by_name);
	id_table_free(&core->by_request);
	id_table_free(&core->by_source);
	sodium_memzero(core, sizeof(*core));
	free(core);
}

bool onion_core_serves(const struct onion_core *core)
{
	return core->creations && core->has_key && core->connected &&
	       core->config->federation.mode != CONFIG_FEDERATION_OFF &&
	       core->config->onion.circuits > 0;
}

// Tells the dataplane how many circuits there may be. One that was never asked to serve any is left
// alone.
static void tell_settings(struct onion_core *core)
{
	const unsigned wanted = onion_core_serves(core) ? core->config->onion.circuits : 0;
	const struct api_circuit_settings settings = {.circuits = wanted};
	if (core->connected && wanted != core->told &&
		core->output.install(
			core->output.context, API_CIRCUIT_SETTINGS, &settings, sizeof(settings)))
		core->told = wanted;
}

void onion_core_reconfigure(
	struct onion_core *core, const struct config *config, const struct noise_key_pair *key)
{
	core->config = config;
	core->has_key = key != NULL;
	if (key)
		core->key = *key;
	// Locked memory, which most relays do not need.
	if (!core->creations && config->federation.mode != CONFIG_FEDERATION_OFF)
		core->creations = calloc(ONION_CREATIONS_MAX, sizeof(*core->creations));
	tell_settings(core);
}

void onion_core_connected(struct onion_core *core)
{
	core->connected = true;
	core->told = 0;
	onion_circuits_forget(core);
	tell_settings(core);
}

void onion_core_disconnected(struct onion_core *core)
{
	core->connected = false;
	onion_creating_forget(core, true);
	onion_circuits_forget(core);
}

void onion_core_drain(struct onion_core *core, bool on)
{
	core->draining = on;
}

uint64_t onion_core_tick(struct onion_core *core, uint64_t now_ms)
{
	core->now_ms = now_ms;
	tell_settings(core);
	onion_creating_forget(core, false);
	const uint64_t next_ms = onion_boxes_tick(core);
	return next_ms < now_ms + ONION_BUSY_MS ? next_ms - now_ms : ONION_BUSY_MS;
}

uint64_t onion_core_wait(const struct onion_core *core, uint64_t now_ms)
{
	if (core->boxes.count == 0)
		return UINT64_MAX;
	const uint64_t next = core->boxes.heap[0].due_ms;
	return next > now_ms ? next - now_ms : 0;
}

uint64_t onion_hash(const struct onion_core *core, const void *data, size_t size)
{
	uint64_t out;
	static_assert(crypto_shorthash_BYTES == sizeof(out), "");
	crypto_shorthash((uint8_t *)&out, data, size, core->hash_key);
	return out | 1;
}

uint32_t onion_source_of(const struct onion_core *core, const struct onion_party *party)
{
	const struct net_address *address = &party->client.address;
	if (address->family == NET_TRUNK)
		return (uint32_t)(onion_hash(core, party->relay, sizeof(party->relay)) >> 32);
	return (uint32_t)(onion_hash(core, address->bytes, address->family == NET_IPV4 ? 3 : 6) >>
			  32);
}

// ---- out ----

void onion_send_trunk(struct onion_core *core, const struct api_trunk_name *trunk,
	const uint8_t *message, size_t size)
{
	struct {
		struct api_trunk_send head;
		uint8_t message[NATIVE_MESSAGE_MAX];
	} out = {.head = {.slot = trunk->slot,
			 .generation = trunk->generation,
			 .length = (uint16_t)size}};
	static_assert(offsetof(typeof(out), message) == sizeof(out.head), "in one piece");
	memcpy(out.message, message, size);
	core->output.install(
		core->output.context, API_TRUNK_SEND, &out, (uint32_t)(sizeof(out.head) + size));
}

void onion_send(struct onion_core *core, const struct onion_party *party, const uint8_t *message,
	size_t size)
{
	if (party->client.address.family == NET_TRUNK) {
		struct api_trunk_place place;
		memcpy(&place, party->client.address.bytes, sizeof(place));
		const struct api_trunk_name trunk = {place.slot, place.generation, 0};
		onion_send_trunk(core, &trunk, message, size);
		return;
	}
	const struct api_packet_send send = {.source = party->server,
		.destination = party->client,
		.worker = party->worker,
		.length = (uint16_t)size};
	core->output.send(core->output.context, &send, message);
}

void onion_refuse(struct onion_core *core, const struct onion_party *party, unsigned reason,
	enum onion_counter counter)
{
	uint8_t message[32];
	if (party->again)
		return;
	const struct native_refused refused = {.transaction = party->transaction,
		.reason = (uint8_t)reason,
		.detail = reason == NATIVE_REFUSED_BUSY || reason == NATIVE_REFUSED_FULL
				  ? ONION_BUSY_MS
				  : 0};
	onion_count(core, counter);
	onion_send(core, party, message, native_refused_build(message, sizeof(message), &refused));
}

// ---- in ----

// Whether a handshake can be had now; otherwise the answer is no.
static bool admits(struct onion_core *core, const struct onion_party *party)
{
	if (!onion_core_serves(core))
		onion_refuse(
			core, party, NATIVE_REFUSED_NOT_SERVED, ONION_COUNTER_refused_not_served);
	else if (core->draining)
		onion_refuse(core, party, NATIVE_REFUSED_DRAINING, ONION_COUNTER_refused_draining);
	return onion_core_serves(core) && !core->draining;
}

static void take_create(
	struct onion_core *core, struct onion_party *party, const uint8_t *payload, size_t size)
{
	struct onion_create create;
	if (onion_create_parse(payload, size, &create) != 0) {
		onion_count(core, ONION_COUNTER_malformed);
		return;
	}
	party->again = create.part.number > 0;
	if (!admits(core, party))
		return;
	if (api_circuit_place(&party->client.address))
		onion_extending(core, party, &create);
	else if (sodium_is_zero(create.relay, NATIVE_RELAY_ID_SIZE) ||
		 memcmp(create.relay, core->key.public_key, NATIVE_RELAY_ID_SIZE) == 0)
		onion_creating(core, party, create.hops, &create.part);
	else
		onion_refuse(core, party, NATIVE_REFUSED_RELAY_UNKNOWN,
			ONION_COUNTER_refused_relay_unknown);
}

static void take_records(struct onion_core *core, const struct onion_party *party,
	const uint8_t *payload, size_t size, uint64_t wall_ms)
{
	uint8_t list[ONION_PADDING_MAX], message[NATIVE_MESSAGE_MAX];
	const size_t more = ONION_RECORDS_HEADER - ONION_RECORDED_HEADER;
	struct onion_records asked;
	unsigned count = 0;
	if (onion_records_parse(payload, size, &asked) != 0) {
		onion_count(core, ONION_COUNTER_malformed);
		return;
	}
	struct onion_recorded told = {.transaction = party->transaction, .time_ms = wall_ms};
	size_t room = asked.padding + more < sizeof(list) ? asked.padding + more : sizeof(list);
	if (onion_core_serves(core) && core->output.records)
		told.records_size = (uint16_t)core->output.records(
			core->output.context, asked.point, list, room, &count, &told.flags);
	told.count = (uint8_t)count;
	told.records = list;
	onion_count(core, ONION_COUNTER_records_told);
	onion_send(core, party, message, onion_recorded_build(message, sizeof(message), &told));
}

void onion_core_punt(struct onion_core *core, const struct api_native_punt *punt,
	const uint8_t *payload, uint64_t now_ms, uint64_t wall_ms)
{
	struct native_header header;
	struct onion_party party = {
		.client = punt->source, .server = punt->destination, .worker = punt->worker};
	core->now_ms = now_ms;
	if (punt->flags & API_NATIVE_PUNT_UNKNOWN)
		return;
	if (punt->length > 0 && payload[0] == CELL_FIRST) {
		onion_boxes_take(core, &party, payload, punt->length);
		return;
	}
	if (native_header_parse(payload, punt->length, &header) != 0)
		return;
	memcpy(party.transaction, header.transaction, sizeof(party.transaction));
	if (header.type == NATIVE_CREATE)
		take_create(core, &party, payload, punt->length);
	else if (header.type == NATIVE_RECORDS)
		take_records(core, &party, payload, punt->length, wall_ms);
	sodium_memzero(&party, sizeof(party));
}

static void take_extend(struct onion_core *core, const uint8_t *relay, bool peer,
	const struct api_trunk_name *trunk, const struct onion_extend *extend)
{
	struct api_trunk_place place = {.slot = trunk->slot, .generation = trunk->generation};
	struct onion_party party = {
		.client.address.family = NET_TRUNK, .peer = peer, .again = extend->part.number > 0};
	party.admitted = extend->transaction[ONION_EXTEND_FLAGS] & ONION_EXTEND_ADMITTED;
	native_handle_write(place.far_handle, &extend->asker);
	memcpy(party.client.address.bytes, &place, sizeof(place));
	memcpy(party.relay, relay, sizeof(party.relay));
	memcpy(party.transaction, extend->transaction, sizeof(party.transaction));
	if (admits(core, &party))
		onion_creating(core, &party, extend->hops, &extend->part);
}

void onion_core_relay(struct onion_core *core, const uint8_t relay[static NATIVE_RELAY_ID_SIZE],
	bool peer, const struct api_trunk_name *trunk, const uint8_t *message, size_t size,
	uint64_t now_ms)
{
	struct onion_extend extend;
	struct onion_extended extended;
	struct native_refused refused;
	core->now_ms = now_ms;
	if (!core->connected)
		return;
	if (size > 0 && message[0] == CELL_FIRST) {
		struct onion_party party = {.client.address.family = NET_TRUNK, .peer = peer};
		memcpy(party.relay, relay, sizeof(party.relay));
		onion_boxes_take(core, &party, message, size);
		return;
	}
	if (onion_extend_parse(message, size, &extend) == 0)
		take_extend(core, relay, peer, trunk, &extend);
	else if (onion_extended_parse(message, size, &extended) == 0)
		onion_extended(core, relay, trunk, &extended);
	else if (native_refused_parse(message, size, &refused) == 0)
		onion_extend_refused(core, relay, &refused);
	else
		onion_count(core, ONION_COUNTER_malformed);
}

void onion_core_answer(
	struct onion_core *core, uint32_t id, int result, const void *payload, uint32_t size)
{
	if (!onion_boxes_answer(core, id, result))
		onion_creating_answer(core, id, result, payload, size);
}
