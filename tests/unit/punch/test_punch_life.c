// SPDX-License-Identifier: BSD-3-Clause
// How searches end: when they are stopped in any moment, when the network changes, when there are
// no sockets or probes left, when nothing gets through, and when what was found is lost again.
#include "tests/sim/punch_world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define DEPENDENT                                                                                  \
	.mapping = NAT_ADDRESS_AND_PORT_DEPENDENT, .filtering = NAT_ADDRESS_AND_PORT_DEPENDENT,    \
	.sessions = 65536
static const struct nat_behaviour cone = {.filtering = NAT_ADDRESS_AND_PORT_DEPENDENT};
static const struct nat_behaviour open_cone = {
	.filtering = NAT_ADDRESS_AND_PORT_DEPENDENT, .poison = true};
static const struct nat_behaviour sequential = {DEPENDENT, .allocation = NAT_SEQUENTIAL};
static const struct nat_behaviour any = {DEPENDENT, .allocation = NAT_RANDOM};
static const struct nat_behaviour block = {DEPENDENT, .allocation = NAT_BLOCKS, .reuse = true};

static const struct nat_behaviour *const pairs[][2] = {{&open_cone, &open_cone},
	{&sequential, &sequential}, {&cone, &sequential}, {&cone, &any}, {&any, &cone},
	{&block, &block}, {&block, &sequential}};
enum { PAIRS = sizeof(pairs) / sizeof(pairs[0]) };

static struct punch_world w;

static void begin(const struct nat_behaviour *const nats[2], const struct punch_world_setup *how)
{
	struct punch_world_setup setup = *how;
	for (unsigned i = 0; i < 2; i++) {
		setup.ends[i].nat = nats[i];
		setup.ends[i].delay_ms = 25;
	}
	punch_world_begin(&w, &setup);
}

static void end(void)
{
	punch_world_end(&w);
	if (w.broken[0] != 0)
		fail_msg("seed %llu: %s", (unsigned long long)w.setup.seed, w.broken);
}

// The world counts what is open when all is over.
static void stopped_at_any_time(void **state)
{
	unsigned most = 0;
	(void)state;
	for (unsigned i = 0; i < 20 * PAIRS; i++) {
		begin(pairs[i % PAIRS], &(struct punch_world_setup){.seed = i});
		punch_world_run(&w, 5 + i * 21);
		most = w.sides[i % 2].most_open > most ? w.sides[i % 2].most_open : most;
		end();
	}
	assert_int_equal(most, PUNCH_SOCKETS_MAX);
}

static void learn_again(struct punch_side *side)
{
	side->behaviour = punch_network_learn(side);
	punch_own(side->punch, &side->behaviour, punch_world_ms(&w));
}

static void the_network_changes(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 10 * PAIRS; i++) {
		struct punch_side *side = &w.sides[i % 2];
		begin(pairs[i % PAIRS], &(struct punch_world_setup){.seed = i});
		punch_world_run(&w, 150 + i * 22);
		if (!side->found) {
			punch_own(side->punch, NULL, punch_world_ms(&w));
			assert_int_equal(side->open, 0);
			unsigned before = side->probes;
			punch_world_run(&w, 100);
			assert_int_equal(side->probes, before);
			learn_again(side);
		}
		assert_true(punch_world_search(&w, 60000));
		end();
	}
}

static void few_sockets(void **state)
{
	(void)state;
	for (unsigned i = 0; i < PAIRS; i++) {
		begin(pairs[i], &(struct punch_world_setup){
					.seed = i, .ends = {{.sockets = 2}, {.sockets = 2}}});
		bool found = punch_world_search(&w, 60000);
		// Two sockets towards one port, and a thousand probes at 64,512: P is 3 %.
		bool any_port = pairs[i][0] == &any || pairs[i][1] == &any;
		assert_true(found || any_port);
		end();
	}
}

static void few_probes(void **state)
{
	(void)state;
	begin(pairs[3], &(struct punch_world_setup){.seed = 1, .budget = 100});
	assert_false(punch_world_search(&w, 60000));
	assert_int_equal(w.sides[0].probes, 100);
	assert_int_equal(w.sides[0].why, PUNCH_SPENT);
	unsigned rounds = w.sides[0].rounds;
	punch_world_run(&w, 3600 * 1000);
	assert_int_equal(w.sides[0].rounds, rounds);
	end();
}

// Pauses of 1, 2, 4, 8... seconds; they begin where earlier calls on this network have ended.
static void nothing_gets_through(void **state)
{
	static const unsigned least[] = {4, 1}, most[] = {6, 2};
	(void)state;
	for (unsigned i = 0; i < 2; i++) {
		begin(pairs[3],
			&(struct punch_world_setup){.seed = 1, .ends = {{.failures = i ? 6 : 0}}});
		w.wires[0][1].quality.cut = w.wires[1][0].quality.cut = true;
		assert_false(punch_world_search(&w, 60000));
		printf("%u rounds in a minute\n", w.sides[0].rounds);
		assert_in_range(w.sides[0].rounds, least[i], most[i]);
		end();
	}
}

// Routers start again: the pair dies with its consent, and another one is found. (Where both have
// one port the agents do without us.)
static void what_was_found_is_lost(void **state)
{
	(void)state;
	for (unsigned i = 1; i < PAIRS; i++) {
		begin(pairs[i], &(struct punch_world_setup){.seed = i});
		assert_true(punch_world_search(&w, 60000));
		nat_rebind(w.sides[0].nat);
		nat_rebind(w.sides[1].nat);
		uint64_t then = punch_world_ms(&w);
		punch_world_run(&w, AGENT_CONSENT_MS + 5000);
		learn_again(&w.sides[0]);
		learn_again(&w.sides[1]);
		assert_true(punch_world_search(&w, 200000));
		assert_true(w.sides[0].found_ms > then && w.sides[1].found_ms > then);
		end();
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(stopped_at_any_time),
		cmocka_unit_test(the_network_changes),
		cmocka_unit_test(few_sockets),
		cmocka_unit_test(few_probes),
		cmocka_unit_test(nothing_gets_through),
		cmocka_unit_test(what_was_found_is_lost),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
