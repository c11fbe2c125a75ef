// SPDX-License-Identifier: BSD-3-Clause
// The circuits of the mesh's relays: the real cores of controlplane/onion, and the dataplane that
// the unit tests play. As the real one does, it takes a circuit's cells only from the address that
// has built the circuit.
#include "tests/sim/calls.h"

#include "tests/sim/clock.h"
#include "tests/sim/network.h"

#define ONION_RELAYS CALLS_MESH
#include "tests/unit/fixtures/hidden_net.h"

enum {
	TRUNK_US = 5 * CLOCK_MS,
	TICK_US = 100 * CLOCK_MS,
	HELD_MAX = 8, // datagrams that wait for a paced circuit
};

static struct {
	uint64_t life; // counts the meshes
	bool drained[CALLS_MESH];
	unsigned middle;
} onion;

static void cell_arrives(void *object, uint64_t argument)
{
	struct packet *packet = object;
	const unsigned relay = (unsigned)packet->to;

	(void)argument;
	world.now_ms = clock_monotonic_ms();
	if (!onion.drained[relay]) {
		const struct made_circuit *circuit = circuit_named(relay, packet->data);
		if (packet->size == CELL_SMALL_SIZE && packet->data[7] & 1 &&
			circuit->set.client.address.family == NET_TRUNK)
			onion.middle = relay;
		cell_comes(relay, packet);
	}
	free(packet);
}

static void to_relay(unsigned to, unsigned from, const uint8_t *cell, size_t size)
{
	if (!calls_mesh_passes(from, to))
		return;
	struct packet *packet = malloc(sizeof(*packet));
	if (packet == NULL)
		abort();
	*packet = (struct packet){.to = (int)to, .from = (int)from, .size = size};
	memcpy(packet->data, cell, size);
	clock_after(TRUNK_US, cell_arrives, packet, 0);
}

static void to_host(unsigned from, const struct net_endpoint *to, const uint8_t *data, size_t size)
{
	const struct net_endpoint source = calls_mesh_address(from);

	network_answer(&source, to, data, size);
}

static void tick(void *object, uint64_t life)
{
	if (life != onion.life)
		return;
	world.now_ms = clock_monotonic_ms();
	for (unsigned i = 0; i < RELAYS; i++)
		onion_core_tick(world.relays[i].core, world.now_ms);
	clock_after(TICK_US, tick, object, life);
}

void hops_open(void)
{
	make_net(NULL);
	net.to_relay = to_relay;
	net.to_host = to_host;
	net.serve = calls_mesh_serve;
	memset(onion.drained, 0, sizeof(onion.drained));
	tick(NULL, onion.life);
}

void hops_close(void)
{
	onion.life++;
	end_net(NULL);
}

const uint8_t *hops_secret(unsigned relay)
{
	return world.relays[relay].key.secret;
}

void hops_receive(
	unsigned relay, const struct net_endpoint *source, const uint8_t *data, size_t size)
{
	world.now_ms = clock_monotonic_ms();
	if (data[0] != CELL_FIRST) {
		hand_in(relay, source, data, size);
		return;
	}
	const struct made_circuit *circuit = circuit_named(relay, data);
	if (circuit == NULL || onion.drained[relay] ||
		!net_endpoint_equal(&circuit->set.client, source))
		return;
	struct packet packet = {.size = size};
	memcpy(packet.data, data, size);
	cell_comes(relay, &packet);
}

static bool has_room(const struct made_circuit *circuit, size_t size)
{
	unsigned held = 0;

	for (unsigned i = 0; i < net.held_count; i++)
		held += net.held[i].circuit == circuit;
	return held < HELD_MAX && size <= cell_room_back(circuit->set.class);
}

void hops_send(unsigned relay, const struct net_endpoint *to, const uint8_t *data, size_t size)
{
	if (!api_circuit_place(&to->address) ||
		(!onion.drained[relay] &&
			has_room(&world.relays[relay].circuits[to->port - 1], size)))
		to_client(relay, to, data, size);
}

void hops_kill(unsigned relay)
{
	world.relays[relay].trunk_ms = UINT64_MAX;
}

void hops_drain(unsigned relay)
{
	onion.drained[relay] = true;
	onion_core_drain(world.relays[relay].core, true);
}

unsigned hops_middle(void)
{
	return onion.middle;
}
