// SPDX-License-Identifier: BSD-3-Clause
// The search through hard NATs keeps what it promises: how many pairs of each kind find each other,
// and how soon after probes can arrive. And it does so by the mathematics of punch.h, not because
// the NATs here are easy: how many probes it takes is what the formulas say.
//
// Each row is tried from seeds, with either end as the caller; all figures are printed. make
// sim-punch does the same with as many pairs as one likes.
#include "tests/sim/punch_world.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { RUNS_MAX = 400, LIMIT_MS = 30000 };

#define DEPENDENT                                                                                  \
	.mapping = NAT_ADDRESS_AND_PORT_DEPENDENT, .filtering = NAT_ADDRESS_AND_PORT_DEPENDENT,    \
	.sessions = 65536
#define SEQUENTIAL   DEPENDENT, .allocation = NAT_SEQUENTIAL
#define BLOCK(ports) DEPENDENT, .allocation = NAT_BLOCKS, .block = (ports), .reuse = true

static const struct nat_behaviour cone = {.filtering = NAT_ADDRESS_AND_PORT_DEPENDENT};
static const struct nat_behaviour any = {DEPENDENT, .allocation = NAT_RANDOM}; // of 64,512 ports
static const struct nat_behaviour sequential = {SEQUENTIAL};
static const struct nat_behaviour crowded = {SEQUENTIAL, .stray = 20};
static const struct nat_behaviour wide_steps = {SEQUENTIAL, .stray = 20, .step = 5};
static const struct nat_behaviour downwards = {SEQUENTIAL, .stray = 20, .step = 64512 - 3};
static const struct nat_behaviour soon_over = {
	SEQUENTIAL, .stray = 20, .port_low = 40000, .port_high = 43999};
static const struct nat_behaviour block_512 = {BLOCK(512)};
static const struct nat_behaviour block_2048 = {BLOCK(2048)};
static const struct nat_behaviour first_kept = {DEPENDENT, .allocation = NAT_PRESERVE};
static const struct nat_behaviour by_address = {.mapping = NAT_ADDRESS_DEPENDENT,
	.filtering = NAT_ADDRESS_AND_PORT_DEPENDENT,
	.allocation = NAT_SEQUENTIAL};
static const struct nat_behaviour any_by_address = {.mapping = NAT_ADDRESS_DEPENDENT,
	.filtering = NAT_ADDRESS_AND_PORT_DEPENDENT,
	.allocation = NAT_RANDOM};
static const struct nat_behaviour odd_range = {
	DEPENDENT, .allocation = NAT_RANDOM, .port_low = 30100, .port_high = 32147, .reuse = true};

struct result {
	unsigned runs, found, in_time;
	unsigned ms[RUNS_MAX], probes[RUNS_MAX]; // of those who have found, sorted
};

static int compare(const void *a, const void *b)
{
	unsigned one = *(const unsigned *)a, other = *(const unsigned *)b;
	return (one > other) - (one < other);
}

// When probes could begin to arrive: with BIRTHDAY the sockets are open by then.
static uint64_t began(const struct punch_world *w)
{
	uint64_t a = w->sides[0].began_ms, b = w->sides[1].began_ms;
	return (a > b) == (w->sides[0].method == PUNCH_BIRTHDAY) ? a : b;
}

static void run(struct result *result, const struct punch_world_setup *setup, unsigned within_ms)
{
	static struct punch_world w;
	punch_world_begin(&w, setup);
	if (punch_world_search(&w, LIMIT_MS)) {
		uint64_t a = w.sides[0].found_ms, b = w.sides[1].found_ms;
		unsigned ms = (unsigned)((a > b ? a : b) - began(&w));
		result->in_time += w.sides[0].rounds <= 1 && ms <= within_ms;
		result->ms[result->found] = ms;
		// With BIRTHDAY those of who probes, who began later.
		result->probes[result->found++] =
			w.sides[w.sides[1].began_ms > w.sides[0].began_ms].probes;
	}
	result->runs++;
	punch_world_end(&w);
	if (w.broken[0] != 0)
		fail_msg("seed %llu: %s", (unsigned long long)setup->seed, w.broken);
}

static struct result measure(
	const struct punch_world_setup *setup, unsigned runs, unsigned within_ms)
{
	struct result result = {0};
	for (unsigned i = 0; i < runs; i++) {
		struct punch_world_setup one = *setup;
		one.seed = i + 1;
		one.ends[i % 2] = setup->ends[0];
		one.ends[(i + 1) % 2] = setup->ends[1];
		run(&result, &one, within_ms);
	}
	qsort(result.ms, result.found, sizeof(result.ms[0]), compare);
	qsort(result.probes, result.found, sizeof(result.probes[0]), compare);
	return result;
}

struct row {
	const char *name;
	const struct nat_behaviour *a, *b;
	unsigned percent, within_ms, runs;
	bool quick;             // 1,000 probes a second on short ways; else 500
	unsigned flows, before; // of a
};

// Not fewer than promised, but for three standard deviations of what chance does to so few runs.
static void expect_rate(const struct row *row, const struct result *result)
{
	double promised = row->percent / 100.0 * row->runs;
	double least = promised - 3 * sqrt(promised * (1 - row->percent / 100.0));
	const unsigned *ms = result->ms;
	unsigned last = result->found - 1;
	printf("%-44s %3u of %3u within %u ms (%u %% promised), median %u, 90 %% %u, worst %u\n",
		row->name, result->in_time, result->runs, row->within_ms, row->percent,
		ms[last / 2], ms[last * 9 / 10], ms[last]);
	assert_true(result->in_time >= least);
}

