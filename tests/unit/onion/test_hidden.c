// SPDX-License-Identifier: BSD-3-Clause
// A client's circuits in a working mesh: choice of relays, cells, cover and admission.
#include "tests/unit/fixtures/hidden_net.h"

static struct hidden_relay relay_of(uint8_t key, uint32_t network, uint32_t operator_id)
{
	return (struct hidden_relay){
		.key = {key}, .network = network, .operator_id = operator_id, .told = 3};
}

static uint8_t drawn(const struct hidden_wish *wish, bool *near)
{
	struct hidden_relay path[CELL_HOPS_MAX];
	return hidden_path_draw(wish, path, near) == 3 ? path[1].key[0] : 0;
}

// Relays between: of another network and operator, not avoided, told of by both, not to blame.
// Each wish is given up only if there is no other way, but for the last two.
static void relays_are_chosen_with_care(void **state)
{
	(void)state;
	const struct hidden_relay first = relay_of(1, 10, 0), last = relay_of(2, 20, 7);
	struct hidden_relay known[] = {first, last, relay_of(3, 10, 0), relay_of(4, 30, 7),
		relay_of(5, 40, 0), relay_of(6, 50, 0), relay_of(7, 60, 0)};
	const uint32_t failures[3][CELL_HOPS_MAX] = {{0, 6}, {0, 6}, {0, 6}};
	struct hidden_wish wish = {.known = known,
		.count = 7,
		.first = &first,
		.last = &last,
		.told = 3,
		.avoided = {5},
		.failures = failures,
		.failure_count = 3,
		.random = client_draws};
	bool near;
	for (unsigned i = 0; i < 50; i++) {
		wish.count = 7;
		assert_int_equal(drawn(&wish, &near), 7);
		assert_false(near);
		wish.count = 6; // only the one to be avoided is in no one's network
		assert_int_equal(drawn(&wish, &near), 5);
		assert_false(near);
		wish.count = 4;
		assert_in_range(drawn(&wish, &near), 3, 4);
		assert_true(near);
		wish.count = 2;
		assert_int_equal(drawn(&wish, &near), 0);
	}
	known[6].told = 1;
	wish.count = 7;
	assert_int_equal(drawn(&wish, &near), 5);
}

static void a_relay_is_reached_by_circuit(void **state)
{
	(void)state;
	char names[CELL_HOPS_MAX][64];
	unsigned round_trip;
	bool near;
	start(HOME);
	pass(2000);
	assert_int_equal(net.events[HIDDEN_EVENT_READY], 1);
	assert_int_equal(hidden_path(net.hidden, names, &round_trip, &near), 3);
	assert_in_range(round_trip, 6 * DELAY_MS, 7 * DELAY_MS);
	assert_false(near);
	says_something("hello");
	// All cells have one size, and nothing went anywhere but to the own relay.
	assert_int_equal(net.sizes[1], 0);
	assert_int_equal(net.straight, 0);
	// The relay at the end has never heard of the client's address.
	for (unsigned i = 0; i < world.relays[HOME].circuit_count; i++)
		assert_int_equal(
			world.relays[HOME].circuits[i].set.client.address.family, NET_TRUNK);
}

static void what_is_said_before_is_kept(void **state)
{
	(void)state;
	const struct endpoint_transport home = transport_at(HOME), other = transport_at(1);
	const uint8_t data[48] = {4, 1, NATIVE_KEEPALIVE}, stun[20] = {0, 1};
	start(HOME);
	assert_true(hidden_send(net.hidden, &home, data, sizeof(data), world.now_ms));
	// These leave the machine in no way.
	assert_false(hidden_send(net.hidden, &other, data, sizeof(data), world.now_ms));
	assert_false(hidden_send(net.hidden, &home, stun, sizeof(stun), world.now_ms));
	pass(2000);
	assert_int_equal(net.heard, 1);
	assert_int_equal(net.last_size, sizeof(data));
}

