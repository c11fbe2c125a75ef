// SPDX-License-Identifier: BSD-3-Clause
// Lines of the log as systemd's journal gets them, and as everybody else does.
#include "lib/log/log.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

__attribute__((format(printf, 2, 3))) static void say(int priority, const char *format, ...)
{
	va_list arguments;
	va_start(arguments, format);
	log_line("relay", priority, format, arguments);
	va_end(arguments);
}

// What two lines look like on a standard error that systemd connected, or did not.
static void assert_logged(bool journal, const char *expected)
{
	char text[256] = "", stream[64];
	struct stat own;
	int kept = dup(STDERR_FILENO);
	FILE *file = tmpfile();
	assert_non_null(file);
	assert_int_equal(fstat(fileno(file), &own), 0);
	snprintf(stream, sizeof(stream), "%llu:%llu", (unsigned long long)own.st_dev,
		(unsigned long long)own.st_ino + !journal);
	setenv("JOURNAL_STREAM", stream, 1);
	dup2(fileno(file), STDERR_FILENO);
	say(LOG_WARNING, "%d ports", 2);
	say(LOG_INFO, "serving");
	dup2(kept, STDERR_FILENO);
	close(kept);
	assert_int_equal(fseek(file, 0, SEEK_SET), 0);
	assert_true(fread(text, 1, sizeof(text) - 1, file) > 0);
	fclose(file);
	assert_string_equal(text, expected);
}

static void test_the_journal_gets_priorities(void **state)
{
	(void)state;
	assert_logged(true, "<4>relay: 2 ports\n<6>relay: serving\n");
}

// A terminal, a file, a pipe: also those of a shell that itself was started by systemd.
static void test_others_do_not(void **state)
{
	(void)state;
	assert_logged(false, "relay: 2 ports\nrelay: serving\n");
}

static void test_less_urgent_lines_are_left_out(void **state)
{
	(void)state;
	log_limit(LOG_WARNING);
	assert_logged(false, "relay: 2 ports\n");
	log_limit(LOG_INFO);
	assert_logged(false, "relay: 2 ports\nrelay: serving\n");
}

// What a daemon finds that was started without standard descriptors, and whose reader goes.
static int begin_without_descriptors(void)
{
	int ends[2];
	for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
		close(fd);
	log_begin();
	if (pipe(ends) != 0 || ends[0] <= STDERR_FILENO)
		return 1;
	close(ends[0]);
	dup2(ends[1], STDERR_FILENO);
	say(LOG_WARNING, "nobody reads this");
	return 0;
}

static void test_a_daemon_needs_no_reader(void **state)
{
	int status;
	(void)state;
	const pid_t child = fork();
	if (child == 0)
		_exit(begin_without_descriptors());
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_int_equal(status, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_journal_gets_priorities),
		cmocka_unit_test(test_others_do_not),
		cmocka_unit_test(test_less_urgent_lines_are_left_out),
		cmocka_unit_test(test_a_daemon_needs_no_reader),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
