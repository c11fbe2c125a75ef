// SPDX-License-Identifier: BSD-3-Clause
// A client behind a circuit of three relays: what it sends leaves the last one as if it were there,
// what is sent to it comes back through all, and it can do what clients do.
#include "tests/unit/fixtures/circuit_world.h"

static const uint8_t voice[160] = {0x80, 0x60, 1, 2, 3, [159] = 0xAB};
static uint8_t message[2048];

static void one_call(unsigned family, unsigned access, unsigned there)
{
	const struct net_endpoint client = party(CALLER, access), callee = party(CALLEE, there);
	circuits_open(family);
	circuit_build(CELL_SMALL, 3, &client);
	const struct pair pair = pair_at_end(&callee);
	for (unsigned i = 0; i < 3; i++) {
		size_t size = data_make(message, &pair.handle[0], voice, sizeof(voice));
		client_sends(&client, message, size);
		network();
		assert_int_equal(arrived_count, 1);
		assert_endpoint(&arrived[0].to, &callee);
		struct native_by_handle data;
		assert_int_equal(
			native_by_handle_parse(arrived[0].payload, arrived[0].size, &data), 0);
		assert_int_equal(data.handle.index, pair.handle[1].index);
		assert_int_equal(data.payload_size, sizeof(voice));
		assert_memory_equal(data.payload, voice, sizeof(voice));
		forget();
		size = data_make(message, &pair.handle[1], voice, sizeof(voice));
		send_to_relay(C, &callee, message, size);
		network();
		assert_int_equal(client_gets(&client), size);
		assert_int_equal(native_by_handle_parse(circuit.got, size, &data), 0);
		assert_int_equal(data.handle.index, pair.handle[0].index);
		assert_memory_equal(data.payload, voice, sizeof(voice));
	}
	assert_int_equal(world.dropped, 0);
	circuits_close_all();
}

static void a_call_through_three_relays(void **state)
{
	(void)state;
	for (unsigned family = 0; family < 2; family++)
		for (unsigned access = 0; access < 2; access++)
			for (unsigned there = 0; there < 2; there++)
				one_call(family, access, there);
}

// SOLICIT is answered by CHALLENGE, and the cookie in it is good for what comes from there.
static void control_goes_both_ways(void **state)
{
	(void)state;
	const struct net_endpoint client = party(CALLER, 0);
	circuits_open(0);
	circuit_build(CELL_LARGE, 3, &client);
	const struct native_solicit solicit = {transaction};
	size_t size = native_solicit_build(message, sizeof(message), &solicit);
	client_sends(&client, message, size);
	network();
	struct native_challenge challenge;
	size = client_gets(&client);
	assert_int_equal(native_challenge_parse(circuit.got, size, &challenge), 0);
	uint8_t cookie[12];
	memcpy(cookie, challenge.cookie, sizeof(cookie));
	const struct native_keepalive keepalive = {transaction, cookie, false, {0, 0}};
	size = native_keepalive_build(message, sizeof(message), &keepalive);
	client_sends(&client, message, size);
	network();
	struct native_alive alive;
	size = client_gets(&client);
	assert_int_equal(native_alive_parse(circuit.got, size, &alive), 0);
	assert_endpoint(&alive.observed, &circuit.made[C].place);
	circuits_close_all();
}

// An empty cell comes back empty from the last relay.
static void an_empty_cell_shows_the_path(void **state)
{
	(void)state;
	const struct net_endpoint client = party(CALLER, 0);
	circuits_open(0);
	for (unsigned hops = 1; hops <= 3; hops++) {
		circuit_build(CELL_SMALL, hops, &client);
		client_sends(&client, NULL, 0);
		network();
		assert_int_equal(world.workers[hops - 1].stats.event[EVENT_cells_empty], 1);
		assert_int_equal(client_gets(&client), 0);
	}
	circuits_close_all();
}