// What is sent by handle goes in small cells as soon as it fits, and what belongs to it follows.
static void voice_has_small_cells(void **state)
{
	(void)state;
	const struct endpoint_transport home = transport_at(HOME);
	const uint8_t voice[140] = {6, 0, 1, 2}, word[900] = {6, 0, 1, 2};
	const struct native_keepalive keepalive = {
		.transaction = voice, .cookie = voice, .has_handle = true, .handle = {1, 2}};
	uint8_t message[64];
	const size_t size = native_keepalive_build(message, sizeof(message), &keepalive);
	start_call(HOME, true);
	pass(3000);
	assert_int_equal(net.events[HIDDEN_EVENT_READY], 1);
	// While the handle moves, all goes both ways.
	memset(net.sizes, 0, sizeof(net.sizes));
	assert_true(hidden_send(net.hidden, &home, voice, sizeof(voice), world.now_ms));
	pass(1100);
	assert_int_equal(net.sizes[0], 6);
	assert_int_equal(net.sizes[1], 6);
	memset(net.sizes, 0, sizeof(net.sizes));
	for (unsigned i = 0; i < 10; i++) {
		assert_true(hidden_send(net.hidden, &home, voice, sizeof(voice), world.now_ms));
		assert_true(hidden_send(net.hidden, &home, message, size, world.now_ms));
		pass(100);
		assert_int_equal(net.last_size, size);
	}
	assert_int_equal(net.sizes[0], 0);
	assert_int_equal(net.sizes[1], 10 * 2 * 6);
	assert_true(hidden_send(net.hidden, &home, word, sizeof(word), world.now_ms));
	pass(100);
	assert_int_equal(net.last_size, sizeof(word));
	assert_int_equal(net.sizes[0], 6);
}

// What passes the client's wire is the same whether there is something to say or not.
static void cover_is_always_the_same(void **state)
{
	(void)state;
	const struct endpoint_transport home = transport_at(HOME);
	const uint8_t voice[140] = {6, 0, 1, 2}, text[900] = {5, 1, 0};
	unsigned idle[2];
	start_covered(HOME);
	pass(10000);
	assert_int_equal(net.events[HIDDEN_EVENT_READY], 1);
	for (unsigned speaks = 0; speaks < 2; speaks++) {
		memset(net.sizes, 0, sizeof(net.sizes));
		for (unsigned i = 0; i < 500; i++) {
			if (speaks)
				assert_true(hidden_send(
					net.hidden, &home, voice, sizeof(voice), world.now_ms));
			if (speaks && i % 50 == 7)
				assert_true(hidden_send(
					net.hidden, &home, text, sizeof(text), world.now_ms));
			pass(20);
		}
		if (speaks) {
			assert_in_range(net.heard, 500, 510 + 5);
			assert_in_range(net.sizes[0], idle[0] - 6, idle[0] + 6);
			assert_in_range(net.sizes[1], idle[1] - 6, idle[1] + 6);
		}
		memcpy(idle, net.sizes, sizeof(idle));
		net.heard = 0;
	}
	// Six wires, and a cell in each slot of ten seconds. The other large circuit has one of
	// each.
	assert_in_range(idle[1], 6 * 10000 / HIDDEN_SLOT_MS - 12, 6 * 10000 / HIDDEN_SLOT_MS + 12);
	assert_in_range(idle[0], 6 * 40 - 12, 6 * 42);
}

// The own relay is where the callee is, too: two others are between.
static void the_own_relay_at_both_ends(void **state)
{
	(void)state;
	char names[CELL_HOPS_MAX][64];
	unsigned round_trip;
	bool near;
	start(OWN);
	pass(3000);
	assert_int_equal(net.events[HIDDEN_EVENT_READY], 1);
	assert_int_equal(hidden_path(net.hidden, names, &round_trip, &near), 4);
	assert_true(near);
	says_something("hello");
}

