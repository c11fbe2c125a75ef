// SPDX-License-Identifier: BSD-3-Clause
// A discovery through NATs of every kind to relays of every kind, on a virtual clock: what comes
// out, how soon, and how much is sent for it.
#include "endpoint/behaviour/discover.h"

#include "tests/lab/nat.h"
#include "tests/sim/dice.h"
#include "tests/unit/fixtures/binding_relay.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

enum { LISTEN = BINDING_LISTEN, FLIGHTS = 512, OWN_PORT = 5000 };

struct flight {
	uint64_t at;
	bool up;
	struct net_endpoint source, destination;
	size_t size;
	uint8_t data[256];
};

// One NAT, one relay.
struct world {
	struct nat *nat;
	struct dice dice;
	uint64_t now;
	unsigned delay, lost; // ms one way; percent each way
	struct binding_relay relay;
	unsigned sent;
	size_t count;
	struct flight flights[FLIGHTS];
	struct discover *discover;
};

static void fly(struct world *world, bool up, struct net_endpoint source,
	struct net_endpoint destination, const void *data, size_t size)
{
	if (dice_chance(&world->dice, world->lost * 10000))
		return;
	assert_true(world->count < FLIGHTS && size <= sizeof(world->flights[0].data));
	struct flight *flight = &world->flights[world->count++];
	*flight = (struct flight){world->now + world->delay, up, source, destination, size, {0}};
	memcpy(flight->data, data, size);
}

static void send_datagram(void *context, unsigned socket,
	const struct endpoint_transport *destination, const uint8_t *data, size_t size)
{
	struct world *world = context;
	struct net_endpoint source = v4(192, 168, 1, 2, OWN_PORT + socket);
	struct net_endpoint to = endpoint_of(destination);
	world->sent++;
	if (nat_outbound(world->nat, world->now * 1000, &source, &to) == NAT_OUTSIDE)
		fly(world, true, source, to, data, size);
}

static void land(struct world *world, struct flight *flight)
{
	if (flight->up) {
		struct net_endpoint from, to;
		uint8_t answer[128];
		size_t size = binding_relay_answer(&world->relay, flight->source,
			flight->destination, flight->data, flight->size, &from, &to, answer);
		if (size > 0)
			fly(world, false, from, to, answer, size);
		return;
	}
	if (nat_inbound(world->nat, world->now * 1000, &flight->source, &flight->destination) !=
		NAT_INSIDE)
		return;
	struct endpoint_transport source = transport(flight->source);
	assert_true(discover_receive(world->discover, flight->destination.port - OWN_PORT, &source,
		flight->data, flight->size, world->now));
}

// Until it is done; the time it took.
static uint64_t run(struct world *world, const struct discover_config *config,
	const struct nat_behaviour *is, uint64_t seed, struct behaviour *out)
{
	const struct discover_output output = {world, send_datagram};
	dice_seed(&world->dice, seed, 1);
	world->nat = nat_create(is, seed);
	assert_int_equal(discover_create(&world->discover, config, &output), 0);
	for (uint64_t next = 0; !discover_done(world->discover); world->now++) {
		for (size_t i = 0; i < world->count;) {
			struct flight flight = world->flights[i];
			if (flight.at > world->now) {
				i++;
				continue;
			}
			world->flights[i] = world->flights[--world->count];
			land(world, &flight);
			next = 0;
		}
		if (next <= world->now)
			next = discover_tick(world->discover, world->now);
		assert_true(world->now <= 1000);
	}
	assert_int_equal(discover_tick(world->discover, world->now), ENDPOINT_NEVER);
	discover_result(world->discover, out);
	discover_free(world->discover);
	nat_destroy(world->nat);
	return world->now;
}

static const struct discover_config both = {
	.servers = {{4, {12, 0, 0, 1}, LISTEN}},
	.local_port = OWN_PORT,
	.ports = DISCOVER_PORTS,
	.filtering = true,
};