// Exactly one cell goes back for each of the client's, whatever either side has to say.
static void a_paced_circuit_answers_in_turn(void **state)
{
	(void)state;
	const struct net_endpoint client = party(CALLER, 0), callee = party(CALLEE, 0);
	uint8_t said[CIRCUITS_HELD + 2][sizeof(voice)] = {{0}};
	circuits_open(0);
	circuit.paced = true;
	circuit_build(CELL_SMALL, 3, &client);
	const struct pair pair = pair_at_end(&callee);
	for (unsigned i = 0; i < RTE_DIM(said); i++) {
		said[i][0] = (uint8_t)i;
		const size_t size = data_make(message, &pair.handle[1], said[i], sizeof(voice));
		send_to_relay(C, &callee, message, size);
		network();
		assert_int_equal(arrived_count, 0);
	}
	// The oldest had to go. The client's own frame reaches the callee meanwhile.
	assert_int_equal(dropped(C, DROP_cell_held), 2);
	for (unsigned i = 2; i < RTE_DIM(said); i++) {
		const bool speaks = i % 2;
		const size_t size = data_make(message, &pair.handle[0], voice, sizeof(voice));
		client_sends(&client, message, speaks ? size : 0);
		network();
		assert_int_equal(arrived_count, 1 + speaks);
		if (speaks) {
			const unsigned at = net_endpoint_equal(&arrived[1].to, &callee);
			assert_endpoint(&arrived[at].to, &callee);
			arrived[0] = arrived[!at];
			arrived_count = 1;
		}
		struct native_by_handle data;
		const size_t got = client_gets(&client);
		assert_int_equal(native_by_handle_parse(circuit.got, got, &data), 0);
		assert_memory_equal(data.payload, said[i], sizeof(voice));
	}
	client_sends(&client, message, data_make(message, &pair.handle[0], voice, sizeof(voice)));
	network();
	assert_int_equal(arrived_count, 2);
	forget();
	client_sends(&client, NULL, 0);
	network();
	assert_int_equal(client_gets(&client), 0);
	// What nobody has fetched goes with the circuit.
	send_to_relay(
		C, &callee, message, data_make(message, &pair.handle[1], voice, sizeof(voice)));
	network();
	struct circuit_ended ended;
	assert_int_equal(circuit.tables[C]->held, 1);
	assert_true(
		circuits_end(circuit.tables[C], handle_read_from(circuit.made[C].handle), &ended));
	circuits_settle(circuit.tables[C]);
	circuits_settle(circuit.tables[C]);
	assert_int_equal(circuit.tables[C]->held, 0);
	circuits_close_all();
}

// A callee that talks at once keeps nothing out that the client waits for.
static void voice_does_not_fill_a_large_one(void **state)
{
	(void)state;
	const struct net_endpoint client = party(CALLER, 0), callee = party(CALLEE, 0);
	static const uint8_t word[900] = {7};
	circuits_open(0);
	circuit.paced = true;
	circuit_build(CELL_LARGE, 3, &client);
	const struct pair pair = pair_at_end(&callee);
	for (unsigned i = 0; i < 3 * CIRCUITS_HELD; i++) {
		const bool long_one = i == 5;
		const size_t size = data_make(message, &pair.handle[1], long_one ? word : voice,
			long_one ? sizeof(word) : sizeof(voice));
		send_to_relay(C, &callee, message, size);
		network();
	}
	const size_t expected[] = {8 + sizeof(voice), 8 + sizeof(word), 0};
	for (unsigned i = 0; i < RTE_DIM(expected); i++) {
		client_sends(&client, NULL, 0);
		network();
		assert_int_equal(client_gets(&client), expected[i]);
	}
	circuits_close_all();
}

// The only frame on its way comes to relay B, whose worker 1 gets it. Worker 0 sends it on.
static void pass_by_worker_1(void)
{
	struct worker *worker = &world.workers[B];
	const struct carried frame = carry();
	worker->id = 1;
	send_to_relay(B, &frame.from, frame.payload, frame.size);
	worker->id = 0;
	assert_int_equal(world.handed_count, 1);
	assert_int_equal(world.handed_to, 0);
	world.handed_count = 0;
	pipeline_handed(worker, world.handed, 1, world.now);
}

