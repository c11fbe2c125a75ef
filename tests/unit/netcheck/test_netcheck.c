// SPDX-License-Identifier: BSD-3-Clause
// The check of a network on a virtual clock: through the lab's NAT model, past routers that tell of
// datagrams whose hops are used up, to a relay.
#include "endpoint/netcheck/netcheck.h"

#include "tests/lab/nat.h"
#include "tests/sim/dice.h"
#include "lib/wire/native.h"
#include "tests/unit/fixtures/binding_relay.h"

#include <errno.h>
#include <sodium.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <cmocka.h>

enum { FLIGHTS = 512, OWN_PORT = 5000, HOPS_MAX = 3 };

struct flight {
	uint64_t at;
	struct net_endpoint source, destination;
	size_t size;
	uint8_t data[1500];
};

enum others { FREE, DROPPED, REFUSED };

struct world {
	struct nat *nat;
	uint64_t now;
	unsigned delay;                    // ms one way to the relay
	struct binding_relay relay;        // at 12.0.0.*
	struct net_address hops[HOPS_MAX]; // on the way, our own router first
	unsigned reached;                  // what the relay says of others: 1 + reason; 0: nothing
	enum others others, all;     // what becomes of UDP to others than the relay; to everybody
	unsigned mtu, interface_mtu; // 0: 1500
	unsigned sent;
	size_t count;
	struct flight flights[FLIGHTS];
	struct netcheck *netcheck;
	struct netcheck_error errors[FLIGHTS];
	size_t error_count;
};

static void fly(struct world *world, unsigned delay, struct net_endpoint source,
	struct net_endpoint destination, const void *data, size_t size)
{
	assert_true(world->count < FLIGHTS);
	struct flight *flight = &world->flights[world->count++];
	flight->at = world->now + delay;
	flight->source = source;
	flight->destination = destination;
	flight->size = size;
	memcpy(flight->data, data, size);
}

static void tell(
	struct world *world, const struct netcheck_packet *packet, unsigned hop, bool expired)
{
	assert_true(world->error_count < FLIGHTS);
	world->errors[world->error_count++] = (struct netcheck_error){.socket = packet->socket,
		.destination = packet->destination,
		.from = transport((struct net_endpoint){.address = world->hops[hop]}),
		.expired = expired};
}

static int send_packet(void *context, const struct netcheck_packet *packet)
{
	struct world *world = context;
	struct net_endpoint source = v4(192, 168, 1, 2, OWN_PORT + packet->socket);
	struct net_endpoint to = endpoint_of(&packet->destination);
	const bool relay = to.address.bytes[0] == 12 && to.address.bytes[3] <= 2;
	enum others fate = world->all != FREE || relay || to.address.bytes[0] != 12 ? world->all
										    : world->others;
	world->sent++;
	if (packet->size + 28 > (world->interface_mtu ? world->interface_mtu : 1500))
		return -EMSGSIZE;
	if (packet->ttl == 1) {
		tell(world, packet, 0, true);
		return 0;
	}
	if (fate == REFUSED)
		tell(world, packet, 0, false);
	if (fate != FREE || packet->size + 28 > (world->mtu ? world->mtu : 1500))
		return 0;
	if (packet->ttl > 0 && packet->ttl <= HOPS_MAX &&
		world->hops[packet->ttl - 1].family != 0) {
		tell(world, packet, packet->ttl - 1u, true);
		return 0;
	}
	assert_true(relay || to.address.bytes[0] != 12); // nobody else is ever reached
	enum nat_verdict verdict = nat_outbound(world->nat, world->now * 1000, &source, &to);
	if (verdict == NAT_OUTSIDE || verdict == NAT_INSIDE)
		fly(world, verdict == NAT_INSIDE ? 0 : world->delay, source, to, packet->data,
			packet->size);
	return 0;
}

// As the relay does: a cookie first, then the answer. Never longer than what was asked.
static size_t say_reached(
	const struct world *world, const struct flight *flight, uint8_t answer[static 128])
{
	static const uint8_t cookie[NATIVE_COOKIE_SIZE] = "biscuit";
	struct native_reach reach;
	if (native_reach_parse(flight->data, flight->size, &reach) != 0)
		return 0;
	assert_true(sodium_is_zero(reach.relay, NATIVE_RELAY_ID_SIZE));
	const struct native_reached reached = {
		reach.transaction, reach.relay, (uint8_t)(world->reached - 1)};
	const struct native_challenge challenge = {
		.transaction = reach.transaction, .cookie = cookie, .epoch_seconds = 3600};
	return memcmp(reach.cookie, cookie, sizeof(cookie)) == 0
		       ? native_reached_build(answer, 128, &reached)
		       : native_challenge_build(answer, 128, &challenge);
}

