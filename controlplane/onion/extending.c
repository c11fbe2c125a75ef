// SPDX-License-Identifier: BSD-3-Clause
// Circuits go on to the next relay. This one passes the pieces of the client's question and of the
// answer on as they are, and can read neither. It keeps count of how many relays may follow, and
// lets no circuit lead back to itself or to the relay that it comes from.
#include "controlplane/onion/private.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

static unsigned position_of(uint32_t index)
{
	return (index & ~CELL_INDEX_BIT) / 2;
}

struct onion_circuit *onion_circuit_add(
	struct onion_core *core, const struct api_circuit_made *made)
{
	const struct native_handle handle = onion_handle_at(made->handle);
	const unsigned position = position_of(handle.index);
	if (position >= API_CIRCUITS_MAX)
		return NULL;
	if (position >= core->circuit_room) {
		unsigned room = core->circuit_room ? core->circuit_room : 64;
		while (room <= position)
			room *= 2;
		struct onion_circuit *more = calloc(room, sizeof(*more));
		if (!more)
			return NULL;
		if (core->circuit_room)
			memcpy(more, core->circuits, core->circuit_room * sizeof(*more));
		onion_circuits_forget(core);
		free(core->circuits);
		core->circuits = more;
		core->circuit_room = room;
	}
	core->circuits[position] = (struct onion_circuit){
		.handle = handle, .next = onion_handle_at(made->next), .place = made->place};
	return &core->circuits[position];
}

void onion_circuits_forget(struct onion_core *core)
{
	if (core->circuits)
		sodium_memzero(core->circuits, core->circuit_room * sizeof(*core->circuits));
}

void onion_core_ended(struct onion_core *core, const struct api_circuit_name *ended)
{
	if (!ended) {
		onion_circuits_forget(core);
		return;
	}
	const struct native_handle handle = onion_handle_at(ended->handle);
	const unsigned position = position_of(handle.index);
	if (position < core->circuit_room &&
		core->circuits[position].handle.generation == handle.generation)
		sodium_memzero(&core->circuits[position], sizeof(core->circuits[position]));
}

// A place's port is its circuit's position and 1 (dataplane/table/circuits.h).
struct onion_circuit *onion_circuit_at(
	const struct onion_core *core, const struct net_endpoint *place)
{
	if (place->port == 0 || place->port > core->circuit_room)
		return NULL;
	struct onion_circuit *circuit = &core->circuits[place->port - 1];
	return circuit->handle.generation != 0 &&
			       net_address_equal(&circuit->place.address, &place->address)
		       ? circuit
		       : NULL;
}

// ---- out ----

static bool leads_back(
	const struct onion_core *core, const struct onion_circuit *circuit, const uint8_t *relay)
{
	return sodium_is_zero(relay, NATIVE_RELAY_ID_SIZE) ||
	       memcmp(relay, core->key.public_key, NATIVE_RELAY_ID_SIZE) == 0 ||
	       memcmp(relay, circuit->before, NATIVE_RELAY_ID_SIZE) == 0;
}

// A question that has not come before names the next relay anew. False: the circuit goes on
// already, or has been tried too often.
static bool asks(struct onion_circuit *circuit, const struct onion_party *party,
	const struct onion_create *create)
{
	if (memcmp(circuit->asked, party->transaction, sizeof(circuit->asked)) == 0)
		return memcmp(circuit->after, create->relay, sizeof(circuit->after)) == 0;
	if (circuit->extended || circuit->tries == ONION_TRIES_MAX)
		return false;
	circuit->tries++;
	circuit->server = party->server;
	circuit->worker = party->worker;
	memcpy(circuit->asked, party->transaction, sizeof(circuit->asked));
	memcpy(circuit->after, create->relay, sizeof(circuit->after));
	// The other relay repeats it, so it leads back to this circuit.
	const uint16_t position = party->client.port;
	memcpy(circuit->asks, &position, sizeof(position));
	randombytes_buf(circuit->asks + sizeof(position), sizeof(circuit->asks) - sizeof(position));
	circuit->asks[ONION_EXTEND_FLAGS] = circuit->admitted ? ONION_EXTEND_ADMITTED : 0;
	return true;
}