// Of relay B's workers only number 0 has sequence spaces in its trunks.
static void a_worker_without_a_sequence_space_hands_cells_over(void **state)
{
	(void)state;
	const struct net_endpoint client = party(CALLER, 0);
	circuits_open(0);
	circuit_build(CELL_SMALL, 3, &client);
	for (unsigned to = A; to <= C; to += C) {
		struct trunk *trunk = &relays[B].trunks->trunks[circuit.trunk[B][to].slot];
		trunk->sequence_spaces = 1;
		settle(B, trunk);
	}
	for (unsigned i = 0; i < 3; i++) {
		client_sends(&client, NULL, 0);
		pass_by_worker_1();
		const struct carried frame = carry();
		send_to_relay(C, &frame.from, frame.payload, frame.size);
		pass_by_worker_1();
		network();
		assert_int_equal(client_gets(&client), 0);
	}
	assert_int_equal(world.dropped, 0);
	circuits_close_all();
}

// test_attack_mesh_replay's row for cells: one that comes again goes no further, from wherever.
static void a_cell_counts_once(void **state)
{
	(void)state;
	const struct net_endpoint client = party(CALLER, 0), other = moved(client);
	uint8_t first[CELL_SIZE_MAX];
	circuits_open(0);
	circuit_build(CELL_SMALL, 3, &client);
	client_sends(&client, NULL, 0);
	memcpy(first, circuit.cell, sizeof(first));
	network();
	client_gets(&client);
	send_to_relay(A, &client, first, CELL_SMALL_SIZE);
	network();
	assert_only_dropped(A, cell_replay);
	// One that has not come yet, but from elsewhere.
	const int size = cell_seal(&circuit.path, NULL, 0, first);
	send_to_relay(A, &other, first, (size_t)size);
	network();
	assert_int_equal(dropped(A, DROP_cell_source), 1);
	forget();
	send_to_relay(A, &client, first, (size_t)size);
	network();
	client_gets(&client);
	circuits_close_all();
}

// Of four cells in one burst, one is forged and one repeats the cell before it. The others arrive,
// in their order.
static void a_burst_keeps_its_cells_apart(void **state)
{
	(void)state;
	enum { CELLS = 16, FORGED = 1, REPEATED = 3 };
	const struct net_endpoint client = party(CALLER, 0), callee = party(CALLEE, 0);
	struct rte_mbuf *burst[CELLS];
	uint8_t cell[CELL_SIZE_MAX];
	circuits_open(0);
	circuit_build(CELL_SMALL, 3, &client);
	const struct pair pair = pair_at_end(&callee);
	for (unsigned i = 0; i < CELLS; i++) {
		const size_t size = data_make(message, &pair.handle[0], voice, 1 + i);
		if (i % 4 != REPEATED)
			assert_int_equal(
				cell_seal(&circuit.path, message, size, cell), CELL_SMALL_SIZE);
		cell[CELL_TAG] ^= i % 4 == FORGED;
		burst[i] = frame_to_relay(A, &client, cell, CELL_SMALL_SIZE);
	}
	pipeline_run(&world.workers[A], 0, burst, CELLS, world.now);
	network();
	assert_int_equal(dropped(A, DROP_cell_forged), CELLS / 4);
	assert_int_equal(dropped(A, DROP_cell_replay), CELLS / 4);
	assert_int_equal(arrived_count, CELLS / 2);
	for (unsigned i = 0; i < CELLS / 2; i++)
		assert_int_equal(arrived[i].size, NATIVE_BY_HANDLE_HEADER + 1 + 2 * i);
	circuits_close_all();
}

