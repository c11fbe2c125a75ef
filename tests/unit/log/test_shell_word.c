// SPDX-License-Identifier: BSD-3-Clause
// Quoted names, judged by a real shell.
#include "lib/log/shell_word.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

// Asserts that a shell reads `word` as the one argument `text`.
static void expect_argument(const char *word, const char *text)
{
	char command[2 * SHELL_WORD_SIZE], expected[SHELL_WORD_SIZE], got[SHELL_WORD_SIZE] = "";

	snprintf(command, sizeof(command), "printf '<%%s>' %s", word);
	snprintf(expected, sizeof(expected), "<%s>", text);
	FILE *shell = popen(command, "r"); // NOLINT(cert-env33-c): the shell is the judge
	assert_non_null(shell);
	assert_true(fread(got, 1, sizeof(got) - 1, shell) > 0);
	assert_int_equal(pclose(shell), 0);
	assert_string_equal(got, expected);
}

static void a_shell_reads_each_name_as_it_was(void **state)
{
	static const char *const names[] = {"", "two words", "o'neill", "''", "\"a\"", "$HOME",
		"`id`", "$(id)", "a\\b", "*", "~", "#a", "a;b", "a\nb", "[::1]", "Zoë 李", "-x"};
	char all[256] = "";

	(void)state;
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		expect_argument(SHELL_WORD(names[i]), names[i]);
	for (size_t i = 1; i < sizeof(all); i++)
		all[i - 1] = (char)i;
	expect_argument(SHELL_WORD(all), all);
}

static void plain_text_gets_no_quotes(void **state)
{
	(void)state;
	assert_string_equal(SHELL_WORD("17:bob@a-b_c.org"), "17:bob@a-b_c.org");
	assert_string_equal(SHELL_PATH("/etc/a.conf"), "/etc/a.conf");
	assert_string_equal(SHELL_WORD("=a"), "'=a'");
}

static void a_path_begins_no_option(void **state)
{
	(void)state;
	expect_argument(SHELL_PATH("-rf"), "./-rf");
	expect_argument(SHELL_PATH("-r f"), "./-r f");
}

static void a_long_text_is_never_cut(void **state)
{
	char text[SHELL_WORD_SIZE] = "";

	(void)state;
	for (size_t length = 1; length < sizeof(text); length++) {
		text[length - 1] = '\'';
		const char *word = SHELL_WORD(text);
		if (4 * length + 2 < SHELL_WORD_SIZE)
			assert_int_equal(strlen(word), 4 * length + 2);
		else
			assert_string_equal(word, "TOO-LONG");
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_shell_reads_each_name_as_it_was),
		cmocka_unit_test(plain_text_gets_no_quotes),
		cmocka_unit_test(a_path_begins_no_option),
		cmocka_unit_test(a_long_text_is_never_cut),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
