// SPDX-License-Identifier: BSD-3-Clause
// How long relaycall waits for a relay that keeps letters, and how often it asks meanwhile.
#include "endpoint/client/mailbox/mail_patience.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

enum { START = 5000, FILE = 1 << 20 };

static struct mail_patience begun(unsigned usual_ms)
{
	struct mail_patience p = {.usual_ms = usual_ms};
	mail_patience_begin(&p, START, false);
	return p;
}

// Until the relay is given up, if it answers no more; how many tries that were.
static uint64_t silence(struct mail_patience *p, uint64_t now_ms, uint64_t done, unsigned *tries)
{
	const uint64_t begin = now_ms;
	int64_t after;
	for (*tries = 0; (after = mail_patience_silent(p, now_ms, done)) >= 0; (*tries)++)
		now_ms += (uint64_t)after;
	return now_ms - begin;
}

static void a_relay_that_never_answered_gets_the_usual_time(void **state)
{
	(void)state;
	unsigned tries;
	struct mail_patience p = begun(10000), hurry = begun(1);
	assert_int_equal(silence(&p, START, 0, &tries), 1000 + 2000 + 4000);
	assert_int_equal(tries, 3);
	assert_int_equal(silence(&hurry, START, 0, &tries), 0);
}

static void a_second_relay_is_tried_soon(void **state)
{
	(void)state;
	unsigned tries;
	struct mail_patience p = {.usual_ms = 60000};
	mail_patience_begin(&p, START, true);
	assert_int_equal(silence(&p, START, 0, &tries), 1000 + 2000);
	mail_patience_heard(&p, START);
	assert_in_range(silence(&p, START, 0, &tries), 30000, 60000);
}

static void a_file_waits_for_ten_minutes(void **state)
{
	(void)state;
	unsigned tries;
	struct mail_patience line = begun(1), file = begun(1);
	mail_patience_heard(&line, START + 100);
	mail_patience_heard(&file, START + 100);
	assert_in_range(silence(&line, START + 100, 0, &tries), 30000, 60000);
	assert_in_range(silence(&file, START + 100, FILE, &tries), 570000, 600000);
	assert_in_range(tries, 20, 30); // every half minute in the end
}

static void an_answer_begins_everything_anew(void **state)
{
	(void)state;
	struct mail_patience p = begun(1);
	mail_patience_heard(&p, START);
	for (unsigned i = 0; i < 4; i++) {
		assert_false(mail_patience_is_long(&p));
		assert_int_equal(mail_patience_silent(&p, START, FILE), 1000 << i);
	}
	assert_true(mail_patience_is_long(&p));
	mail_patience_heard(&p, START + 15000);
	assert_false(mail_patience_is_long(&p));
	assert_int_equal(mail_patience_silent(&p, START + 15000, FILE), 1000);
}

static void a_busy_relay_gets_the_rest_of_a_file_within_hours(void **state)
{
	(void)state;
	struct mail_patience p = begun(1);
	mail_patience_heard(&p, START);
	unsigned minutes = 0;
	while (mail_patience_busy(&p, START + minutes * 60000, FILE, 60, true) == 60000) {
		assert_true(p.put_off);
		minutes++;
	}
	assert_int_equal(minutes, 120);
	assert_false(p.put_off);
	// With more of it there, the time counts anew.
	assert_int_equal(mail_patience_busy(&p, START + 7200000, FILE + 1, 60, true), 60000);
}

static void a_busy_relay_is_not_waited_for_with_a_line(void **state)
{
	(void)state;
	struct mail_patience p = begun(1);
	mail_patience_heard(&p, START);
	assert_int_equal(mail_patience_busy(&p, START, 0, 5, false), 5000);
	assert_int_equal(mail_patience_busy(&p, START, 0, 3600, false), MAIL_PATIENCE_OVER);
	assert_false(p.put_off);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_relay_that_never_answered_gets_the_usual_time),
		cmocka_unit_test(a_second_relay_is_tried_soon),
		cmocka_unit_test(a_file_waits_for_ten_minutes),
		cmocka_unit_test(an_answer_begins_everything_anew),
		cmocka_unit_test(a_busy_relay_gets_the_rest_of_a_file_within_hours),
		cmocka_unit_test(a_busy_relay_is_not_waited_for_with_a_line),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
