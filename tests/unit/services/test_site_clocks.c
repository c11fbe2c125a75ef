// SPDX-License-Identifier: BSD-3-Clause
// Which machine of a site may trust its clock, and what the monitors say of the pool's space.
#include "services/store/rados/clocks.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { THEN = 1800000000, HOUR = 3600, DAY = 24 * HOUR, YEAR = 365 * DAY, BOOTED_MS = 5000 };
enum { RUNS = 0, SILENT = 5 };

static struct clocks clocks;

// Begins with a clock that this process has trusted at THEN.
static int begin(void **state)
{
	(void)state;
	clocks = (struct clocks){0};
	return clocks_judge(&clocks, THEN, BOOTED_MS) != CLOCK_TRUSTED;
}

static void other(unsigned place, uint32_t time, uint32_t trusted, unsigned silent)
{
	clocks.others[place] =
		(struct clock_member){.entry = {time, trusted, 1, 1}, .silent = silent};
	clocks.count = place + 1;
}

// Judges `passed` seconds later, when the clock has also stepped by `step`.
static enum clock_verdict after(uint32_t passed, int32_t step)
{
	return clocks_judge(
		&clocks, THEN + passed + (uint32_t)step, BOOTED_MS + passed * UINT64_C(1000));
}

static void test_most_machines_decide(void **state)
{
	(void)state;
	other(0, THEN, THEN, RUNS);
	other(1, THEN + YEAR, 0, RUNS);
	assert_int_equal(after(1, 0), CLOCK_TRUSTED);
	other(1, THEN, THEN, RUNS);
	assert_int_equal(after(2, 58), CLOCK_TRUSTED);
	assert_int_equal(after(3, 300), CLOCK_OUTVOTED);
	assert_int_equal(after(4, -300), CLOCK_OUTVOTED);
	assert_int_equal(after(5, YEAR), CLOCK_OUTVOTED);
	assert_int_equal(after(6, 0), CLOCK_TRUSTED);
}

static void test_of_two_the_steady_one_goes_on(void **state)
{
	(void)state;
	other(0, THEN + 5 * HOUR, THEN, RUNS);
	other(1, THEN, THEN, SILENT); // a dead machine confirms nothing
	assert_int_equal(after(1, 0), CLOCK_TRUSTED);
	clocks.trusted_ms = 0; // it restarts
	assert_int_equal(after(120, 0), CLOCK_TRUSTED);
	other(0, THEN + 121, THEN, RUNS);
	other(1, THEN, THEN, SILENT);
	assert_int_equal(after(121, 5 * HOUR), CLOCK_OUTVOTED);
	assert_int_equal(after(121 + HOUR, 5 * HOUR), CLOCK_OUTVOTED);
}

static void test_restart_with_a_wrong_clock_loses_the_tie(void **state)
{
	(void)state;
	clocks.trusted_ms = 0;
	other(0, THEN + 1, THEN + 1, RUNS);
	clocks.others[0].is_unheard = true;
	assert_int_equal(after(1, 300), CLOCK_COMPARES);
	other(0, THEN + 2, THEN + 2, RUNS);
	assert_int_equal(after(2, 300), CLOCK_OUTVOTED);
	assert_int_equal(after(3, 0), CLOCK_TRUSTED);
}

static void test_site_returns_after_months(void **state)
{
	(void)state;
	clocks.trusted_ms = 0;
	other(0, THEN, THEN, SILENT);
	assert_int_equal(after(60 * DAY, 0), CLOCK_ALONE);
	assert_int_equal(after(61 * DAY, 0), CLOCK_ALONE);
	other(0, THEN + 61 * DAY, THEN, RUNS);
	assert_int_equal(after(61 * DAY, 0), CLOCK_TRUSTED);
}

static void test_last_machine_goes_on(void **state)
{
	(void)state;
	other(0, THEN, THEN, SILENT);
	assert_int_equal(after(3 * DAY, 0), CLOCK_TRUSTED);
	assert_int_equal(after(3 * DAY + 1, YEAR), CLOCK_ALONE);
}

static void test_single_machine_waits_ten_minutes(void **state)
{
	(void)state;
	assert_int_equal(after(1, HOUR), CLOCK_TRUSTED);
	assert_int_equal(after(2, 3 * DAY), CLOCK_SETTLES);
	assert_int_equal(after(601, 3 * DAY), CLOCK_SETTLES);
	assert_int_equal(after(602, 3 * DAY), CLOCK_TRUSTED);
}

static void expect_space(const char *stats, uint64_t letters, uint64_t free, uint64_t bytes)
{
	char json[256];
	const int size = snprintf(json, sizeof(json),
		"{\"pools\":[{\"name\":\"other\",\"stats\":{\"max_avail\":7}},"
		"{\"name\":\"ours\",\"stats\":{%s}}]}",
		stats);
	const struct pool_space space = pool_space_parse(json, (size_t)size, "ours", letters);
	assert_int_equal(space.free, free);
	assert_int_equal(space.bytes, bytes);
}

static void test_space(void **state)
{
	(void)state;
	expect_space("\"stored\":100,\"max_avail\":900,\"quota_bytes\":0", 0, 900, 1000);
	expect_space("\"stored\":100,\"max_avail\":900,\"quota_bytes\":300", 0, 200, 300);
	expect_space("\"stored\":400,\"max_avail\":900,\"quota_bytes\":300", 0, 0, 300);
	expect_space("\"stored\":-1,\"max_avail\":\"x\"", 0, 0, 0);
	// Letters count once, whether or not Ceph reports them.
	expect_space("\"stored\":100,\"max_avail\":900,\"quota_bytes\":300", 150, 50, 300);
	expect_space("\"stored\":250,\"stored_omap\":150,\"max_avail\":900,\"quota_bytes\":300",
		150, 50, 300);
	expect_space("]", 0, 0, 0);
}

#define TEST(name) cmocka_unit_test_setup(test_##name, begin)

int main(void)
{
	const struct CMUnitTest tests[] = {TEST(most_machines_decide),
		TEST(of_two_the_steady_one_goes_on), TEST(restart_with_a_wrong_clock_loses_the_tie),
		TEST(site_returns_after_months), TEST(last_machine_goes_on),
		TEST(single_machine_waits_ten_minutes), TEST(space)};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