void onion_extending(
	struct onion_core *core, const struct onion_party *party, const struct onion_create *create)
{
	struct onion_circuit *circuit = onion_circuit_at(core, &party->client);
	struct api_trunk_name trunk;
	uint8_t message[NATIVE_MESSAGE_MAX];
	if (!circuit) {
		onion_refuse(
			core, party, NATIVE_REFUSED_NOT_SERVED, ONION_COUNTER_refused_not_served);
		return;
	}
	if (circuit->hops == 0) {
		onion_refuse(core, party, NATIVE_REFUSED_RELAY_UNKNOWN, ONION_COUNTER_refused_hops);
		return;
	}
	if (leads_back(core, circuit, create->relay)) {
		onion_refuse(core, party, NATIVE_REFUSED_RELAY_UNKNOWN,
			ONION_COUNTER_refused_relay_unknown);
		return;
	}
	if (!asks(circuit, party, create)) {
		onion_refuse(core, party, NATIVE_REFUSED_BUSY, ONION_COUNTER_refused_busy);
		return;
	}
	unsigned reason = core->output.reach
				  ? core->output.reach(core->output.context, create->relay, &trunk)
				  : NATIVE_REFUSED_RELAY_UNKNOWN;
	if (reason != 0) {
		onion_refuse(core, party, reason,
			reason == NATIVE_REFUSED_RELAY_SILENT
				? ONION_COUNTER_refused_relay_silent
				: ONION_COUNTER_refused_relay_unknown);
		return;
	}
	if (trunk.generation == 0)
		return; // it is being made, and the client repeats itself
	const struct onion_extend extend = {.transaction = circuit->asks,
		.asker = circuit->next,
		.hops = (uint8_t)(circuit->hops - 1),
		.part = create->part};
	size_t size = onion_extend_build(message, sizeof(message), &extend);
	if (size > 0)
		onion_send_trunk(core, &trunk, message, size);
}

// ---- back ----

// The circuit whose question has that transaction, if it went to that relay.
static struct onion_circuit *asked_by(
	const struct onion_core *core, const uint8_t *relay, const uint8_t *transaction)
{
	uint16_t position;
	memcpy(&position, transaction, sizeof(position));
	if (position == 0 || position > core->circuit_room)
		return NULL;
	struct onion_circuit *circuit = &core->circuits[position - 1];
	return circuit->handle.generation != 0 && circuit->tries > 0 &&
			       memcmp(circuit->asks, transaction, sizeof(circuit->asks)) == 0 &&
			       memcmp(circuit->after, relay, sizeof(circuit->after)) == 0
		       ? circuit
		       : NULL;
}

static struct onion_party client_of(const struct onion_circuit *circuit)
{
	struct onion_party party = {
		.client = circuit->place, .server = circuit->server, .worker = circuit->worker};
	memcpy(party.transaction, circuit->asked, sizeof(party.transaction));
	return party;
}

void onion_extended(struct onion_core *core, const uint8_t *relay,
	const struct api_trunk_name *trunk, const struct onion_extended *extended)
{
	struct onion_circuit *circuit = asked_by(core, relay, extended->transaction);
	uint8_t message[NATIVE_MESSAGE_MAX];
	if (!circuit || extended->asker.index != circuit->next.index ||
		extended->asker.generation != circuit->next.generation)
		return;
	if (!circuit->extended) {
		// Before the answer reaches the client, whose next cell goes there.
		struct api_handles_join join = {
			.slot = trunk->slot, .generation = trunk->generation};
		native_handle_write(join.handle, &circuit->next);
		native_handle_write(join.far_handle, &extended->end);
		if (core->output.install(
			    core->output.context, API_HANDLES_JOIN, &join, sizeof(join)) == 0)
			return;
		circuit->extended = true;
		onion_count(core, ONION_COUNTER_extended);
	}
	const struct onion_party party = client_of(circuit);
	const struct onion_created created = {party.transaction, extended->part};
	size_t size = onion_created_build(message, sizeof(message), &created);
	if (size > 0)
		onion_send(core, &party, message, size);
}

void onion_extend_refused(
	struct onion_core *core, const uint8_t *relay, const struct native_refused *refused)
{
	const struct onion_circuit *circuit = asked_by(core, relay, refused->transaction);
	uint8_t message[32];
	if (!circuit || circuit->extended)
		return;
	const struct onion_party party = client_of(circuit);
	struct native_refused out = *refused;
	out.transaction = party.transaction;
	onion_send(core, &party, message, native_refused_build(message, sizeof(message), &out));
}
