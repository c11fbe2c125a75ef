// SPDX-License-Identifier: BSD-3-Clause
// Which networks two agents get through, and how fast. What is possible is computed first, from the
// NAT model alone (tests/sim/reach.h). The agents have to find a way exactly where there is one.
#include "tests/unit/fixtures/agent_world.h"

#include "tests/sim/reach.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static const char *const dependence_name[] = {"independent", "address", "address-port"};

static struct nat_behaviour behaviour(unsigned mapping, unsigned filtering)
{
	return (struct nat_behaviour){.mapping = mapping,
		.filtering = filtering,
		.allocation = mapping == NAT_ENDPOINT_INDEPENDENT ? NAT_PRESERVE : NAT_RANDOM};
}

// ---- what is possible ----

static bool theory_possible(const struct nat_behaviour *a, const struct nat_behaviour *b)
{
	const struct nat_behaviour *behaviours[2] = {a, b};
	struct net_endpoint inside[2], known[2], server = world_server;
	struct nat *nats[2];
	for (unsigned i = 0; i < 2; i++) {
		inside[i] = (struct net_endpoint){
			.address = {.bytes = {10, (uint8_t)i, 0, 2}, .family = 4}, .port = 5000};
		nats[i] = behaviours[i] != NULL ? nat_create(behaviours[i], 5 + i) : NULL;
		known[i] = inside[i];
		if (nats[i] != NULL)
			nat_outbound(nats[i], 1, &known[i], &server);
	}
	bool possible = reach_by_checks(nats, inside, known);
	nat_destroy(nats[0]);
	nat_destroy(nats[1]);
	return possible;
}

// ---- what the agents do ----

struct outcome {
	bool direct;
	uint64_t both_listed_ms, both_confirmed_ms;
};

static bool listed(const struct world *w)
{
	// A server-reflexive candidate of each side has come to the other.
	return world_usage(w, 0).remote >= 2 && world_usage(w, 1).remote >= 2;
}

static struct outcome run(const struct nat_behaviour *a, const struct nat_behaviour *b,
	uint32_t delay_us, uint64_t for_ms)
{
	struct world w;
	struct outcome outcome = {0};
	world_begin(&w, 3, NULL);
	w.wire.quality.delay_us = delay_us;
	w.signal_us = 2 * delay_us + 1000;
	if (a != NULL)
		world_nat(&w, 0, *a);
	if (b != NULL)
		world_nat(&w, 1, *b);
	world_start(&w);
	world_until(&w, 5000, listed);
	outcome.both_listed_ms = world_ms(&w);
	outcome.direct = world_until(&w, world_ms(&w) + for_ms, world_both_confirmed);
	outcome.both_confirmed_ms = world_ms(&w);
	world_end(&w);
	return outcome;
}

static void check_pair(unsigned am, unsigned af, unsigned bm, unsigned bf)
{
	struct nat_behaviour a = behaviour(am, af), b = behaviour(bm, bf);
	a.translates = b.translates = true;
	a.outside = (struct net_address){.bytes = {198, 51, 100, 1}, .family = 4};
	b.outside = (struct net_address){.bytes = {203, 0, 113, 1}, .family = 4};
	bool possible = theory_possible(&a, &b);
	struct outcome outcome = run(&a, &b, 25000, 8000);
	if (outcome.direct != possible)
		fail_msg("mapping %s, filtering %s against mapping %s, filtering %s: possible %d, "
			 "found %d",
			dependence_name[am], dependence_name[af], dependence_name[bm],
			dependence_name[bf], possible, outcome.direct);
	// What everybody has to get through, said without the model.
	if (am == NAT_ENDPOINT_INDEPENDENT && bm == NAT_ENDPOINT_INDEPENDENT)
		assert_true(possible);
	if (am == NAT_ENDPOINT_INDEPENDENT && af != NAT_ADDRESS_AND_PORT_DEPENDENT)
		assert_true(possible);
	if (am == NAT_ENDPOINT_INDEPENDENT && af == NAT_ADDRESS_AND_PORT_DEPENDENT &&
		bm != NAT_ENDPOINT_INDEPENDENT)
		assert_false(possible);
}

