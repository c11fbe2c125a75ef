// SPDX-License-Identifier: BSD-3-Clause
// What is full refuses and counts, and harms nobody who is there already: the table of circuits,
// the share of one network, the budget of one circuit.
#include "tests/unit/fixtures/circuit_world.h"

#include "dataplane/table/prefix_shares.h"
#include "dataplane/table/tsc.h"

#include <errno.h>

static int make(struct circuits *table, unsigned number, struct api_circuit_made *out)
{
	struct api_circuit_set set = {
		.client = party(CALLER, 0), .class = CELL_SMALL, .lifetime_ms = 60000};
	// Each from a network of its own.
	set.client.address.bytes[1] = (uint8_t)(number >> 8);
	set.client.address.bytes[2] = (uint8_t)number;
	memcpy(set.key_away, &number, sizeof(number));
	return circuits_set(table, &set, 0, NET_IPV4, world.now, out);
}

static void a_full_table_refuses(void **state)
{
	(void)state;
	const struct net_endpoint client = party(CALLER, 0);
	struct api_circuit_made made, again;
	struct api_circuits counts;
	circuits_open(0);
	circuit_build(CELL_SMALL, RELAYS, &client);
	struct circuits *table = circuit.tables[A];
	for (unsigned i = 1; i < CIRCUITS; i++)
		assert_int_equal(make(table, i, &made), 0);
	assert_int_equal(make(table, CIRCUITS, &again), -ENOSPC);
	// A circuit that is asked for again has its own.
	assert_int_equal(make(table, CIRCUITS - 1, &again), 0);
	assert_memory_equal(&again, &made, sizeof(made));
	circuits_count(table, &counts);
	assert_int_equal(counts.live[0], CIRCUITS);
	client_sends(&client, NULL, 0);
	network();
	assert_int_equal(client_gets(&client), 0);
	// One that ends makes room, once no worker can be using it.
	struct circuit_ended ended;
	assert_true(circuits_end(table, handle_read_from(made.handle), &ended));
	assert_int_equal(make(table, CIRCUITS, &again), -ENOSPC);
	circuits_settle(table);
	assert_int_equal(make(table, CIRCUITS, &again), 0);
	assert_memory_not_equal(again.handle, made.handle, sizeof(made.handle));
	circuits_close_all();
}

static void one_network_gets_a_share(void **state)
{
	(void)state;
	enum { MANY = 4 * PREFIX_SHARES_LEAST + 4 };
	struct circuits *table = circuits_create(MANY, 1, tsc_hz());
	struct api_circuit_made made;
	unsigned given = 0;
	native_open();
	for (unsigned i = 0; i < MANY; i++) {
		struct api_circuit_set set = {
			.client = party(CALLER, 0), .class = CELL_SMALL, .lifetime_ms = 60000};
		set.client.address.bytes[3] = (uint8_t)i;
		memcpy(set.key_away, &i, sizeof(i));
		given += circuits_set(table, &set, 0, NET_IPV4, world.now, &made) == 0;
	}
	assert_int_equal(given, prefix_shares_of(MANY));
	assert_int_equal(make(table, 77, &made), 0);
	circuits_free(table);
	world_close();
}

// A second's worth at once, then as many as the rate says.
static void a_circuit_has_a_budget(void **state)
{
	(void)state;
	const struct net_endpoint client = party(CALLER, 0);
	unsigned came = 0;
	circuits_open(0);
	circuit_build(CELL_SMALL, 1, &client);
	for (unsigned i = 0; i < 2 * CELL_SMALL_RATE; i++) {
		client_sends(&client, NULL, 0);
		network();
		came += arrived_count;
		arrived_count = 0;
	}
	assert_int_equal(came, CELL_SMALL_RATE);
	assert_int_equal(dropped(A, DROP_cell_budget), CELL_SMALL_RATE);
	for (unsigned i = 0; i < CELL_SMALL_RATE; i++) {
		world.now += seconds(1) / CELL_SMALL_RATE + 1;
		client_sends(&client, NULL, 0);
		network();
		came += arrived_count;
		arrived_count = 0;
	}
	assert_int_equal(came, 2 * CELL_SMALL_RATE);
	circuits_close_all();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_full_table_refuses),
		cmocka_unit_test(one_network_gets_a_share),
		cmocka_unit_test(a_circuit_has_a_budget),
	};
	return cmocka_run_group_tests(tests, world_setup, NULL);
}
