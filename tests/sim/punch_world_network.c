// SPDX-License-Identifier: BSD-3-Clause
// What is between the two ends of punch_world.h: their NATs, the neighbours behind these, the core
// with its wires, and the relay.
#include "tests/sim/punch_world.h"

#include "tests/unit/fixtures/relay_binding.h"

#include <string.h>

enum { RELAY = 2, RELAY_PORT = 3478, AGAIN_US = 200000, FLOWS_AT_ONCE = 100 };

enum flight_kind { FLIGHT_DATAGRAM, FLIGHT_WORD, FLIGHT_CANDIDATES };

struct flight {
	uint8_t kind, from_node, to_node; // 0, 1, RELAY
	uint8_t word;
	bool ends_outside; // its last hop is the NAT that it goes to
	uint32_t number;   // of a word: an older one is not read after a newer one
	struct net_endpoint from, to;
};

static void push(struct punch_world *w, const struct flight *flight, uint64_t at_us,
	const void *data, size_t size)
{
	uint8_t bytes[sizeof(*flight) + 1024];
	if (size > 1024) {
		punch_world_break(w, "a datagram of %zu bytes", size);
		return;
	}
	memcpy(bytes, flight, sizeof(*flight));
	memcpy(bytes + sizeof(*flight), data, size);
	wire_heap_push(&w->heap, at_us, w, bytes, sizeof(*flight) + size);
}

static void push_datagram(
	struct punch_world *w, const struct flight *flight, const void *data, size_t size)
{
	uint64_t out_us[2];
	unsigned copies =
		wire_put(&w->wires[flight->from_node][flight->to_node], size, w->now_us, out_us);
	for (unsigned i = 0; i < copies; i++)
		push(w, flight, out_us[i], data, size);
}

// The reliable channel of the session: what is lost comes again.
static void push_word(struct punch_world *w, const struct flight *flight, uint64_t late_us,
	const void *data, size_t size)
{
	uint64_t out_us[2], again_us = 0;
	while (wire_put(&w->words[flight->from_node], size, w->now_us, out_us) == 0)
		again_us += AGAIN_US;
	push(w, flight, out_us[0] + late_us + again_us, data, size);
}

void punch_network_begin(struct punch_world *w)
{
	for (unsigned from = 0; from <= RELAY; from++)
		for (unsigned to = 0; to <= RELAY; to++) {
			struct wire *wire = &w->wires[from][to];
			wire_open(wire, w->setup.seed, 100 + 10 * from + to);
			unsigned delay_ms = from < RELAY ? w->setup.ends[from].delay_ms : 0;
			delay_ms += to < RELAY ? w->setup.ends[to].delay_ms : 0;
			wire->quality.delay_us = delay_ms * 1000;
			wire->quality.jitter_us = w->setup.jitter_us;
			wire->quality.loss = w->setup.loss;
		}
	for (unsigned i = 0; i < 2; i++) {
		wire_open(&w->words[i], w->setup.seed, 200 + i);
		w->words[i].quality = w->wires[i][!i].quality;
	}
}

// ---- out ----

// Others behind the same NAT have taken ports since it was looked at last; those of a long time ago
// do not matter.
static void neighbours(struct punch_side *side)
{
	uint64_t now_us = side->world->now_us, since_us = now_us - side->flows_us;
	uint64_t count = since_us * side->is->flows / 1000000;
	if (count == 0)
		return;
	side->flows_us = now_us;
	for (uint64_t i = 0; i < count && i < FLOWS_AT_ONCE; i++) {
		struct net_endpoint from = {.address = side->inside, .port = 6000};
		struct net_endpoint to = {.address = {.bytes = {8}, .family = 4}, .port = 443};
		from.address.bytes[3] = 3;
		side->flows++;
		from.port = (uint16_t)(from.port + side->flows % 50000);
		memcpy(to.address.bytes + 1, &side->flows, 3);
		nat_outbound(side->nat, now_us, &from, &to);
	}
}

static bool is_private(const struct net_address *address)
{
	return address->bytes[0] == 10;
}

static bool is_relay(const struct net_address *address)
{
	return address->bytes[0] == 192 && address->bytes[1] == 0 && address->bytes[2] == 2;
}

void punch_network_send(struct punch_side *side, unsigned base,
	const struct endpoint_transport *destination, const uint8_t *data, size_t size)
{
	struct punch_world *w = side->world;
	struct punch_side *other = &w->sides[!side->number];
	struct flight flight = {.kind = FLIGHT_DATAGRAM, .from_node = (uint8_t)side->number};
	flight.from = (struct net_endpoint){.address = side->inside, .port = side->port[base]};
	flight.to.address.family = destination->family;
	memcpy(flight.to.address.bytes, destination->address, 16);
	flight.to.port = destination->port;
	if (side->port[base] == 0)
		punch_world_break(w, "end %u sends from a socket that is closed", side->number);
	unsigned hops = side->hops, own = side->is->routers ? side->is->routers : 1;
	if (hops > 0 && hops <= own)
		return;
	if (side->nat != NULL) {
		neighbours(side);
		if (nat_outbound(side->nat, w->now_us, &flight.from, &flight.to) != NAT_OUTSIDE)
			return;
	}
	if (is_relay(&flight.to.address)) {
		flight.to_node = RELAY;
		push_datagram(w, &flight, data, size);
		return;
	}
	if (!net_address_equal(&flight.to.address, &other->outside)) {
		side->elsewhere += !is_private(&flight.to.address);
		return;
	}
	unsigned between = own + (w->setup.routers ? w->setup.routers : 1);
	if (hops > 0 && hops <= between)
		return;
	flight.ends_outside =
		hops > 0 && hops <= between + (other->is->routers ? other->is->routers : 1);
	flight.to_node = (uint8_t)other->number;
	push_datagram(w, &flight, data, size);
}

