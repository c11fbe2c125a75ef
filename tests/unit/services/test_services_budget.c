// SPDX-License-Identifier: BSD-3-Clause
// What a source network has left at the relay runs out with time, however it came: in one piece, or
// in many small ones.
#include "services/budget.h"

#include <setjmp.h>
#include <sodium.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { HOUR = 3600, BEGIN = 1000000, DAY_KIB = 24 << 20, FULL = 1 << 30 };

static const uint64_t one = 7, other = 8;

static int begin(void **state)
{
	static struct budget budget;
	*state = &budget;
	return budget_open(&budget, 1 << 10);
}

static int end(void **state)
{
	budget_close(*state);
	return 0;
}

static void test_runs_out(void **state)
{
	struct budget *budget = *state;
	const uint32_t rate = 1 << 20; // a GiB an hour
	budget_pour(budget, &one, sizeof(one), BEGIN, rate, DAY_KIB);
	assert_int_equal(budget_level(budget, &one, sizeof(one), BEGIN, rate), DAY_KIB);
	assert_int_equal(budget_level(budget, &other, sizeof(other), BEGIN, rate), 0);
	assert_int_equal(budget_level(budget, &one, sizeof(one), BEGIN + HOUR, rate), 23 << 20);
	assert_int_equal(budget_level(budget, &one, sizeof(one), BEGIN - HOUR, rate), DAY_KIB);
	assert_int_equal(budget_level(budget, &one, sizeof(one), BEGIN + 24 * HOUR, rate), 0);
	budget_pour(budget, &one, sizeof(one), BEGIN + HOUR, rate, -(22 << 20));
	assert_int_equal(budget_level(budget, &one, sizeof(one), BEGIN + HOUR, rate), 1 << 20);
	budget_pour(budget, &one, sizeof(one), BEGIN + HOUR, rate, -(2 << 20));
	assert_int_equal(budget_level(budget, &one, sizeof(one), BEGIN + HOUR, rate), 0);
}

// Asking often gets no more through: no more runs out than in one piece, and at least half.
static void test_in_pieces(void **state)
{
	struct budget *budget = *state;
	for (uint32_t rate = 1024; rate <= 1 << 19; rate *= 8) {
		uint64_t poured = FULL;
		uint32_t now = BEGIN;
		budget_pour(budget, &rate, sizeof(rate), now, rate, FULL); // so it is never empty
		for (unsigned i = 0; i < 3000; i++) {
			const uint32_t amount = randombytes_uniform(64);
			now += randombytes_uniform(3);
			budget_pour(budget, &rate, sizeof(rate), now, rate, (int32_t)amount);
			poured += amount;
		}
		const uint64_t exact = poured - (uint64_t)(now - BEGIN) * rate / HOUR;
		const uint32_t level = budget_level(budget, &rate, sizeof(rate), now, rate);
		assert_in_range(level, exact, exact + (poured - exact) / 2 + 1);
	}
}

static bool is_empty(const struct budget *budget)
{
	return sodium_is_zero((const uint8_t *)budget->places,
		(budget->mask + (size_t)1) * sizeof(*budget->places));
}

static void test_nothing_is_kept(void **state)
{
	struct budget *budget = *state;
	const uint32_t rate = 1 << 20;
	for (uint64_t who = 0; who < 100; who++) {
		budget_pour(budget, &who, sizeof(who), BEGIN, rate, 1);
		budget_use(budget, &who, sizeof(who), BEGIN, BEGIN + 9, 1);
	}
	assert_false(is_empty(budget));
	for (unsigned i = 0; i < 70; i++)
		budget_sweep(budget, BEGIN + 10 + i, i % 2 ? rate : 0);
	assert_true(is_empty(budget));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_runs_out, begin, end),
		cmocka_unit_test_setup_teardown(test_in_pieces, begin, end),
		cmocka_unit_test_setup_teardown(test_nothing_is_kept, begin, end),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
