// SPDX-License-Identifier: BSD-3-Clause
// A thread of the front naps only under load, within the workers' budget, and never with a backlog.
#include "tests/unit/fixtures/front_world.h"

// Returns the nap in microseconds after 100 turns, each with so many datagrams.
static uint64_t nap_after(uint32_t latency_us, unsigned datagrams, uint64_t turn_us, bool backlog)
{
	struct front front = {.links.latency_us = latency_us};
	uint64_t length = 0;
	for (uint64_t turn = 1; turn <= 100; turn++) {
		count_more(&front, turn % 2 ? FRONT_COUNT_received : FRONT_COUNT_sent, datagrams);
		front.nap.backlog = backlog;
		length = nap_length(&front, turn * turn_us * 1000);
	}
	assert_int_equal(nap_length(&front, 100 * turn_us * 1000), 0); // an empty turn
	return length / 1000;
}

static void test_budget(void **state)
{
	(void)state;
	assert_int_equal(nap_after(200, 1, 50, false), 200);
	assert_int_equal(nap_after(0, 1, 50, false), 0);
	assert_int_equal(nap_after(UINT32_MAX, 1, 50, false), 1000);
}

static void test_few_datagrams_never_wait(void **state)
{
	(void)state;
	assert_int_equal(nap_after(200, 1, 150, false), 0);
}

static void test_backlog(void **state)
{
	(void)state;
	assert_int_equal(nap_after(200, 1, 50, true), 0);
	assert_int_equal(nap_after(200, LOOP_BATCH, 5000, false), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_budget),
		cmocka_unit_test(test_few_datagrams_never_wait),
		cmocka_unit_test(test_backlog),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