static void land(struct world *world, const struct flight *flight)
{
	struct net_endpoint from, to = flight->destination;
	uint8_t answer[128];
	if (to.address.bytes[0] == 192) {
		struct endpoint_transport source = transport(flight->source);
		netcheck_receive(world->netcheck, to.port - OWN_PORT, &source, flight->data,
			flight->size, world->now);
		return;
	}
	if (to.address.bytes[0] == 11) {
		from = flight->source;
		if (nat_inbound(world->nat, world->now * 1000, &from, &to) == NAT_INSIDE)
			fly(world, 0, from, to, flight->data, flight->size);
		return;
	}
	bool far = to.address.bytes[0] == 14;
	struct net_endpoint at = to;
	at.address.bytes[0] = 12;
	size_t said = world->reached && !far ? say_reached(world, flight, answer) : 0;
	if (said > 0) {
		fly(world, world->delay, to, flight->source, answer, said);
		return;
	}
	size_t size = binding_relay_answer(
		&world->relay, flight->source, at, flight->data, flight->size, &from, &to, answer);
	from.address.bytes[0] = far ? 14 : 12;
	if (size > 0)
		fly(world, world->delay * (far ? 3 : 1), from, to, answer, size);
}

static const struct netcheck_config config = {.relay = {{4, {12, 0, 0, 1}, BINDING_LISTEN}},
	.address_count = 1,
	.own = {{4, {192, 168, 1, 2}, OWN_PORT}}};

static struct netcheck_result run(struct world *world, const struct nat_behaviour *is, bool by_tcp)
{
	const struct netcheck_output output = {world, send_packet};
	struct netcheck_result result;
	world->nat = nat_create(is, 5);
	assert_int_equal(netcheck_create(&world->netcheck, &config, &output), 0);
	for (uint64_t next = 0; !netcheck_done(world->netcheck); world->now++) {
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
		for (size_t i = 0; i < world->error_count; i++)
			netcheck_unreachable(world->netcheck, &world->errors[i], world->now);
		next = world->error_count > 0 ? 0 : next;
		world->error_count = 0;
		if (by_tcp && world->now == 400)
			netcheck_reached_by_tcp(world->netcheck, 4);
		if (next <= world->now)
			next = netcheck_tick(world->netcheck, world->now);
		assert_true(world->now <= NETCHECK_LIMIT_MS);
	}
	netcheck_result(world->netcheck, &result);
	netcheck_free(world->netcheck);
	nat_destroy(world->nat);
	return result;
}

static struct nat_behaviour household(void)
{
	return (struct nat_behaviour){.translates = true,
		.outside = v4(11, 1, 1, 2, 0).address,
		.filtering = NAT_ADDRESS_AND_PORT_DEPENDENT};
}

static const struct world home = {.delay = 25,
	.relay = {2, 16},
	.hops = {{{192, 168, 1, 1}, 4, {0}}, {{13, 0, 0, 1}, 4, {0}}}};

static void every_field_is_right_behind_any_nat(void **state)
{
	(void)state;
	struct dice dice;
	dice_seed(&dice, 1, 0);
	for (unsigned i = 0; i < 500; i++) {
		struct world world = home;
		struct nat_behaviour is = household();
		is.mapping = (enum nat_dependence)dice_below(&dice, 3);
		is.filtering = (enum nat_dependence)dice_below(&dice, 3);
		is.allocation = (enum nat_allocation)dice_below(&dice, 4);
		is.hairpin = dice_below(&dice, 2);
		struct netcheck_result result = run(&world, &is, false);
		const struct netcheck_family *found = &result.families[0];
		assert_int_equal(found->relay, NETCHECK_OPEN);
		assert_int_equal(found->nat, NETCHECK_YES);
		assert_int_equal(found->behaviour.mapping, is.mapping + 1);
		assert_int_equal(found->behaviour.filtering, is.filtering + 1);
		assert_int_equal(found->mtu, 1500);
		// Where mappings differ nobody knows the port that leads back in.
		if (is.mapping == NAT_ENDPOINT_INDEPENDENT || !is.hairpin)
			assert_int_equal(found->hairpin, is.hairpin ? NETCHECK_YES : NETCHECK_NO);
		assert_int_equal(result.elsewhere, NETCHECK_OPEN);
		assert_int_equal(result.double_nat, NETCHECK_NO);
		assert_int_equal(result.families[1].own.family, 0);
		assert_int_equal(result.nat64_length, 0);
		assert_int_equal(result.relay.family, 4);
		assert_in_range(result.rtt_ms, 50, 52);
		assert_true(world.now <= 700 && world.sent <= 130);
	}
}