static struct nat_behaviour any_nat(struct dice *dice)
{
	return (struct nat_behaviour){.translates = true,
		.outside = net_address_v4((uint8_t[]){11, 1, 1, 2}),
		.sessions = 1024,
		.mapping = (enum nat_dependence)dice_below(dice, 3),
		.filtering = (enum nat_dependence)dice_below(dice, 3),
		.allocation = (enum nat_allocation)dice_below(dice, 4)};
}

static void finds_every_behaviour(void **state)
{
	(void)state;
	static const char *const worlds[] = {"", ", 5 % lost each way"};
	for (unsigned lossy = 0; lossy < 2; lossy++) {
		struct dice dice;
		unsigned wrong = 0, sent = 0;
		uint64_t took = 0, most = 0;
		enum { ROUNDS = 2000 };
		dice_seed(&dice, 7, 0);
		for (unsigned i = 0; i < ROUNDS; i++) {
			struct world world = {
				.delay = 25, .lost = lossy * 5, .relay = {2, DISCOVER_PORTS}};
			struct nat_behaviour is = any_nat(&dice);
			struct discover_config config = both;
			struct behaviour out;
			if (i % 2)
				config.servers[1] =
					(struct endpoint_transport){4, {12, 0, 0, 2}, LISTEN};
			uint64_t ms = run(&world, &config, &is, i, &out);
			bool right = out.mapping == is.mapping + 1u &&
				     out.filtering == is.filtering + 1u;
			if (!right)
				print_error("mapping %u seen %u, filtering %u seen %u\n",
					is.mapping + 1, out.mapping, is.filtering + 1,
					out.filtering);
			wrong += !right;
			sent += world.sent;
			took += ms;
			most = ms > most ? ms : most;
		}
		printf("round trip 50 ms%s: of %u %u wrong; %u ms, at most %u; %u datagrams\n",
			worlds[lossy], ROUNDS, wrong, (unsigned)(took / ROUNDS), (unsigned)most,
			sent / ROUNDS);
		assert_true(wrong <= (lossy ? ROUNDS / 200 : 0));
	}
}

// Without the second socket one round trip is enough, two and another mapping behind it where the
// relay's second address was not known.
static void is_quick_for_a_call(void **state)
{
	(void)state;
	struct dice dice;
	dice_seed(&dice, 8, 0);
	for (unsigned i = 0; i < 500; i++) {
		struct world world = {.delay = 50, .relay = {1 + i % 2, DISCOVER_PORTS}};
		struct nat_behaviour is = any_nat(&dice);
		struct discover_config config = both;
		struct behaviour out;
		config.filtering = false;
		if (i % 4 == 1)
			config.servers[1] = (struct endpoint_transport){4, {12, 0, 0, 2}, LISTEN};
		uint64_t ms = run(&world, &config, &is, i, &out);
		assert_int_equal(out.filtering, BEHAVIOUR_UNKNOWN);
		assert_true(ms <= (i % 4 == 3 ? 301 : 101));
	}
}