static void test_all_pairs_as_theory_says(void **state)
{
	(void)state;
	for (unsigned a = 0; a < 9; a++)
		for (unsigned b = 0; b < 9; b++)
			check_pair(a / 3, a % 3, b / 3, b % 3);
}

static void test_time_is_a_round_trip_and_40_ms(void **state)
{
	(void)state;
	static const uint32_t delays_us[] = {0, 25000, 75000};
	for (unsigned d = 0; d < 3; d++) {
		uint64_t round_trip = 2 * delays_us[d] / 1000;
		for (unsigned af = 0; af < 3; af++) {
			for (unsigned bf = 0; bf < 3; bf++) {
				struct nat_behaviour a = behaviour(0, af), b = behaviour(0, bf);
				struct outcome outcome = run(&a, &b, delays_us[d], 2000);
				uint64_t took = outcome.both_confirmed_ms - outcome.both_listed_ms;
				assert_true(outcome.direct);
				if (took > round_trip + 40)
					fail_msg("filtering %u and %u at %u us: %u ms", af, bf,
						delays_us[d], (unsigned)took);
			}
		}
		struct outcome open = run(NULL, NULL, delays_us[d], 2000);
		assert_true(open.direct);
	}
}

// One list comes late, and the ways are long: however many checks are on their way by then, the
// answer to one of them counts.
static void test_long_ways_and_a_late_list(void **state)
{
	(void)state;
	const struct agent_config config = {.first_rto_ms = 25};
	for (unsigned i = 0; i < 60; i++) {
		struct world w;
		unsigned delay_ms = 80 + 20 * (i % 10), late_ms = 100 * (i / 10);
		world_begin(&w, 1 + i, &config);
		w.wire.quality.delay_us = delay_ms * 1000;
		w.signal_us = 2 * delay_ms * 1000;
		world_nat(&w, 0, behaviour(0, 2));
		world_nat(&w, 1, behaviour(0, 2));
		w.sides[0].silent = true;
		world_start(&w);
		world_run(&w, 4 * delay_ms + late_ms);
		world_signal(&w.sides[0]);
		if (!world_until(&w, world_ms(&w) + 4 * delay_ms + 200, world_both_confirmed))
			fail_msg("%u ms each way, a list %u ms late", delay_ms, late_ms);
		world_end(&w);
	}
}

static void test_easy_side_meets_a_side_without_nat(void **state)
{
	(void)state;
	for (unsigned m = 0; m < 9; m++) {
		struct nat_behaviour a = behaviour(m / 3, m % 3);
		struct outcome outcome = run(&a, NULL, 25000, 1000);
		assert_true(outcome.direct);
	}
}

// Each NAT gives each destination another port and lets the other's checks in. So each answer comes
// from elsewhere, and shows a place that was never checked. That ends, although each has proven
// where it is.
static void test_ever_new_places(void **state)
{
	(void)state;
	struct world w;
	uint64_t sent[2];
	world_begin(&w, 6, NULL);
	w.wire.quality.delay_us = 20000;
	w.signal_us = 40000;
	world_nat(&w, 0, behaviour(NAT_ADDRESS_AND_PORT_DEPENDENT, NAT_ENDPOINT_INDEPENDENT));
	world_nat(&w, 1, behaviour(NAT_ADDRESS_AND_PORT_DEPENDENT, NAT_ADDRESS_DEPENDENT));
	world_start(&w);
	for (unsigned i = 0; i < 2; i++) {
		struct endpoint_transport other =
			world_transport(&(struct net_endpoint){.address = w.outside[1 - i]});
		agent_proven(w.sides[i].agent, &other);
	}
	world_run(&w, 20000);
	for (unsigned i = 0; i < 2; i++) {
		sent[i] = agent_counter(w.sides[i].agent, AGENT_COUNTER_checks);
		assert_true(sent[i] > 200);
	}
	world_run(&w, 60000);
	for (unsigned i = 0; i < 2; i++)
		assert_true(agent_counter(w.sides[i].agent, AGENT_COUNTER_checks) < sent[i] + 20);
	world_end(&w);
}

