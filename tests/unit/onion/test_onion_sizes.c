// SPDX-License-Identifier: BSD-3-Clause
// Sizes tell an observer of the wires nothing: whatever a client sends or gets, and wherever on its
// path one looks, each packet of a circuit is as long as all others of its class.
#include "tests/unit/fixtures/circuit_world.h"

// Payload sizes on one wire, while something is on its way.
struct wire {
	size_t size;
	unsigned count;
};

// From this relay, or client, to that one; the client is RELAYS.
static struct wire wires[RELAYS + 1][RELAYS + 1];

static unsigned place_of(const struct net_endpoint *at)
{
	const int relay = relay_there(at);
	return relay < 0 ? RELAYS : (unsigned)relay;
}

static void see(const struct net_endpoint *from, const struct net_endpoint *to, size_t size)
{
	struct wire *wire = &wires[place_of(from)][place_of(to)];
	if (wire->count++ == 0)
		wire->size = size;
	assert_int_equal(size, wire->size);
}

// network(), with a look at each packet.
static void watched(void)
{
	while (world.frame_count > 0) {
		const struct seen s = seen_at(0);
		assert_int_equal(world.frame_count, 1);
		see(&s.source, &s.destination, s.h.payload_length);
		if (relay_there(&s.destination) < 0) {
			network();
			return;
		}
		const struct carried c = {.from = s.source, .size = s.h.payload_length};
		static uint8_t payload[2048];
		memcpy(payload, s.payload, c.size);
		const unsigned relay = place_of(&s.destination);
		world.frame_count = 0;
		send_to_relay(relay, &c.from, payload, c.size);
	}
}

static void one_class(enum cell_class class)
{
	const struct net_endpoint client = party(CALLER, 0), server = relay_at(A, 0);
	const size_t room = cell_room(class, RELAYS);
	const struct native_solicit solicit = {transaction};
	uint8_t message[CELL_LARGE_TEXT] = {0};
	memset(wires, 0, sizeof(wires));
	circuits_open(0);
	circuit_build(class, RELAYS, &client);
	// A SOLICIT of any length has an answer of one length; data by handle has none.
	const size_t sizes[] = {
		0, native_solicit_build(message, sizeof(message), &solicit), room / 2, room};
	for (unsigned i = 0; i < RTE_DIM(sizes); i++) {
		client_sends(&client, message, sizes[i]);
		see(&client, &server, CELL_TEXT + cell_text(class));
		watched();
		forget();
	}
	const size_t cell = CELL_TEXT + cell_text(class);
	assert_int_equal(wires[A][RELAYS].size, cell);
	for (unsigned relay = A; relay < C; relay++) {
		assert_int_equal(wires[relay][relay + 1].count, RTE_DIM(sizes));
		assert_int_equal(wires[relay][relay + 1].size, cell + TRUNK_FRAME_OVERHEAD);
		assert_true(wires[relay + 1][relay].count >= 2);
		assert_int_equal(wires[relay + 1][relay].size, cell + TRUNK_FRAME_OVERHEAD);
	}
	circuits_close_all();
}

static void each_wire_has_one_size(void **state)
{
	(void)state;
	one_class(CELL_SMALL);
	one_class(CELL_LARGE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(each_wire_has_one_size)};
	return cmocka_run_group_tests(tests, world_setup, NULL);
}
