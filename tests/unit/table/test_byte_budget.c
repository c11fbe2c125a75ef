// SPDX-License-Identifier: BSD-3-Clause
// Budgets of bytes (dataplane/table/byte_budget.h): what a slot affords as time passes, when the
// rate changes, and beside a plain token bucket.
#include "dataplane/table/byte_budget.h"

#include "tests/unit/fixtures/dpdk_env.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

enum { SECOND = 1024, RATE = 102400, START = 5000 }; // ticks; bytes a second; a tick

static const uint64_t one = 1ull << 32, other = 2ull << 32; // hashes of two slots
static struct byte_budget budget;

static int begin(void **state)
{
	(void)state;
	return byte_budget_open(&budget, (uint64_t)SECOND << TICKS_SHIFT, -1) ? 0 : -1;
}

static int end(void **state)
{
	(void)state;
	byte_budget_close(&budget);
	return 0;
}

// Asserts that a slot has exactly so many bytes, and spends them.
static void assert_has(uint64_t hash, unsigned bytes, uint32_t rate, uint32_t tick)
{
	assert_false(byte_budget_spend(&budget, hash, bytes + 1, rate, tick));
	assert_true(byte_budget_spend(&budget, hash, bytes, rate, tick));
	assert_false(byte_budget_spend(&budget, hash, 1, rate, tick));
}

static void a_slot_regains_up_to_a_second(void **state)
{
	(void)state;
	assert_has(one, RATE, RATE, START);
	assert_has(other, RATE, RATE, START);
	assert_has(one, RATE / 4, RATE, START + SECOND / 4);
	assert_has(other, RATE, RATE, START + 10 * SECOND);
}

static void less_than_a_byte_a_tick_adds_up(void **state)
{
	(void)state;
	enum { SLOW = SECOND / 4 };
	assert_has(one, SLOW, SLOW, START);
	for (unsigned i = 1; i <= 40; i++)
		assert_has(one, i % 4 == 0, SLOW, START + i);
}

static void a_lower_rate_leaves_no_debt(void **state)
{
	(void)state;
	assert_has(one, 1000 * RATE, 1000 * RATE, START);
	assert_has(one, 0, RATE, START);
	assert_has(one, RATE / 2, RATE, START + SECOND / 2);
	assert_has(one, RATE, 2 * RATE, START + SECOND / 2);
}

static void an_earlier_tick_regains_nothing(void **state)
{
	(void)state;
	assert_has(one, RATE, RATE, START);
	assert_has(one, 0, RATE, START - 1);
	assert_has(one, 0, RATE, START);
	assert_has(one, RATE / SECOND, RATE, START + 1);
}

static void ticks_wrap_and_pause_for_weeks(void **state)
{
	(void)state;
	assert_has(one, RATE, RATE, UINT32_MAX - SECOND / 4 + 1);
	assert_has(one, RATE / 2, RATE, SECOND / 4);
	assert_has(one, RATE, RATE, 3u << 30);
}

static void agrees_with_a_token_bucket(void **state)
{
	(void)state;
	unsigned seed = 1, tokens = RATE, refused = 0;
	uint32_t tick = START;
	for (unsigned i = 0; i < 100000; i++) {
		const unsigned pause =
			rand_r(&seed) % 5000 == 0 ? SECOND : (unsigned)rand_r(&seed) % 12;
		const unsigned bytes = (unsigned)rand_r(&seed) % 1500;
		tick += pause;
		tokens += pause * (RATE / SECOND);
		tokens = tokens < RATE ? tokens : RATE;
		assert_int_equal(
			byte_budget_spend(&budget, one, bytes, RATE, tick), bytes <= tokens);
		if (bytes <= tokens)
			tokens -= bytes;
		else
			refused++;
	}
	assert_in_range(refused, 1000, 50000);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_slot_regains_up_to_a_second, begin, end),
		cmocka_unit_test_setup_teardown(less_than_a_byte_a_tick_adds_up, begin, end),
		cmocka_unit_test_setup_teardown(a_lower_rate_leaves_no_debt, begin, end),
		cmocka_unit_test_setup_teardown(an_earlier_tick_regains_nothing, begin, end),
		cmocka_unit_test_setup_teardown(ticks_wrap_and_pause_for_weeks, begin, end),
		cmocka_unit_test_setup_teardown(agrees_with_a_token_bucket, begin, end),
	};
	dpdk_env_start();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
