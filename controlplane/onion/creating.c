// SPDX-License-Identifier: BSD-3-Clause
// Handshakes of clients with this relay, straight or by way of the relay before it. The question
// comes in pieces, the dataplane makes a circuit of the keys, and the answer goes out in as many
// pieces. A repeated piece of the question is answered by the same bytes again for 5 s.
#include "controlplane/onion/private.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

static_assert(ONION_ANSWER_SIZE >= ONION_ASKED_SIZE, "both have room in an assembly");

static uint64_t name_of(const struct onion_core *core, const struct onion_party *party)
{
	uint8_t data[sizeof(party->client) + NATIVE_TRANSACTION_SIZE];
	memcpy(data, &party->client, sizeof(party->client));
	memcpy(data + sizeof(party->client), party->transaction, NATIVE_TRANSACTION_SIZE);
	return onion_hash(core, data, sizeof(data));
}

static void release(struct onion_core *core, struct onion_creation *creation)
{
	if (creation->answer) {
		onion_answer_wipe(creation->answer);
		free(creation->answer);
	}
	unsigned *of_source = id_table_find(&core->by_source, creation->source + 1ull);
	if (--*of_source == 0)
		id_table_remove(&core->by_source, creation->source + 1ull);
	id_table_remove(&core->by_name, creation->name);
	if (creation->phase == ONION_INSTALLING)
		id_table_remove(&core->by_request, creation->request);
	TAILQ_REMOVE(&core->by_age, creation, link);
	sodium_memzero(creation, sizeof(*creation));
	core->unused[core->unused_count++] = (uint16_t)(creation - core->creations);
}

void onion_creating_forget(struct onion_core *core, bool all)
{
	struct onion_creation *oldest;
	while ((oldest = TAILQ_FIRST(&core->by_age)) && (all || oldest->until_ms <= core->now_ms))
		release(core, oldest);
}

static struct onion_creation *look_up(const struct id_table *index, uint64_t key)
{
	struct onion_creation **found = id_table_find(index, key);
	return found ? *found : NULL;
}

// Makes room for one more creation, so that no insert into an index fails.
static bool reserve(struct onion_core *core)
{
	const uint32_t count = core->by_name.count + 1;
	return count <= ONION_CREATIONS_MAX && id_table_reserve(&core->by_name, count) &&
	       id_table_reserve(&core->by_request, count) &&
	       id_table_reserve(&core->by_source, count);
}

// What has begun under that name, or a free place for it. NULL: there is no room for this source.
static struct onion_creation *find(
	struct onion_core *core, const struct onion_party *party, uint64_t name)
{
	struct onion_creation *creation = look_up(&core->by_name, name);
	if (creation || !reserve(core))
		return creation;
	const uint32_t source = onion_source_of(core, party);
	unsigned *of_source = id_table_insert(&core->by_source, source + 1ull);
	if (!party->peer && *of_source >= ONION_CREATIONS_MAX / ONION_CREATIONS_SHARE)
		return NULL;
	++*of_source;
	const unsigned place =
		core->unused_count ? core->unused[--core->unused_count] : core->creation_count++;
	creation = &core->creations[place];
	*creation = (struct onion_creation){.phase = ONION_ASSEMBLING,
		.name = name,
		.source = source,
		.until_ms = core->now_ms + ONION_CREATION_MS,
		.party = *party};
	creation->party.again = false;
	*(struct onion_creation **)id_table_insert(&core->by_name, name) = creation;
	TAILQ_INSERT_TAIL(&core->by_age, creation, link);
	return creation;
}

// ---- the answer ----

// pieces: bits.
static void answer(struct onion_core *core, const struct onion_creation *creation, unsigned pieces)
{
	const struct onion_party *party = &creation->party;
	uint8_t message[NATIVE_MESSAGE_MAX];
	struct onion_part part = {.of = creation->message.of};
	struct api_trunk_place place;
	size_t offset, size;
	for (part.number = 0; part.number < part.of; part.number++) {
		if (!(pieces & 1u << part.number))
			continue;
		part.size = (uint16_t)onion_part_place(
			ONION_ANSWER_SIZE, part.of, part.number, &offset);
		part.bytes = creation->message.bytes + offset;
		if (party->client.address.family == NET_TRUNK) {
			memcpy(&place, party->client.address.bytes, sizeof(place));
			const struct onion_extended out = {.transaction = party->transaction,
				.asker = onion_handle_at(place.far_handle),
				.end = creation->handle,
				.part = part};
			size = onion_extended_build(message, sizeof(message), &out);
		} else {
			const struct onion_created out = {party->transaction, part};
			size = onion_created_build(message, sizeof(message), &out);
		}
		onion_send(core, party, message, size);
	}
}

static unsigned reason_of(int result, enum onion_counter *counter)
{
	switch (result) {
	case -ENOSPC:
		*counter = ONION_COUNTER_refused_full;
		return NATIVE_REFUSED_FULL;
	case -ESHUTDOWN:
		*counter = ONION_COUNTER_refused_draining;
		return NATIVE_REFUSED_DRAINING;
	case -EOPNOTSUPP:
		*counter = ONION_COUNTER_refused_not_served;
		return NATIVE_REFUSED_NOT_SERVED;
	default:
		*counter = ONION_COUNTER_refused_busy;
		return NATIVE_REFUSED_BUSY;
	}
}

