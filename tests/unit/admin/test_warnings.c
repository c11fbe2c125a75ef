// SPDX-License-Identifier: BSD-3-Clause
// The list of warnings, and what of it is new to the log.
#include "controlplane/admin/warnings.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <stdio.h>
#include <string.h>

static struct warnings_log known;
static char told[1024];

static void tell(void *context, const struct admin_warning *warning, bool gone)
{
	size_t length = strlen(told);
	(void)context;
	snprintf(told + length, sizeof(told) - length, "%c%u %s;", gone ? '-' : '+',
		warning->priority, warning->text);
}

// One look at the node, which has these warnings (a NULL ends them). Returns what was logged.
static const char *look(const char *first, ...)
{
	struct warnings now = {0};
	va_list rest;
	va_start(rest, first);
	for (const char *text = first; text; text = va_arg(rest, const char *))
		status_warn(&now, "%s", text);
	va_end(rest);
	told[0] = 0;
	warnings_log_update(&known, &now, tell, NULL);
	assert_int_equal(now.count, 0);
	return told;
}

static int begin(void **state)
{
	(void)state;
	look(NULL);
	return 0;
}

static int forget(void **state)
{
	(void)state;
	warnings_log_clear(&known);
	return 0;
}

static void test_logged_once_and_once_when_gone(void **state)
{
	(void)state;
	look("eth0 is down", NULL);
	assert_string_equal(look("eth0 is down", NULL), "+4 eth0 is down;");
	for (int i = 0; i < 5; i++)
		assert_string_equal(look("eth0 is down", NULL), "");
	assert_string_equal(look(NULL), "");
	assert_string_equal(look(NULL), "-4 eth0 is down;");
	assert_string_equal(look(NULL), "");
}

static void test_what_is_wrong_at_start_is_logged_at_once(void **state)
{
	forget(state);
	assert_string_equal(look("eth0 is down", NULL), "+4 eth0 is down;");
	assert_string_equal(look("eth0 is down", NULL), "");
}

static void test_what_comes_and_goes_is_no_line(void **state)
{
	(void)state;
	for (int i = 0; i < 4; i++) {
		assert_string_equal(look("eth0 is down", NULL), "");
		assert_string_equal(look(NULL), "");
	}
	look("eth0 is down", NULL);
	look("eth0 is down", NULL);
	for (int i = 0; i < 4; i++) {
		assert_string_equal(look(NULL), "");
		assert_string_equal(look("eth0 is down", NULL), "");
	}
}

static void test_a_count_that_changes_is_not_logged_again(void **state)
{
	(void)state;
	look("refused 8 links", "may take (40) ports: add 1-2", NULL);
	assert_string_equal(look("refused 9 links", "may take (4) ports: add 1-2", NULL),
		"+4 refused 9 links;+4 may take (4) ports: add 1-2;");
	assert_string_equal(look("refused 10000 links", "may take (1) ports: add 1-2", NULL), "");
}

static void test_names_with_numbers_are_told_apart(void **state)
{
	(void)state;
	look("eth0 is down", "10.0.0.5 is missing", NULL);
	look("eth0 is down", "10.0.0.5 is missing", NULL);
	look("eth1 is down", "10.0.0.6 is missing", NULL);
	assert_string_equal(look("eth1 is down", "10.0.0.6 is missing", NULL),
		"-4 eth0 is down;-4 10.0.0.5 is missing;"
		"+4 eth1 is down;+4 10.0.0.6 is missing;");
}

static void test_several_that_differ_in_a_number_only(void **state)
{
	(void)state;
	look("secret 1 is short", "secret 2 is short", NULL);
	assert_string_equal(look("secret 1 is short", "secret 2 is short", NULL),
		"+4 secret 1 is short;+4 secret 2 is short;");
	assert_string_equal(look("secret 1 is short", "secret 2 is short", NULL), "");
}

static void test_what_passes_by_itself_is_not_logged(void **state)
{
	(void)state;
	for (int i = 0; i < 3; i++) {
		struct warnings now = {0};
		status_warn_priority(&now, LOG_INFO, "being counted");
		status_warn_priority(&now, LOG_ERR, "no dataplane");
		assert_int_equal(now.count, 2);
		told[0] = 0;
		warnings_log_update(&known, &now, tell, NULL);
		assert_string_equal(told, i == 1 ? "+3 no dataplane;" : "");
	}
}

static void test_as_many_as_there_are(void **state)
{
	struct warnings now = {0};
	char text[2000];
	(void)state;
	memset(text, 'x', sizeof(text) - 1);
	text[sizeof(text) - 1] = 0;
	for (unsigned i = 0; i < 1000; i++)
		status_warn(&now, "%u %s", i, text);
	assert_int_equal(now.count, 1000);
	assert_int_equal(strlen(now.list[999].text), sizeof(now.list[999].text) - 1);
	assert_memory_equal(now.list[999].text, "999 x", 5);
	warnings_clear(&now);
}

int main(void)
{
#define CLEAN(test) cmocka_unit_test_setup_teardown(test, begin, forget)
	const struct CMUnitTest tests[] = {
		CLEAN(test_logged_once_and_once_when_gone),
		CLEAN(test_what_is_wrong_at_start_is_logged_at_once),
		CLEAN(test_what_comes_and_goes_is_no_line),
		CLEAN(test_a_count_that_changes_is_not_logged_again),
		CLEAN(test_names_with_numbers_are_told_apart),
		CLEAN(test_several_that_differ_in_a_number_only),
		CLEAN(test_what_passes_by_itself_is_not_logged),
		CLEAN(test_as_many_as_there_are),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
