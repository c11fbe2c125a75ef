// SPDX-License-Identifier: BSD-3-Clause
// relayload's search against servers of known capacity, its verdicts, and its mix.
#include "perf/relayload/capacity.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void the_search_comes_within_five_percent_although_each_first_trial_is_spoiled(void **state)
{
	(void)state;
	for (unsigned start = 1; start <= 1000000; start *= 100) {
		for (unsigned real = 0; real < 1000000; real += 1 + real / 2) {
			struct capacity search = {.next = start, .most = 1000000, .seconds = 1};
			while (search.next) {
				const struct engine_trial trial = {.calls = search.next,
					.sent = 1,
					.received = search.count % 2 && search.next <= real};
				assert_true(search.count < CAPACITY_STEPS_MAX);
				capacity_add(&search, &trial);
			}
			assert_in_range(
				search.best ? search.best->calls : 0, real * 95 / 100, real);
		}
	}
}

static void a_slow_generator_does_not_count_against_the_server(void **state)
{
	struct engine_trial trial = {.due = 1000, .sent = 900, .received = 900};
	(void)state;
	assert_int_equal(verdict_of(&trial, 0), VERDICT_GENERATOR);
	trial.sent = 1000;
	assert_int_equal(verdict_of(&trial, 9), VERDICT_LOSS);
	assert_int_equal(verdict_of(&trial, 10), VERDICT_HELD);
}

static void the_mix_has_the_documented_shares_and_rate(void **state)
{
	unsigned paired = 0, ipv6 = 0, all = 0, packets = 0;
	(void)state;
	for (unsigned i = 0; i < 10000; i++) {
		const struct mix_call call = mix_call(&MIX_BROWSERS, i);
		paired += call.paired;
		ipv6 += call.ipv6;
		all += call.paired && call.ipv6 && call.video && call.firefox[0];
		packets += mix_rate(call.firefox[0], call.video) +
			   mix_rate(call.firefox[1], call.video);
	}
	assert_in_range(paired, 4990, 5010);
	assert_in_range(ipv6, 1990, 2010);
	assert_in_range(all, 40, 60);
	assert_int_equal(packets / 10000, 192);
	assert_true(mix_rate(false, true) < MIX_RATE_MAX && mix_rate(true, true) < MIX_RATE_MAX);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(
			the_search_comes_within_five_percent_although_each_first_trial_is_spoiled),
		cmocka_unit_test(a_slow_generator_does_not_count_against_the_server),
		cmocka_unit_test(the_mix_has_the_documented_shares_and_rate),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
