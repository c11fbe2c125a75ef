// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as messages about circuits, of clients and of other relays, while circuits are there
// and being made; and as what a client gets that builds one. Held: no input makes a circuit at the
// relay, or makes a client believe that it has one.
//
// The input is cut into messages: a byte that says whose it is, two of length, and the message.
//
// topic: onion
// inputs: 100
#include "endpoint/mesh/circuit.h"
#include "tests/unit/fixtures/onion_world.h"

static struct hidden_circuit circuit;

static void require(bool condition)
{
	if (!condition)
		abort();
}

static void ignore(
	void *context, const struct endpoint_transport *destination, const void *data, size_t size)
{
	(void)context, (void)destination, (void)data, (void)size;
}

static void draw(void *context, void *out, size_t size)
{
	(void)context;
	randombytes_buf(out, size);
}

static const struct hidden_output output = {.send = ignore, .random = draw};

// Mutations rarely hit a transaction or a handle: some inputs get those that are under way.
static void hand_in(uint8_t whose, uint8_t *message, size_t size)
{
	const struct onion_circuit *known = &world.relays[0].core->circuits[0];
	const struct api_trunk_name trunk = {.slot = 1, .generation = 1};
	const struct net_endpoint place = world.relays[0].circuits[0].made.place;
	struct api_native_punt punt = {.source = client_at, .length = (uint16_t)size};
	uint8_t inside[CELL_LARGE_TEXT];
	if (whose & 8 && size >= 12)
		memcpy(message + 4, whose & 4 ? known->asks : circuit.transaction, 8);
	switch (whose % 4) {
	case 0:
		onion_core_punt(world.relays[0].core, &punt, message, world.now_ms, 0);
		break;
	case 1:
		punt.source = place;
		onion_core_punt(world.relays[0].core, &punt, message, world.now_ms, 0);
		break;
	case 2:
		onion_core_relay(world.relays[0].core, world.relays[1].key.public_key, false,
			&trunk, message, size, world.now_ms);
		break;
	default:
		require(hidden_circuit_receive(&circuit, message, size, world.now_ms, inside) <= 0);
	}
	world.waiting_count = world.inbox_count = 0;
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	(void)argc;
	(void)argv;
	return sodium_init() < 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static uint8_t message[NATIVE_MESSAGE_MAX];
	struct asking asking;
	make_world(NULL);
	// A circuit that ends at the relay, and goes on to another one that has not answered yet.
	ask(&asking, 0, CELL_SMALL);
	send_all(&asking, 0, &client_at, -1, 4, 2);
	const struct net_endpoint place = world.relays[0].circuits[0].made.place;
	ask(&asking, 1, CELL_SMALL);
	world.lost = 2;
	send_all(&asking, 0, &place, 1, 0, 2);
	world.inbox_count = 0;
	hidden_circuit_begin(&circuit, &output, CELL_LARGE,
		&(struct endpoint_transport){.family = 4},
		(const uint8_t(*)[NATIVE_KEY_SIZE])world.relays[0].key.public_key, 1, 0,
		world.now_ms);
	hidden_circuit_tick(&circuit, world.now_ms);
	while (size >= 3) {
		size_t length = (size_t)(data[1] << 8 | data[2]) % sizeof(message);
		length = length < size - 3 ? length : size - 3;
		memcpy(message, data + 3, length);
		hand_in(data[0], message, length);
		data += 3 + length;
		size -= 3 + length;
	}
	require(world.relays[0].circuit_count == 1);
	require(circuit.built == 0);
	hidden_circuit_end(&circuit);
	end_world(NULL);
	return 0;
}