static void test_ipv6_behind_firewalls(void **state)
{
	(void)state;
	struct world w;
	world_begin(&w, 4, NULL);
	w.wire.quality.delay_us = 20000;
	w.signal_us = 40000;
	// IPv4 has no way; the same boxes let IPv6 through as firewalls do.
	world_nat(&w, 0, behaviour(NAT_ADDRESS_AND_PORT_DEPENDENT, 2));
	world_nat(&w, 1, behaviour(NAT_ADDRESS_AND_PORT_DEPENDENT, 2));
	world_start(&w);
	world_base(&w.sides[0], 1);
	world_base(&w.sides[1], 1);
	assert_true(world_until(&w, 3000, world_both_confirmed));
	for (unsigned i = 0; i < 2; i++) {
		uint32_t pair;
		struct agent_pair_info info;
		assert_int_equal(agent_pairs(w.sides[i].agent, &pair, 1), 1);
		assert_int_equal(agent_pair_info(w.sides[i].agent, pair, &info), 0);
		assert_int_equal(info.remote.family, 6);
		assert_int_equal(info.local_type, AGENT_HOST);
		assert_int_equal(info.rtt_ms, 40);
	}
	world_end(&w);
}

static void same_network(bool hairpin, bool hosts)
{
	struct world w;
	struct nat_behaviour nat = behaviour(0, 0);
	nat.hairpin = hairpin;
	world_begin(&w, 5, NULL);
	w.wire.quality.delay_us = 5000;
	w.signal_us = 20000;
	world_nat(&w, 0, nat);
	w.sides[1].network = 0;
	for (unsigned i = 0; i < 2; i++) {
		world_agent(&w.sides[i]);
		w.sides[i].silent = true;
		world_base(&w.sides[i], 0);
		struct endpoint_transport host = world_transport(&w.sides[i].inside[0]);
		if (!hosts)
			assert_int_equal(agent_candidate_remove(w.sides[i].agent, 0, &host, 1), 0);
		w.sides[i].silent = false;
	}
	bool found = world_until(&w, 5000, world_both_confirmed);
	assert_int_equal(found, hairpin || hosts);
	if (found && hosts) {
		uint32_t pair;
		struct agent_pair_info info;
		world_run(&w, 500);
		assert_true(agent_pairs(w.sides[0].agent, &pair, 1) == 1);
		agent_pair_info(w.sides[0].agent, pair, &info);
		// The way that stays inside is the best one.
		assert_int_equal(info.remote.address[0], 10);
	}
	world_end(&w);
}

static void test_both_behind_one_nat(void **state)
{
	(void)state;
	same_network(false, true);
	same_network(true, true);
	// Only as the world sees them: the NAT has to turn packets back.
	same_network(true, false);
	same_network(false, false);
}

// Each check, and each answer, may get lost; half a second more is enough in all these runs.
static void test_loss_and_reordering(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 50; seed++) {
		struct world w;
		world_begin(&w, seed, NULL);
		w.wire.quality = (struct wire_quality){.delay_us = 25000,
			.jitter_us = 10000,
			.loss = 200000,
			.duplicate = 100000,
			.reorder = 200000,
			.reorder_us = 40000};
		w.signal_us = 50000;
		world_nat(&w, 0, behaviour(0, 2));
		world_nat(&w, 1, behaviour(0, 2));
		world_start(&w);
		if (!world_until(&w, 4000, world_both_confirmed))
			fail_msg("seed %u: no way within 4 s", (unsigned)seed);
		// Both keep it, and agree on where it leads.
		world_run(&w, 60000);
		for (unsigned i = 0; i < 2; i++) {
			assert_true(world_usage(&w, i).confirmed > 0);
			assert_true(agent_counter(w.sides[i].agent,
					    AGENT_COUNTER_ignored_integrity) == 0);
		}
		world_end(&w);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_all_pairs_as_theory_says),
		cmocka_unit_test(test_time_is_a_round_trip_and_40_ms),
		cmocka_unit_test(test_long_ways_and_a_late_list),
		cmocka_unit_test(test_easy_side_meets_a_side_without_nat),
		cmocka_unit_test(test_ever_new_places),
		cmocka_unit_test(test_ipv6_behind_firewalls),
		cmocka_unit_test(test_both_behind_one_nat),
		cmocka_unit_test(test_loss_and_reordering),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
