// SPDX-License-Identifier: BSD-3-Clause
// Secret files, secrets and rates as people write them give the clean result, or name the cause.
#include "tests/unit/fixtures/config_text.h"

#include <errno.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define REST   DATAPLANE ADDRESS "[turn]\nauth = rest\n"
#define SECRET "5f1d0c9b7a3e48e2a6c4"

static struct config *with_file(const char *first, const char *second)
{
	char text[256];
	const int fd = memfd_create("secrets", 0);
	assert_int_equal(fchmod(fd, 0600), 0);
	assert_true(dprintf(fd, "%s\r\n%s", first, second) > 0);
	snprintf(text, sizeof(text), REST "secret-file = /proc/self/fd/%d\n", fd);
	struct config *config = parse(text);
	config_read_secrets(config);
	close(fd);
	return config;
}

// Expects a first warning with these words, or none for NULL. Frees the configuration.
static void expect_warning(struct config *config, const char *input, const char *words)
{
	char text[CONFIG_WARNING_SIZE] = "";
	const bool warns = config_warning(config, 0, text);
	if (strstr(text, SECRET) || (words ? !strstr(text, words) : warns))
		fail_msg("%s: \"%s\"", input, text);
	config_free(config);
}

static void comments_are_no_secrets(void **state)
{
	(void)state;
	static const char *const rows[][2] = {{"; comment"}, {"# comment"}, {"#old"}, {" ;\tnote"},
		{"// the new secret"}, {"-- old"}, {"/* old */"}, {"---"}, {"{"}, {";"},
		{";comment", "line 1 is skipped"}, {";rotated-on-2026-01-01", "skipped"},
		{"REM old", "skipped"}, {"[turn]", "skipped"}, {"TURN secrets:", "skipped"},
		{"TURN_KEY=", "skipped"}, {"-----BEGIN KEY-----", "skipped"}};
	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
		struct config *config = with_file(rows[i][0], SECRET);
		assert_string_equal(config->turn.secrets[0], SECRET);
		assert_int_equal(config->turn.secret_count, 1);
		expect_warning(config, rows[i][0], rows[i][1]);
	}
	expect_warning(with_file("; put the secret here", ""), "alone", "only comments");
}

static void doubtful_secrets_stay_valid(void **state)
{
	(void)state;
	static const char *const rows[][2] = {{SECRET}, {SECRET "=="}, {"/" SECRET "="},
		{"KEY=" SECRET, "line 1 begins with NAME="}, {"export KEY='" SECRET "'", "NAME="},
		{"\u201c" SECRET "\u201d", "quotes"}, {"`" SECRET "`", "quotes"},
		{"\x93" SECRET "\x94", "ASCII"}, {SECRET " ; new", "several words"},
		{"key: " SECRET, "several words"}, {SECRET ",", "comma"},
		{"${TURN_SHARED_SECRET}", "variable"}, {";" SECRET, "like a comment"},
		{"//" SECRET, "like a comment"}};
	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
		struct config *config = with_file(rows[i][0], "another-long-secret");
		assert_string_equal(config->turn.secrets[0], rows[i][0]);
		expect_warning(config, rows[i][0], rows[i][1]);
	}
	expect_warning(with_file(";the-only-word-in-its-file", ""), "alone", "a valid secret");
}

static void doubtful_values_name_their_cause(void **state)
{
	(void)state;
	static const char *const rows[][2] = {{"bandwidth = 1.000Mbit", "is read as 1Mbit"},
		{"tenant = a secret=a" SECRET " bandwidth=12.500kbit", "write 12500kbit"},
		{"bandwidth = 0.125Mbit"}, {"bandwidth = 1.25Mbit"}, {"bandwidth = 1000.125Mbit"},
		{"secret = KEY=" SECRET, "NAME="}, {"secret = \"KEY=" SECRET "\""},
		{"secret = ${TURN_SHARED_SECRET}", "variable"}, {"secret = \"; " SECRET "\""}};
	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
		char text[512];
		snprintf(text, sizeof(text), REST "secret = " SECRET "\n%s\n", rows[i][0]);
		expect_warning(parse(text), rows[i][0], rows[i][1]);
	}
}

static void a_comment_is_no_value(void **state)
{
	(void)state;
	static const char *const texts[] = {REST "secret = ; fill this in\n",
		REST "secret = # fill this in\n",
		DATAPLANE ADDRESS "[turn]\nauth = static\nuser = a: # fill this in\n"};
	for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++) {
		char error[CONFIG_ERROR_SIZE];
		struct config *config;
		assert_int_equal(config_parse(texts[i], "f", &config, error), -EINVAL);
		assert_non_null(strstr(error, "a comment stands"));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(comments_are_no_secrets),
		cmocka_unit_test(doubtful_secrets_stay_valid),
		cmocka_unit_test(doubtful_values_name_their_cause),
		cmocka_unit_test(a_comment_is_no_value),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