void punch_network_say(
	struct punch_side *side, enum punch_word word, const uint8_t *data, size_t size)
{
	struct punch_world *w = side->world;
	uint8_t copy[PUNCH_WORD_MAX];
	const struct flight flight = {
		.kind = FLIGHT_WORD,
		.from_node = (uint8_t)side->number,
		.to_node = !side->number,
		.word = (uint8_t)word,
		.number = ++w->said[side->number][word],
	};
	if (size > sizeof(copy)) {
		punch_world_break(w, "a word of %zu bytes", size);
		return;
	}
	memcpy(copy, data, size);
	if (w->setup.hear == NULL || w->setup.hear(w, side->number, word, copy, size))
		push_word(w, &flight, 0, copy, size);
}

void punch_network_candidates(struct punch_side *side, const uint8_t *data, size_t size)
{
	const struct flight flight = {.kind = FLIGHT_CANDIDATES,
		.from_node = (uint8_t)side->number,
		.to_node = !side->number};
	push_word(side->world, &flight, side->is->late_ms * UINT64_C(1000), data, size);
}

// ---- in ----

const uint8_t punch_relay_secret[16] = "of the relay";

static void to_relay(
	struct punch_world *w, const struct flight *flight, const uint8_t *data, size_t size)
{
	uint8_t reply[RELAY_BINDING_MAX];
	size_t length = relay_binding_answer(
		w->setup.no_proofs ? NULL : punch_relay_secret, &flight->from, data, size, reply);
	const struct flight back = {
		.kind = FLIGHT_DATAGRAM,
		.from_node = RELAY,
		.to_node = flight->from_node,
		.from = flight->to,
		.to = flight->from,
	};
	if (length > 0 && relay_binding_port(RELAY_PORT, flight->to.port))
		push_datagram(w, &back, reply, length);
}

static void to_side(
	struct punch_side *side, const struct flight *flight, const uint8_t *data, size_t size)
{
	struct net_endpoint to = flight->to;
	if (side->nat != NULL &&
		nat_inbound(side->nat, side->world->now_us, &flight->from, &to) != NAT_INSIDE)
		return;
	struct endpoint_transport source = punch_transport(&flight->from);
	for (unsigned base = 0; base < PUNCH_WORLD_BASES && !flight->ends_outside; base++)
		if (side->port[base] == to.port) {
			punch_side_receive(side, base, &source, data, size);
			return;
		}
}

static void to_punch(
	struct punch_side *side, const struct flight *flight, const uint8_t *data, size_t size)
{
	struct punch_world *w = side->world;
	uint32_t *heard = &w->heard[flight->from_node][flight->word];
	if (flight->number <= *heard)
		return;
	*heard = flight->number;
	if (punch_hear(side->punch, flight->word, data, size, punch_world_ms(w)) != 0 &&
		w->setup.hear == NULL)
		punch_world_break(w, "a word of end %u was not understood", flight->from_node);
}

void punch_network_deliver(struct punch_world *w, const struct wire_packet *packet)
{
	struct flight flight;
	memcpy(&flight, packet->bytes, sizeof(flight));
	const uint8_t *data = packet->bytes + sizeof(flight);
	size_t size = packet->size - sizeof(flight);
	if (flight.to_node == RELAY)
		to_relay(w, &flight, data, size);
	else if (flight.kind == FLIGHT_WORD)
		to_punch(&w->sides[flight.to_node], &flight, data, size);
	else if (flight.kind == FLIGHT_CANDIDATES)
		punch_side_candidates(&w->sides[flight.to_node], data, size);
	else
		to_side(&w->sides[flight.to_node], &flight, data, size);
}

// ---- what the NAT does ----

struct behaviour punch_network_learn(struct punch_side *side)
{
	struct behaviour_sample samples[2 * (1 + RELAY_BINDING_PORTS)];
	struct behaviour behaviour;
	unsigned count = 0, addresses = side->world->setup.one_address ? 1 : 2;
	for (unsigned i = 0; i < addresses * (1 + RELAY_BINDING_PORTS); i++) {
		uint16_t further = (uint16_t)(i / addresses);
		struct net_endpoint from = {.address = side->inside, .port = PUNCH_WORLD_PORT};
		struct net_endpoint to = punch_relay(
			i % addresses, (uint16_t)(RELAY_PORT + further + (further > 0)));
		if (side->nat != NULL &&
			nat_outbound(side->nat, side->world->now_us, &from, &to) != NAT_OUTSIDE)
			continue;
		samples[count++] = (struct behaviour_sample){
			.order = i,
			.server = punch_transport(&to),
			.mapped = punch_transport(&from),
		};
	}
	behaviour_classify(samples, count, PUNCH_WORLD_PORT, &behaviour);
	return behaviour;
}