static void sees_who_is_let_out(void **state)
{
	(void)state;
	static const struct {
		enum others others, all;
		bool by_tcp;
		enum netcheck_way relay, elsewhere;
	} cases[] = {
		{DROPPED, FREE, false, NETCHECK_OPEN, NETCHECK_DROPPED},
		{REFUSED, FREE, false, NETCHECK_OPEN, NETCHECK_REFUSED},
		{FREE, DROPPED, true, NETCHECK_DROPPED, NETCHECK_UNSEEN},
		{FREE, DROPPED, false, NETCHECK_UNSEEN, NETCHECK_UNSEEN},
		{FREE, REFUSED, true, NETCHECK_REFUSED, NETCHECK_UNSEEN},
	};
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct world world = home;
		struct nat_behaviour is = household();
		world.others = cases[i].others;
		world.all = cases[i].all;
		struct netcheck_result result = run(&world, &is, cases[i].by_tcp);
		assert_int_equal(result.families[0].relay, cases[i].relay);
		assert_int_equal(result.elsewhere, cases[i].elsewhere);
		assert_int_equal(result.relay.family, cases[i].relay == NETCHECK_OPEN ? 4 : 0);
		assert_true(world.now <= 1100);
	}
}

static void sees_what_is_behind_the_router(void **state)
{
	(void)state;
	static const struct {
		uint8_t second[4];
		enum netcheck_answer double_nat;
	} cases[] = {{{100, 64, 3, 1}, NETCHECK_YES}, {{192, 168, 178, 1}, NETCHECK_YES},
		{{10, 0, 0, 1}, NETCHECK_UNKNOWN}, {{80, 1, 1, 1}, NETCHECK_NO}};
	struct nat_behaviour is = household();
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct world world = home;
		world.hops[2] = world.hops[1];
		world.hops[1] = net_address_v4(cases[i].second);
		assert_int_equal(run(&world, &is, false).double_nat, cases[i].double_nat);
	}
	// Routers that tell nothing.
	struct world silent = home;
	memset(silent.hops, 0, sizeof(silent.hops));
	struct netcheck_result result = run(&silent, &is, false);
	assert_int_equal(result.double_nat, NETCHECK_UNKNOWN);
	assert_int_equal(result.elsewhere, NETCHECK_UNSEEN);
}

static void measures_what_gets_through(void **state)
{
	(void)state;
	static const struct {
		unsigned mtu, interface_mtu;
		uint16_t found;
	} cases[] = {
		{1492, 0, 1492}, {1420, 0, 1400}, {0, 1480, 1472}, {1279, 0, 1200}, {575, 0, 0}};
	struct nat_behaviour is = household();
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct world world = home;
		world.mtu = cases[i].mtu;
		world.interface_mtu = cases[i].interface_mtu;
		assert_int_equal(run(&world, &is, false).families[0].mtu, cases[i].found);
	}
}

static void sees_whether_the_relay_reaches_others(void **state)
{
	(void)state;
	static const struct {
		unsigned reached;
		enum netcheck_answer found;
	} cases[] = {{0, NETCHECK_UNKNOWN}, {1, NETCHECK_YES},
		{1 + NATIVE_REFUSED_RELAY_UNKNOWN, NETCHECK_NO},
		{1 + NATIVE_REFUSED_RELAY_SILENT, NETCHECK_NO}};
	struct nat_behaviour is = household();
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct world world = home;
		world.reached = cases[i].reached;
		assert_int_equal(run(&world, &is, false).other_relays, cases[i].found);
		assert_true(world.now <= 700);
	}
}

static void no_nat_is_none(void **state)
{
	(void)state;
	struct world world = home;
	struct nat_behaviour is = household();
	struct netcheck_config wrong = config;
	is.translates = false;
	struct netcheck_result result = run(&world, &is, false);
	assert_int_equal(result.families[0].nat, NETCHECK_NO);
	assert_int_equal(result.families[0].hairpin, NETCHECK_UNKNOWN);
	assert_int_equal(result.double_nat, NETCHECK_NO);
	const struct netcheck_output output = {&world, send_packet};
	wrong.address_count = 0;
	assert_int_equal(netcheck_create(&world.netcheck, &wrong, &output), -EINVAL);
	wrong.address_count = ENDPOINT_RELAYS_MAX + 1;
	assert_int_equal(netcheck_create(&world.netcheck, &wrong, &output), -EINVAL);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_field_is_right_behind_any_nat),
		cmocka_unit_test(sees_who_is_let_out),
		cmocka_unit_test(sees_what_is_behind_the_router),
		cmocka_unit_test(measures_what_gets_through),
		cmocka_unit_test(sees_whether_the_relay_reaches_others),
		cmocka_unit_test(no_nat_is_none),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
