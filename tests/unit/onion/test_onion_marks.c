// SPDX-License-Identifier: BSD-3-Clause
// Two relays of a path that belong to one owner cannot mark a circuit: what the first one alters in
// a cell, the honest one between them drops. On the way back the client does.
#include "dataplane/stage/pipeline.h"
#include "tests/unit/fixtures/cell_relay.h"
#include "tests/unit/fixtures/circuit_world.h"

#include <errno.h>

enum { FIRST_BIT = 8 * CELL_NUMBER, BITS = 8 * (CELL_SMALL_SIZE - CELL_NUMBER) };

// The cell as relay A would pass it on, opened with A's key by somebody who alters it.
static void opened_by_a(const struct aes256gcm *key, uint8_t *cell)
{
	const int size = cell_seal(&circuit.path, NULL, 0, cell);
	assert_int_equal(cell_relay_open(key, cell, (size_t)size), size);
	memcpy(cell, circuit.made[B].handle, NATIVE_HANDLE_SIZE);
	cell[0] = CELL_FIRST;
	cell[1] = CELL_SMALL;
}

// Into a frame of the trunk from A, and to relay B.
static void a_sends(const uint8_t *cell)
{
	struct api_trunk_send send = {.slot = circuit.trunk[A][B].slot,
		.generation = circuit.trunk[A][B].generation,
		.length = CELL_SMALL_SIZE};
	assert_int_equal(pipeline_trunk_send(&world.workers[A], &send, cell, world.now), 0);
	network();
}

static void altered_away(void **state)
{
	(void)state;
	const struct net_endpoint client = party(CALLER, 0);
	uint8_t cell[CELL_SIZE_MAX];
	unsigned kept = 0;
	circuits_open(0);
	circuit_build(CELL_SMALL, RELAYS, &client);
	const struct aes256gcm *key = &circuit.path.hops[A].away;
	for (unsigned bit = 0; bit < BITS; bit++) {
		opened_by_a(key, cell);
		cell[(FIRST_BIT + bit) / 8] ^= (uint8_t)(1u << bit % 8);
		a_sends(cell);
		assert_int_equal(arrived_count, 0);
		kept += world.dropped != 1;
		assert_int_equal(dropped(B, DROP_cell_forged) + dropped(B, DROP_cell_malformed), 1);
		forget();
		world.now += seconds(1) / 100;
	}
	assert_int_equal(kept, 0);
	opened_by_a(key, cell);
	a_sends(cell);
	assert_int_equal(client_gets(&client), 0);
	circuits_close_all();
}

static void altered_back(void **state)
{
	(void)state;
	const struct net_endpoint client = party(CALLER, 0);
	circuits_open(0);
	circuit_build(CELL_SMALL, RELAYS, &client);
	client_sends(&client, NULL, 0);
	network();
	assert_int_equal(arrived_count, 1);
	uint8_t *cell = arrived[0].payload;
	for (unsigned bit = FIRST_BIT; bit < FIRST_BIT + BITS; bit++) {
		cell[bit / 8] ^= (uint8_t)(1u << bit % 8);
		assert_int_equal(
			cell_open(&circuit.path, cell, arrived[0].size, circuit.got), -EBADMSG);
		cell[bit / 8] ^= (uint8_t)(1u << bit % 8);
	}
	assert_int_equal(client_gets(&client), 0);
	circuits_close_all();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(altered_away),
		cmocka_unit_test(altered_back),
	};
	return cmocka_run_group_tests(tests, world_setup, NULL);
}