static void copes_with_other_servers(void **state)
{
	(void)state;
	struct nat_behaviour is = {.translates = true,
		.outside = v4(11, 1, 1, 2, 0).address,
		.mapping = NAT_ADDRESS_AND_PORT_DEPENDENT,
		.filtering = NAT_ADDRESS_DEPENDENT,
		.allocation = NAT_RANDOM};
	struct behaviour out;
	// A STUN server with one port: nothing can be compared, and it knows no CHANGE-REQUEST.
	struct world plain = {.delay = 25, .relay = {1, 0}};
	assert_true(run(&plain, &both, &is, 1, &out) < 500);
	assert_int_equal(out.mapping, BEHAVIOUR_UNKNOWN);
	assert_int_equal(out.filtering, BEHAVIOUR_UNKNOWN);
	assert_int_equal(out.mapped.family, 4);
	// One of RFC 5780.
	struct world discovery = {.delay = 25, .relay = {2, 0}};
	run(&discovery, &both, &is, 2, &out);
	assert_int_equal(out.mapping, BEHAVIOUR_ADDRESS_AND_PORT_DEPENDENT);
	assert_int_equal(out.filtering, BEHAVIOUR_ADDRESS_DEPENDENT);
	// A relay with one address.
	for (unsigned filtering = 0; filtering < 3; filtering++) {
		struct world relay = {.delay = 25, .relay = {1, 16}};
		is.filtering = (enum nat_dependence)filtering;
		run(&relay, &both, &is, 3, &out);
		assert_int_equal(out.mapping, BEHAVIOUR_ADDRESS_AND_PORT_DEPENDENT);
		assert_int_equal(out.filtering, filtering == NAT_ADDRESS_AND_PORT_DEPENDENT
							? BEHAVIOUR_ADDRESS_AND_PORT_DEPENDENT
							: BEHAVIOUR_ADDRESS_DEPENDENT);
	}
	// Without any answer it ends in time, and was no flood.
	struct world silent = {.delay = 25};
	assert_in_range(run(&silent, &both, &is, 4, &out), 900, 1001);
	assert_int_equal(out.mapping, BEHAVIOUR_UNKNOWN);
	assert_int_equal(out.mapped.family, 0);
	assert_true(silent.sent <= 40);
}

static void ignores_what_is_no_answer(void **state)
{
	(void)state;
	struct world world = {.relay = {1, 0}, .delay = 1000};
	struct nat_behaviour is = {.translates = true, .outside = v4(11, 1, 1, 2, 0).address};
	const struct discover_output output = {&world, send_datagram};
	struct endpoint_transport relay = both.servers[0], elsewhere = {4, {12, 0, 0, 9}, LISTEN};
	struct discover_config wrong = both;
	struct discover *discover;
	wrong.servers[1] = (struct endpoint_transport){.family = 6, .port = LISTEN};
	assert_int_equal(discover_create(&discover, &wrong, &output), -EINVAL);
	wrong = both;
	wrong.ports = DISCOVER_PORTS_MAX + 1;
	assert_int_equal(discover_create(&discover, &wrong, &output), -EINVAL);
	world.nat = nat_create(&is, 1);
	assert_int_equal(discover_create(&discover, &both, &output), 0);
	discover_tick(discover, 0);
	assert_true(world.count > 0);
	struct net_endpoint liar = v4(13, 0, 0, 1, 1);
	for (size_t i = 0; i < world.count; i++) {
		const struct flight *flight = &world.flights[i];
		unsigned socket = flight->source.port - OWN_PORT;
		uint8_t answer[64], other[STUN_TRANSACTION_LENGTH];
		memcpy(other, flight->data + 8, sizeof(other));
		struct stun_builder b =
			stun_begin(answer, sizeof(answer), STUN_BINDING, STUN_SUCCESS, other);
		stun_add_xor_address(&b, STUN_XOR_MAPPED_ADDRESS, &liar);
		size_t size = stun_finish(&b);
		// From elsewhere, at the other socket, cut, a request, of another transaction.
		discover_receive(discover, socket, &elsewhere, answer, size, 1);
		assert_false(discover_receive(discover, !socket, &relay, answer, size, 1));
		assert_false(discover_receive(discover, socket, &relay, answer, size - 1, 1));
		assert_false(
			discover_receive(discover, socket, &relay, flight->data, flight->size, 1));
		answer[8] ^= 1;
		assert_false(discover_receive(discover, socket, &relay, answer, size, 1));
	}
	struct behaviour out;
	discover_result(discover, &out);
	assert_int_equal(out.mapped.family, 0);
	discover_free(discover);
	nat_destroy(world.nat);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(finds_every_behaviour),
		cmocka_unit_test(is_quick_for_a_call),
		cmocka_unit_test(copes_with_other_servers),
		cmocka_unit_test(ignores_what_is_no_answer),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
