// SPDX-License-Identifier: BSD-3-Clause
// The queue of the drivers' messages, on a virtual clock.
#include "lib/log/driver_log.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <syslog.h>

#include <cmocka.h>

static struct driver_log queue;

static int empty(void **)
{
	queue = (struct driver_log){};
	return 0;
}

static void add(const char *text, uint64_t now_ms)
{
	driver_log_add(&queue, text, strlen(text), LOG_ERR, false, now_ms);
}

static const char *next(uint64_t now_ms)
{
	static struct driver_log_line line;
	return driver_log_next(&queue, now_ms, &line) ? line.text : "";
}

static void repeats_are_counted_and_crowd_nothing_out(void **)
{
	for (unsigned i = 0; i < 1000; i++)
		add("no buffer\n", 0);
	add("the queue has stopped\n\nreset it", 100);
	assert_string_equal(next(DRIVER_LOG_DELAY_MS - 1), "");
	assert_string_equal(next(1000), "no buffer");
	assert_string_equal(next(1000), "the queue has stopped");
	assert_string_equal(next(1000), "reset it");
	add("no buffer\n", 2000);
	assert_string_equal(next(DRIVER_LOG_PERIOD_MS - 1), "");
	assert_string_equal(next(70000), "no buffer (1000 more times)");
	assert_string_equal(next(70000), "");
	add("no buffer\n", 70000);
	assert_string_equal(next(71000), "no buffer");
}

static void an_endless_flood_gives_few_lines_each_minute(void **)
{
	unsigned lines[10] = {}, notes = 0;
	char text[32];
	for (unsigned ms = 0; ms < 10 * DRIVER_LOG_PERIOD_MS; ms += 50) {
		snprintf(text, sizeof(text), "message %u", ms);
		add(text, ms);
		for (const char *line; *(line = next(ms)); lines[ms / DRIVER_LOG_PERIOD_MS]++)
			notes += strstr(line, "the rate limit left out") != nullptr;
	}
	for (unsigned minute = 0; minute < 10; minute++)
		assert_in_range(lines[minute], DRIVER_LOG_SLOTS, DRIVER_LOG_SLOTS + 1);
	assert_in_range(notes, 8, 9);
}

static void only_quoted_messages_are_withdrawn(void **)
{
	add("no interrupts\nlink down\n", 0);
	driver_log_withdraw(&queue, "probing;no interrupts");
	assert_string_equal(next(UINT64_MAX), "link down");
	assert_string_equal(next(UINT64_MAX), "");
}

static void addresses_and_the_numbers_of_workers_are_hidden(void **)
{
	static const struct {
		bool handles_packets;
		const char *text, *shown;
	} rows[] = {
		{false, "i40e: 0000:3b:00.0: queue 3: -22.", "i40e: 0000:3b:00.0: queue 3: -22."},
		{false, "from 192.0.2.1:3478 to [2001:db8::1]", "from # to [#]"},
		{false, "a:b:c:d:e:f:1:2, ::1, 02:00:5e:10:00:01", "#, #, #"},
		{false, "one\rtwo\x1b[0m\xff\t", "one two [0m"},
		{true, "i40e_xmit(): bad len=1200, add a 0x1F", "i40e_xmit(): bad len=#, add a #"},
		{true, "dump c0 00 be ef c0000201", "dump # # # # #"},
	};
	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
		driver_log_add(&queue, rows[i].text, strlen(rows[i].text), LOG_ERR,
			rows[i].handles_packets, 0);
		assert_string_equal(next(1000), rows[i].shown);
	}
}

static void a_cut_leaves_no_half_address(void **)
{
	char text[2 * DRIVER_LOG_TEXT_SIZE];
	snprintf(text, sizeof(text), "%*s 192.0.2.1", (int)DRIVER_LOG_TEXT_SIZE - 9, "from");
	add(text, 0);
	assert_string_equal(strrchr(next(1000), ' '), " from");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(repeats_are_counted_and_crowd_nothing_out, empty),
		cmocka_unit_test_setup(an_endless_flood_gives_few_lines_each_minute, empty),
		cmocka_unit_test_setup(only_quoted_messages_are_withdrawn, empty),
		cmocka_unit_test_setup(addresses_and_the_numbers_of_workers_are_hidden, empty),
		cmocka_unit_test_setup(a_cut_leaves_no_half_address, empty),
	};
	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