// What nobody behind a circuit may get or send.
static void nothing_else_goes_in_or_out(void **state)
{
	(void)state;
	const struct net_endpoint client = party(CALLER, 0);
	const struct net_endpoint place = {
		.address = {.family = NET_IPV4, .bytes = {0, 1, 2, 3}}, .port = 1};
	static const uint8_t stun[20] = {0, 1, 0, 0, 0x21, 0x12, 0xA4, 0x42};
	circuits_open(0);
	circuit_build(CELL_SMALL, 2, &client);
	client_sends(&client, stun, sizeof(stun));
	network();
	assert_only_dropped(B, cell_inside);
	// A source from the network that looks like a circuit's place.
	const struct native_solicit solicit = {transaction};
	const size_t size = native_solicit_build(message, sizeof(message), &solicit);
	send_to_relay(A, &place, message, size);
	assert_int_equal(dropped(A, DROP_bad_relayed_source), 1);
	forget();
	circuits_close_all();
}

// Its neighbours say that it is over; or nothing comes for a minute.
static bool trunk_there(void *context, uint32_t slot, uint16_t generation)
{
	(void)context, (void)slot, (void)generation;
	return true;
}

static void a_circuit_ends(void **state)
{
	(void)state;
	const struct net_endpoint client = party(CALLER, 0);
	struct circuit_ended ended;
	uint32_t position = 0;
	circuits_open(0);
	circuit_build(CELL_SMALL, 3, &client);
	const struct native_handle next = handle_read_from(circuit.made[A].next);
	const uint64_t trunk =
		handles_far_word(circuit.trunk[A][B].slot, circuit.trunk[A][B].generation);
	assert_false(circuits_mark_closed(circuit.tables[A], next, trunk + 1, 3));
	assert_false(circuits_expire(
		circuit.tables[A], world.now, trunk_there, NULL, false, &position, &ended));
	assert_true(circuits_mark_closed(circuit.tables[A], next, trunk, 3));
	assert_true(circuits_expire(
		circuit.tables[A], world.now, trunk_there, NULL, false, &position, &ended));
	assert_int_equal(ended.reason, 3);
	assert_true(ended.told[CIRCUIT_BACK] && !ended.told[CIRCUIT_AWAY]);
	client_sends(&client, NULL, 0);
	assert_only_dropped(A, cell_unknown);
	position = 0;
	world.now += seconds(CELL_SILENT_S - 1);
	assert_false(circuits_expire(
		circuit.tables[B], world.now, trunk_there, NULL, false, &position, &ended));
	world.now += seconds(2);
	assert_true(circuits_expire(
		circuit.tables[B], world.now, trunk_there, NULL, false, &position, &ended));
	assert_int_equal(ended.reason, NATIVE_CLOSED_YOU_SILENT);
	// Wiped once no worker can be using it.
	circuits_enter(circuit.tables[B], 1);
	circuits_settle(circuit.tables[B]);
	static const uint8_t zeros[64];
	struct circuit *gone = circuits_find_by_index(circuit.tables[B], ended.handle.index);
	assert_memory_not_equal(&gone->away, zeros, sizeof(zeros));
	circuits_leave(circuit.tables[B], 1);
	circuits_settle(circuit.tables[B]);
	assert_memory_equal(&gone->away, zeros, sizeof(zeros));
	circuits_close_all();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_call_through_three_relays),
		cmocka_unit_test(control_goes_both_ways),
		cmocka_unit_test(an_empty_cell_shows_the_path),
		cmocka_unit_test(a_paced_circuit_answers_in_turn),
		cmocka_unit_test(voice_does_not_fill_a_large_one),
		cmocka_unit_test(a_worker_without_a_sequence_space_hands_cells_over),
		cmocka_unit_test(a_cell_counts_once),
		cmocka_unit_test(a_burst_keeps_its_cells_apart),
		cmocka_unit_test(nothing_else_goes_in_or_out),
		cmocka_unit_test(a_circuit_ends),
	};
	return cmocka_run_group_tests(tests, world_setup, NULL);
}