static void measure_rows(const struct row *rows, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		const struct row *row = &rows[i];
		unsigned delay_ms = row->quick ? 5 : 25;
		const struct punch_world_setup setup = {
			.rate = row->quick ? 1000 : 500,
			.ends = {{.nat = row->a,
					 .delay_ms = delay_ms,
					 .flows = row->flows,
					 .before = row->before},
				{.nat = row->b, .delay_ms = delay_ms}},
		};
		struct result result = measure(&setup, row->runs, row->within_ms);
		expect_rate(row, &result);
	}
}

static void sequences(void **state)
{
	static const struct row rows[] = {
		{"sequence x sequence", &sequential, &sequential, 99, 400, .runs = 100},
		{"crowded x crowded", &crowded, &crowded, 99, 400, .runs = 300},
		{"100 flows a second x crowded", &sequential, &crowded, 99, 400, .runs = 100,
			.flows = 100},
		{"steps of 5 x steps of -3", &wide_steps, &downwards, 99, 400, .runs = 100},
		{"range begins anew x crowded", &soon_over, &crowded, 99, 400, .runs = 100,
			.before = 3970},
		{"one port x crowded", &cone, &crowded, 99, 400, .runs = 100},
		{"one port x first port kept", &cone, &first_kept, 99, 400, .runs = 100},
		{"first port kept x crowded", &first_kept, &crowded, 99, 400, .runs = 100},
		{"one for each address x crowded", &by_address, &crowded, 99, 400, .runs = 100},
		{"one for each address, both", &by_address, &by_address, 99, 400, .runs = 100},
	};
	(void)state;
	measure_rows(rows, sizeof(rows) / sizeof(rows[0]));
}

static void random_ports(void **state)
{
	static const struct row rows[] = {
		{"one port x random ones of all", &cone, &any, 98, 1100, .runs = 300,
			.quick = true},
		{"one port x random, one for each address", &cone, &any_by_address, 98, 1100,
			.runs = 300, .quick = true},
		{"one port x 512 ports", &cone, &block_512, 99, 1100, .runs = 100},
		{"512 ports x 512 ports", &block_512, &block_512, 95, 10000, .runs = 60},
		{"512 ports x steps of 5", &block_512, &wide_steps, 95, 10000, .runs = 60},
		{"512 ports x crowded sequence", &block_512, &crowded, 95, 10000, .runs = 60},
		{"2048 ports x 2048 ports", &block_2048, &block_2048, 95, 10000, .runs = 30},
		{"2048 ports x 2048 that begin anywhere", &block_2048, &odd_range, 95, 10000,
			.runs = 30},
	};
	(void)state;
	measure_rows(rows, sizeof(rows) / sizeof(rows[0]));
}

// Half the way round the world and a satellite: what the peer has checked keeps its socket until we
// have, too.
static void long_ways(void **state)
{
	static const unsigned delays_ms[] = {90, 100, 150, 200, 300};
	(void)state;
	for (unsigned i = 0; i < sizeof(delays_ms) / sizeof(delays_ms[0]); i++) {
		const struct punch_world_setup setup = {
			.ends = {{.nat = &cone, .delay_ms = delays_ms[i]},
				{.nat = &sequential, .delay_ms = delays_ms[i]}}};
		struct result result = measure(&setup, 10, 10 * delays_ms[i]);
		printf("%u ms to the core: worst %u ms\n", delays_ms[i], result.ms[9]);
		assert_int_equal(result.found, 10);
		// In the first round; two satellites take another one, which listens longer.
		assert_true(result.in_time == 10 || delays_ms[i] >= 200);
	}
}

// A relay with one address sees one port, where the peer will see another one: after four rounds
// with fresh ports each end in turn takes sockets.
static void what_relays_do_not_see(void **state)
{
	static const struct nat_behaviour *const hidden[] = {&by_address, &any_by_address};
	(void)state;
	for (unsigned i = 0; i < 2; i++) {
		const struct punch_world_setup setup = {.one_address = true,
			.ends = {{.nat = &cone, .delay_ms = 25},
				{.nat = hidden[i], .delay_ms = 25}}};
		struct result result = measure(&setup, 20, 0);
		assert_int_equal(result.found, 20);
	}
}

// Wires without a delay, so that no probe is sent after the one that arrives.
static void expect_probes(const char *name, const struct nat_behaviour *a,
	const struct nat_behaviour *b, double half, double nine_of_ten)
{
	const struct punch_world_setup setup = {.rate = 1000, .ends = {{.nat = a}, {.nat = b}}};
	struct result result = measure(&setup, 300, LIMIT_MS);
	unsigned median = result.probes[result.found / 2];
	unsigned most = result.probes[result.found * 9 / 10];
	printf("%-24s median %4u probes, theory %4.0f; 90 %% %4u, theory %4.0f\n", name, median,
		half, most, nine_of_ten);
	// Three standard deviations of 300 runs.
	assert_true(median > 0.75 * half && median < 1.25 * half);
	assert_true(most > 0.75 * nine_of_ten && most < 1.25 * nine_of_ten);
}

// P = 1 - exp(-K M / N), and 1 - exp(-n^2 / (N1 N2)).
static void mathematics(void **state)
{
	(void)state;
	expect_probes("320 sockets, 64512 ports", &cone, &any, 64512 / 320.0 * log(2),
		64512 / 320.0 * log(10));
	expect_probes("512 ports x 512 ports", &block_512, &block_512, 512 * sqrt(log(2)),
		512 * sqrt(log(10)));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(sequences),
		cmocka_unit_test(random_ports),
		cmocka_unit_test(long_ways),
		cmocka_unit_test(what_relays_do_not_see),
		cmocka_unit_test(mathematics),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