// The own relay tells of a relay that the one at the end does not know: it is not used.
static void one_relay_alone_does_not_choose(void **state)
{
	(void)state;
	char names[CELL_HOPS_MAX][64];
	unsigned round_trip;
	bool near;
	net.hides[HOME] = true;
	for (unsigned round = 0; round < 6; round++) {
		start(HOME);
		pass(2500);
		assert_int_equal(hidden_path(net.hidden, names, &round_trip, &near), 3);
		const unsigned before = world.relays[2].circuit_count;
		assert_true(before > 0);
		net.dead[1] = true; // what is not used may die
		says_something("still here");
		net.dead[1] = false;
		hidden_free(net.hidden);
		net.hidden = NULL;
		pass(0);
		for (unsigned i = 0; i < RELAYS; i++)
			world.relays[i].circuit_count = 0;
		memset(net.packets, 0, sizeof(net.packets));
		onion_core_disconnected(world.relays[OWN].core);
		onion_core_connected(world.relays[OWN].core);
		world.now_ms += 10000;
	}
}

static unsigned guests_at(unsigned number)
{
	const struct relay *relay = &world.relays[number];
	unsigned count = 0;
	for (unsigned i = 0; i < relay->circuit_count; i++)
		count += onion_core_is_guest(relay->core, &relay->circuits[i].made.place);
	return count;
}

static void one_token_admits_all_circuits_of_a_call(void **state)
{
	(void)state;
	world.relays[OWN].config->registration.admission = CONFIG_ADMISSION_TOKEN;
	net.tokens = 5;
	start_call(HOME, true);
	pass(3000);
	assert_int_equal(net.tokens, 4);
	assert_int_equal(guests_at(HOME), 3);
	assert_int_equal(guests_at(OWN), 0);
}

static void an_unpaid_circuit_makes_no_guest(void **state)
{
	(void)state;
	world.relays[OWN].config->registration.admission = CONFIG_ADMISSION_TOKEN;
	start(HOME);
	pass(3000);
	says_something("to a relay that wants no token");
	assert_int_equal(guests_at(HOME), 0);
}

static void each_neighbour_has_a_budget_for_guests(void **state)
{
	(void)state;
	const struct relay *home = &world.relays[HOME];
	const struct net_endpoint *place = &home->circuits[0].made.place;
	unsigned calls = 0;
	start(HOME);
	pass(3000);
	assert_int_equal(guests_at(HOME), 2);
	for (unsigned i = 0; i < 100; i++)
		calls += onion_core_charge(home->core, place, world.now_ms);
	assert_int_equal(calls, ONION_RELAY_SECOND);
	assert_true(onion_core_charge(home->core, place, world.now_ms + 1000));
}

static void circuits_follow_the_transport(void **state)
{
	(void)state;
	const struct endpoint_transport own = transport_at(OWN);
	start_call(HOME, true);
	pass(3000);
	hidden_moved(net.hidden, &own, world.now_ms);
	pass(500);
	assert_int_equal(net.events[HIDDEN_EVENT_MOVED], 1);
	assert_int_equal(world.relays[HOME].circuit_count, 2 * 3);
	says_something("again");
}

static void no_two_relays_get_the_same_point(void **state)
{
	(void)state;
	start(HOME);
	pass(3000);
	assert_int_equal(net.point_count, 2 * (HIDDEN_POINTS - 1));
	for (unsigned i = 0; i < net.point_count; i++)
		for (unsigned k = 0; k < i; k++)
			assert_memory_not_equal(net.points[i], net.points[k], NATIVE_RELAY_ID_SIZE);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, make_net, end_net)
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(relays_are_chosen_with_care),
		TEST(a_relay_is_reached_by_circuit),
		TEST(what_is_said_before_is_kept),
		TEST(voice_has_small_cells),
		TEST(no_two_relays_get_the_same_point),
		TEST(circuits_follow_the_transport),
		TEST(one_token_admits_all_circuits_of_a_call),
		TEST(an_unpaid_circuit_makes_no_guest),
		TEST(each_neighbour_has_a_budget_for_guests),
		TEST(cover_is_always_the_same),
		TEST(the_own_relay_at_both_ends),
		TEST(one_relay_alone_does_not_choose),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
