// SPDX-License-Identifier: BSD-3-Clause
// A client's circuits while relays die, drain or lie.
#include "endpoint/mesh/trouble.h"
#include "tests/unit/fixtures/hidden_net.h"

static void another_circuit_takes_over(void **state)
{
	(void)state;
	const struct endpoint_transport home = transport_at(HOME);
	const uint8_t data[64] = {4, 1, NATIVE_KEEPALIVE, [20] = 't'};
	start(HOME);
	pass(3000);
	memset(net.carried, 0, sizeof(net.carried));
	says_something("one");
	assert_true((net.carried[1] > 0) != (net.carried[2] > 0));
	net.dead[net.carried[1] > 0 ? 1 : 2] = true;
	for (unsigned i = 0; i < 20 && net.last[20] != 't'; i++) {
		hidden_send(net.hidden, &home, data, sizeof(data), world.now_ms);
		pass(500);
	}
	assert_int_equal(net.last[20], 't');
	assert_int_equal(net.events[HIDDEN_EVENT_MOVED], 1);
}

// All circuits fail while the own relay is away. The few relays between are not given up for that.
static void the_own_relay_comes_back(void **state)
{
	(void)state;
	start(HOME);
	pass(3000);
	says_something("one");
	net.dead[OWN] = true;
	pass(120000);
	net.dead[OWN] = false;
	pass(70000);
	assert_true(net.events[HIDDEN_EVENT_MOVED] > 0);
	says_something("two");
}

// A client that is there for days outlives the relays that it has known at first.
static void relays_that_came_later_are_used(void **state)
{
	(void)state;
	net.hides[OWN] = net.hides[HOME] = true;
	start(HOME);
	pass(3000);
	says_something("one");
	net.hides[OWN] = net.hides[HOME] = false;
	net.dead[2] = true;
	pass(180000);
	says_something("two");
}

// A relay tells of one relay in each network, so the first draws may all miss the one that lives.
static void failures_bring_new_draws(void **state)
{
	(void)state;
	net.hides[OWN] = net.dead[2] = true;
	start(HOME);
	pass(3000);
	net.hides[OWN] = false;
	pass(30000);
	assert_int_equal(net.events[HIDDEN_EVENT_FAILED], 0);
	says_something("one");
}

// The relay at the end tells of one relay between, as after its restart. Both circuits die with it.
static void the_only_confirmed_relay_dies(void **state)
{
	// The first circuit is drawn before that relay has told anything.
	do {
		end_net(state);
		make_net(state);
		net.hides[HOME] = true;
		start(HOME);
		pass(5000);
	} while (net.carried[1] > 0);
	says_something("one");
	net.dead[2] = true;
	unsigned seconds = 0;
	for (; seconds < 200 && net.events[HIDDEN_EVENT_MOVED] == 0; seconds++)
		pass(1000);
	assert_in_range(seconds, 1, 40);
	says_something("two");
}

static void an_own_relay_without_circuits(void **state)
{
	(void)state;
	struct relay *own = &world.relays[OWN];
	own->config->federation.mode = CONFIG_FEDERATION_OFF;
	onion_core_reconfigure(own->core, own->config, &own->key);
	start(HOME);
	pass(10000);
	assert_int_equal(net.events[HIDDEN_EVENT_FAILED], 1);
	assert_int_equal(hidden_why(net.hidden), REASON_CIRCUIT_OWN_UNSERVED);
}

// Another relay in the own relay's place gets no cell.
static void the_own_relay_has_to_show_its_key(void **state)
{
	(void)state;
	own_key = world.relays[1].key.public_key;
	start(HOME);
	own_key = NULL;
	pass(10000);
	assert_int_equal(net.events[HIDDEN_EVENT_FAILED], 1);
	assert_int_equal(hidden_why(net.hidden), REASON_OWN_RELAY_KEY);
	assert_int_equal(net.sizes[0] + net.sizes[1], 0);
	assert_int_equal(world.relays[OWN].circuit_count, 0);
}

static void it_tells_why_there_is_no_way(void **state)
{
	(void)state;
	net.dead[OWN] = true;
	start(HOME);
	pass(60000);
	assert_int_equal(net.events[HIDDEN_EVENT_FAILED], 1);
	assert_int_equal(hidden_why(net.hidden), REASON_OWN_RELAY_TIMEOUT);
	net.dead[OWN] = false;
	pass(70000);
	assert_int_equal(net.events[HIDDEN_EVENT_READY], 1);
}

static void relays_with_forged_records_are_not_used(void **state)
{
	(void)state;
	for (unsigned i = OWN + 1; i < HOME; i++)
		net.records[i][net.record_sizes[i] - 40] ^= 1; // in the signature
	start(HOME);
	pass(3000);
	for (unsigned i = OWN + 1; i < HOME; i++) {
		assert_int_equal(world.relays[i].circuit_count, 0);
		net.records[i][net.record_sizes[i] - 40] ^= 1;
	}
	pass(70000);
	assert_int_equal(net.events[HIDDEN_EVENT_READY], 1);
}

// Its neighbours have not noticed yet, so their handshakes get no answer.
static void switch_off(unsigned relay)
{
	net.dead[relay] = true;
	onion_core_disconnected(world.relays[relay].core);
}

static void one_relay_of_four_is_out(void **state)
{
	for (unsigned round = 0; round < 24; round++) {
		end_net(state);
		make_net(state);
		if (round & 1)
			switch_off(1);
		else
			onion_core_drain(world.relays[1].core, true);
		start(round & 2 ? OWN : HOME);
		pass(3000);
		assert_int_equal(net.events[HIDDEN_EVENT_READY], 1);
	}
}

static void a_dead_last_relay_is_named_in_time(void **state)
{
	(void)state;
	net.limit_ms = 5000;
	switch_off(HOME);
	start(HOME);
	pass(5100);
	assert_int_equal(net.events[HIDDEN_EVENT_FAILED], 1);
	assert_int_equal(hidden_why(net.hidden), REASON_FAR_RELAY_TIMEOUT);
}

static void too_few_relays_cause_no_flood(void **state)
{
	(void)state;
	for (unsigned i = OWN + 1; i < HOME; i++)
		net.records[i][net.record_sizes[i] - 40] ^= 1;
	start(HOME);
	pass(8000);
	assert_int_equal(net.events[HIDDEN_EVENT_FAILED], 1);
	assert_int_equal(hidden_why(net.hidden), REASON_CIRCUIT_TOO_FEW_RELAYS);
	net.questions = 0;
	pass(60000);
	assert_in_range(net.questions, 1, 50);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, make_net, end_net)
	const struct CMUnitTest tests[] = {
		TEST(one_relay_of_four_is_out),
		TEST(a_dead_last_relay_is_named_in_time),
		TEST(too_few_relays_cause_no_flood),
		TEST(another_circuit_takes_over),
		TEST(the_own_relay_comes_back),
		TEST(failures_bring_new_draws),
		TEST(relays_that_came_later_are_used),
		TEST(the_only_confirmed_relay_dies),
		TEST(an_own_relay_without_circuits),
		TEST(the_own_relay_has_to_show_its_key),
		TEST(it_tells_why_there_is_no_way),
		TEST(relays_with_forged_records_are_not_used),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
