// SPDX-License-Identifier: BSD-3-Clause
// What relayload concludes from the speed of its link, and from the counters of both machines.
#include "perf/relayload/results.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/param.h>

#include <cmocka.h>

static bool says(const struct results *results, const char *words)
{
	char *text;
	size_t length;
	FILE *out = open_memstream(&text, &length);
	results_print_summary(out, results);
	fclose(out);
	const bool found = strstr(text, words);
	free(text);
	return found;
}

// Searches with calls of 1 Mbit/s, on a link that says 10 Gbit/s. This machine can send `sendable`
// calls, and the server carries `carried`. Tells if the summary has the words.
static bool summary_has(unsigned sendable, unsigned carried, const char *words)
{
	static const struct arguments arguments = {.uplink = {.index = 1, .mbits = 10000}};
	static struct results results;
	results = (struct results){.arguments = &arguments,
		.version = "",
		.search = {.next = 1000, .most = 100000, .seconds = 1}};
	while (results.search.next) {
		const uint64_t calls = results.search.next, sent = MIN(calls, sendable);
		capacity_add(&results.search, &(struct engine_trial){.calls = (unsigned)calls,
						      .due = 100 * calls,
						      .sent = 100 * sent,
						      .received = 100 * MIN(sent, carried),
						      .wire_bytes = 125000 * sent});
	}
	return says(&results, words);
}

static void line_rate_is_claimed_only_if_the_link_was_the_limit(void **state)
{
	(void)state;
	assert_true(summary_has(10000, 50000, "This is line rate"));
	assert_true(summary_has(10000, 50000, "on the wire, 100.0 % of 10000 Mbit/s"));
	assert_true(summary_has(9300, 50000, "relayload itself was the limit"));
	assert_true(summary_has(10000, 9300, "The server or the network lost"));
	assert_false(summary_has(10000, 9300, "its own limit"));
	assert_true(summary_has(4010, 4000, "relayload was at its own limit too"));
	assert_true(summary_has(30000, 20000, "The server or the network lost"));
}

static void the_time_limit_does_not_hide_why_trials_failed(void **state)
{
	static const struct arguments arguments;
	static struct results results = {.arguments = &arguments,
		.version = "",
		.search = {.next = 10, .most = 10, .seconds = 1}};
	const struct engine_trial trial = {
		.calls = 10, .due = 100, .sent = 100, .received = 60, .dropped_here = 40};
	(void)state;
	assert_true(says(&results, "Raise --time-limit"));
	for (unsigned i = 0; i < 2; i++) {
		capacity_add(&results.search, &trial);
		assert_false(says(&results, "Raise --time-limit"));
		assert_true(says(&results, "ran out of time"));
		assert_true(says(&results, "qdisc"));
		results.counters[i].nic_drops = 40;
		assert_true(says(&results, "MTU"));
	}
}

static void the_nic_is_blamed_for_its_drops_but_not_for_stray_frames(void **state)
{
	struct engine_trial trial = {.due = 1000, .sent = 1000, .received = 900};
	(void)state;
	verdict_blame_nic(&trial, 5, 5);
	assert_int_equal(verdict_lost(&trial), 100);
	verdict_blame_nic(&trial, 60, 5);
	assert_int_equal(verdict_lost(&trial), 40);
	verdict_blame_nic(&trial, 500, 5);
	assert_int_equal(trial.dropped_here, 100);
	assert_int_equal(verdict_of(&trial, 0), VERDICT_GENERATOR);
}

static void a_restart_of_the_relay_gives_no_counters_instead_of_wrong_ones(void **state)
{
	const struct relay_counters before = {2, {100, 100}, 7};
	struct relay_counters after = {2, {400, 200}, 9}, restarted = {2, {400, 50}, 9};
	(void)state;
	relay_counters_subtract(&after, &before);
	assert_true(relay_counters_share(&after, 0) == 75 && after.nic_drops == 2);
	relay_counters_subtract(&restarted, &before);
	assert_int_equal(restarted.workers, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(line_rate_is_claimed_only_if_the_link_was_the_limit),
		cmocka_unit_test(the_time_limit_does_not_hide_why_trials_failed),
		cmocka_unit_test(the_nic_is_blamed_for_its_drops_but_not_for_stray_frames),
		cmocka_unit_test(a_restart_of_the_relay_gives_no_counters_instead_of_wrong_ones),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