// The circuit is there: the answer names its handle, if that is for a client.
static bool finish(struct onion_core *core, struct onion_creation *creation,
	const struct api_circuit_made *made)
{
	const struct onion_party *party = &creation->party;
	struct onion_circuit *circuit = onion_circuit_add(core, made);
	const bool client = party->client.address.family != NET_TRUNK;
	if (!circuit)
		return false;
	circuit->hops = creation->hops;
	circuit->from_peer = party->peer;
	circuit->admitted = client ? core->config->registration.admission != CONFIG_ADMISSION_TOKEN
				   : party->admitted;
	memcpy(circuit->before, party->relay, sizeof(circuit->before));
	creation->handle = onion_handle_at(made->handle);
	const struct onion_grant grant = {.has_handle = client,
		.handle = creation->handle,
		.lifetime = CELL_CIRCUIT_S,
		.keepalive = CELL_SILENT_S};
	bool done = onion_answer_end(creation->answer, &grant, creation->message.bytes);
	free(creation->answer);
	creation->answer = NULL;
	return done;
}

void onion_creating_answer(
	struct onion_core *core, uint32_t id, int result, const void *payload, uint32_t size)
{
	struct onion_creation *creation = look_up(&core->by_request, id);
	struct api_circuit_made made;
	enum onion_counter counter;
	if (!creation)
		return;
	id_table_remove(&core->by_request, id);
	if (result == 0 && size == sizeof(made)) {
		memcpy(&made, payload, sizeof(made));
		if (finish(core, creation, &made)) {
			creation->phase = ONION_ANSWERED;
			onion_count(core, creation->class == CELL_SMALL
						  ? ONION_COUNTER_begun_small
						  : ONION_COUNTER_begun_large);
			answer(core, creation, UINT16_MAX);
			return;
		}
		result = -ENOMEM;
	}
	onion_count(core, ONION_COUNTER_install_failed);
	// A trunk that has ended, or a dataplane that is gone, takes no answer.
	if (result != -ENOENT && result != -ENOTCONN) {
		unsigned reason = reason_of(result, &counter);
		onion_refuse(core, &creation->party, reason, counter);
	}
	release(core, creation);
}

// ---- the question ----

static bool install(struct onion_core *core, struct onion_creation *creation)
{
	const struct onion_party *party = &creation->party;
	struct noise_fresh fresh;
	struct onion_terms terms;
	struct onion_keys keys;
	creation->answer = calloc(1, sizeof(*creation->answer));
	if (!creation->answer)
		return false;
	randombytes_buf(&fresh, sizeof(fresh));
	int result = onion_answer_begin(
		creation->answer, &core->key, &fresh, creation->message.bytes, &terms, &keys);
	sodium_memzero(&fresh, sizeof(fresh));
	if (result < 0) {
		onion_count(core, ONION_COUNTER_not_opened);
		return false;
	}
	creation->class = terms.class;
	struct api_circuit_set set = {.client = party->client,
		.server = party->server,
		.lifetime_ms = CELL_CIRCUIT_S * 1000,
		.class = terms.class,
		.paced = terms.paced};
	if (party->client.address.family != NET_TRUNK)
		memcpy(set.path_key, keys.path, sizeof(set.path_key));
	memcpy(set.key_away, keys.away, sizeof(set.key_away));
	memcpy(set.key_back, keys.back, sizeof(set.key_back));
	creation->phase = ONION_INSTALLING;
	creation->request =
		core->output.install(core->output.context, API_CIRCUIT_SET, &set, sizeof(set));
	sodium_memzero(&set, sizeof(set));
	sodium_memzero(&keys, sizeof(keys));
	if (creation->request == 0)
		return false;
	*(struct onion_creation **)id_table_insert(&core->by_request, creation->request) = creation;
	return true;
}

void onion_creating(struct onion_core *core, const struct onion_party *party, unsigned hops,
	const struct onion_part *part)
{
	struct onion_creation *creation = find(core, party, name_of(core, party));
	if (!creation) {
		onion_refuse(core, party, NATIVE_REFUSED_BUSY, ONION_COUNTER_refused_busy);
		return;
	}
	if (creation->phase == ONION_ANSWERED && part->of == creation->message.of) {
		onion_count(core, ONION_COUNTER_answered_again);
		answer(core, creation, 1u << part->number);
		return;
	}
	if (creation->phase != ONION_ASSEMBLING ||
		!onion_assembly_take(&creation->message, ONION_ASKED_SIZE, part))
		return;
	creation->hops = (uint8_t)hops;
	const enum onion_asker asker = party->peer                                 ? ONION_PEER
				       : party->client.address.family == NET_TRUNK ? ONION_RELAY
										   : ONION_CLIENT;
	if (!onion_rates_take(&core->rates, core->now_ms, core->config->onion.creations, asker,
		    creation->source)) {
		onion_refuse(
			core, &creation->party, NATIVE_REFUSED_BUSY, ONION_COUNTER_refused_busy);
		release(core, creation);
	} else if (!install(core, creation)) {
		release(core, creation);
	}
}
