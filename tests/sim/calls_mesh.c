// SPDX-License-Identifier: BSD-3-Clause
// Relays with trunks between all of them. Each is the relay of the endpoint's own tests, behind the
// circuits of calls_hops.c.
#include "tests/sim/calls.h"

#include "endpoint/core/transport.h"
#include "tests/sim/clock.h"
#include "tests/unit/fixtures/endpoint_relay_receive.h"

static struct relay relays[CALLS_MESH];

struct net_endpoint calls_mesh_address(unsigned relay)
{
	return (struct net_endpoint){
		.address = net_address_v4((uint8_t[]){198, (uint8_t)(20 + relay), 0, 1}),
		.port = 3478};
}

int calls_mesh_number(const struct net_endpoint *address)
{
	for (unsigned i = 0; calls_options.failures && i < CALLS_MESH; i++) {
		const struct net_endpoint its = calls_mesh_address(i);
		if (net_address_equal(&its.address, &address->address))
			return (int)i;
	}
	return -1;
}

struct phone_relay calls_mesh_relay(unsigned relay)
{
	const struct net_endpoint address = calls_mesh_address(relay);
	struct phone_relay is = {
		.addresses = {transport_of(&address)}, .address_count = 1, .has_key = true};

	memcpy(is.key, relays[relay].public_key, sizeof(is.key));
	return is;
}

static void answer(void *context, const struct net_endpoint *to, const uint8_t *data, size_t size)
{
	const struct relay *relay = context;

	if (!relay->deaf)
		hops_send(relay_number(relay), to, data, size);
}

void calls_mesh_open(void)
{
	hops_open();
	for (unsigned i = 0; i < CALLS_MESH; i++) {
		struct relay *relay = &relays[i];
		relay_begin(relay);
		memcpy(relay->secret, hops_secret(i), sizeof(relay->secret));
		crypto_scalarmult_base(relay->public_key, relay->secret);
		relay->send = answer;
		relay->context = relay;
		relay->mesh = relays;
		relay->mesh_size = CALLS_MESH;
	}
}

void calls_mesh_close(void)
{
	hops_close();
}

// The model answers a path check with a whole lifetime, so the handle has to get one.
static void renew_moved(
	struct relay *relay, const struct net_endpoint *source, const uint8_t *data, size_t size)
{
	struct native_path_response response;
	unsigned side;

	if (native_path_response_parse(data, size, &response) != 0)
		return;
	struct relay_pair *pair = relay_pair_of(relay, response.handle, &side);
	if (pair != NULL && net_endpoint_equal(&pair->client[side], source))
		pair->until_ms[side] = relay->now_ms + 3 * RELAY_KEEPALIVE_S * 1000;
}

void calls_mesh_serve(
	unsigned relay, const struct net_endpoint *source, const uint8_t *data, size_t size)
{
	for (unsigned i = 0; i < CALLS_MESH; i++) {
		relays[i].now_ms = clock_monotonic_ms();
		relays[i].wall_s = clock_wall_s();
	}
	relay_receive(&relays[relay], source, data, size);
	renew_moved(&relays[relay], source, data, size);
}

void calls_mesh_receive(
	unsigned relay, const struct net_endpoint *source, const uint8_t *data, size_t size)
{
	uint8_t reply[128];

	if (relays[relay].deaf)
		return;
	if (data[0] > 3)
		hops_receive(relay, source, data, size);
	else if ((size = second_binding(source, data, size, reply)) > 0)
		hops_send(relay, source, reply, size);
}

// ---- failures ----

bool calls_mesh_passes(unsigned from, unsigned to)
{
	return relay_reaches(&relays[from], &relays[to]);
}

void calls_mesh_cut(unsigned from, unsigned to)
{
	relays[from].unreached |= 1u << to;
}

void calls_mesh_kill(unsigned relay)
{
	relays[relay].deaf = true;
	for (unsigned i = 0; i < CALLS_MESH; i++) {
		calls_mesh_cut(i, relay);
		calls_mesh_cut(relay, i);
	}
	hops_kill(relay);
}

void calls_mesh_drain(unsigned number)
{
	struct relay *relay = &relays[number];

	hops_drain(number);
	relay->refuse_register = relay->refuse_open = NATIVE_REFUSED_DRAINING;
	for (unsigned i = 0; i < RELAY_PAIRS; i++) {
		struct relay_pair *pair = &relay->pairs[i];
		if (!pair->live)
			continue;
		for (unsigned side = 0; side < 2; side++)
			relay_end_other(relay, pair, side, NATIVE_CLOSED_DRAINING);
	}
}
