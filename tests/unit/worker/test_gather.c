// SPDX-License-Identifier: BSD-3-Clause
// How long packets gather, on a made-up clock of 1,000 ticks a microsecond.
#include "lib/rate/gather.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { US = 1000, BUDGET_US = 200, LATE_US = 30 };

struct load {
	struct gather gather;
	uint64_t now, packets;
	uint64_t naps, wakes; // how the worker rested: for a while, or until the next packet
	uint64_t longest, most_taken; // that a packet waited; that were there after a nap
};

static void begin(struct load *load, unsigned budget_us)
{
	*load = (struct load){.now = 77 * US};
	gather_allow(&load->gather, US, budget_us);
}

// A packet every `gap` ticks; taking them costs no time, and naps last longer than asked.
static void run(struct load *load, uint64_t gap, uint64_t us)
{
	uint64_t next = load->now + gap, end = load->now + us * US;
	while (load->now < end) {
		uint64_t length = gather_sleep_time(&load->gather, load->now, load->packets);
		uint64_t taken = 0, from = load->now;
		if (length == 0) {
			load->wakes++;
			load->now = next;
		} else {
			load->naps++;
			load->now += length + LATE_US * US;
			gather_record_nap(&load->gather, length, load->now - from);
		}
		for (; next <= load->now; next += gap, taken++)
			load->longest =
				load->now - next > load->longest ? load->now - next : load->longest;
		load->most_taken = taken > load->most_taken ? taken : load->most_taken;
		load->packets += taken;
	}
}

static void test_few_packets_wake(void **state)
{
	(void)state;
	struct load load;
	for (uint64_t rate = 10; rate < 10000; rate += rate / 2) {
		begin(&load, BUDGET_US);
		run(&load, 1000000 * US / rate, 1000000);
		assert_int_equal(load.naps, 0);
		assert_int_equal(load.longest, 0);
	}
}

static void test_many_gather(void **state)
{
	(void)state;
	struct load load;
	for (uint64_t rate = 12000; rate <= 1000000 / BUDGET_US * GATHER_MOST; rate += rate / 2) {
		begin(&load, BUDGET_US);
		run(&load, 1000000 * US / rate, 1000000);
		// Nearly all of the time, 200 us at once.
		assert_in_range(load.naps, 4500, 6000);
		assert_in_range(load.wakes, 1, 2 * rate * GATHER_WINDOW_US / 1000000);
	}
}

// Relaying many takes long as well, so they do not use up the budget.
static void test_the_more_come_the_shorter_they_wait(void **state)
{
	(void)state;
	struct load load;
	for (uint64_t rate = 300000; rate <= 1000000; rate += 100000) {
		uint64_t gap = 1000000 * US / rate;
		begin(&load, BUDGET_US);
		run(&load, gap, 3000);
		load.longest = 0;
		run(&load, gap, 100000);
		assert_in_range(load.longest, 1, (GATHER_MOST + 1) * gap + LATE_US * US);
	}
}

// Once the worker has learnt how late its naps are.
static void test_no_packet_waits_longer_than_allowed(void **state)
{
	(void)state;
	struct load load;
	for (unsigned budget_us = 50; budget_us <= 1000; budget_us += 50) {
		begin(&load, budget_us);
		run(&load, 2 * US, 10000);
		load.longest = 0;
		run(&load, 2 * US, 10000);
		assert_in_range(load.longest, 1, (budget_us + 1) * US);
	}
}

static void test_no_ring_fills(void **state)
{
	(void)state;
	struct load load;
	begin(&load, 1000);
	for (uint64_t gap = 10 * US; gap >= 100; gap /= 2) {
		run(&load, gap, 3000);
		load.most_taken = 0;
		run(&load, gap, 3000);
		assert_in_range(load.most_taken, 1, GATHER_MOST + LATE_US * US / gap + 1);
	}
}

static void test_the_end_of_a_load_is_noticed(void **state)
{
	(void)state;
	struct load load;
	begin(&load, BUDGET_US);
	run(&load, 2 * US, 10000);
	// Packets of the load still count for the first one after it, for no other.
	run(&load, 2 * GATHER_WINDOW_US * US, 2 * GATHER_WINDOW_US);
	load.naps = 0;
	run(&load, 2 * GATHER_WINDOW_US * US, 100000);
	assert_int_equal(load.naps, 0);
}

static void test_without_a_budget_nothing_waits(void **state)
{
	(void)state;
	struct load load;
	begin(&load, 0);
	run(&load, 2 * US, 10000);
	assert_int_equal(load.naps, 0);
}

// The machine may stand still for milliseconds: that is no reason to nap for shorter ever after.
static void test_a_pause_of_the_machine(void **state)
{
	(void)state;
	struct load load;
	begin(&load, BUDGET_US);
	run(&load, 10 * US, 10000);
	uint64_t before = gather_sleep_time(&load.gather, load.now, load.packets);
	gather_record_nap(&load.gather, before, 50000 * US);
	assert_in_range(gather_sleep_time(&load.gather, load.now, load.packets),
		BUDGET_US * US / GATHER_SHORTEST, before);
	run(&load, 10 * US, 20000);
	assert_in_range(
		gather_sleep_time(&load.gather, load.now, load.packets), before - US, before + US);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_few_packets_wake),
		cmocka_unit_test(test_many_gather),
		cmocka_unit_test(test_the_more_come_the_shorter_they_wait),
		cmocka_unit_test(test_no_packet_waits_longer_than_allowed),
		cmocka_unit_test(test_no_ring_fills),
		cmocka_unit_test(test_the_end_of_a_load_is_noticed),
		cmocka_unit_test(test_without_a_budget_nothing_waits),
		cmocka_unit_test(test_a_pause_of_the_machine),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
