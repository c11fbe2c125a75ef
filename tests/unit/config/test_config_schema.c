// SPDX-License-Identifier: BSD-3-Clause
// The table of keys: each row is complete, and the parser and the printer do what it says. A new
// row is tested here without a line of its own.
#include "lib/config/difference.h"
#include "lib/config/printer.h"
#include "tests/unit/fixtures/config_text.h"

#include <sodium.h>

#include <stdlib.h>
#include <string.h>

struct printed {
	struct config_printer printer;
	char text[CONFIG_PRINTED_SIZE];
};

static void keep_text(struct config_printer *out, const char *text)
{
	config_append(((struct printed *)out)->text, "%s", text);
}

static void keep_number(struct config_printer *out, unsigned number)
{
	config_append(((struct printed *)out)->text, "%u", number);
}

static void assert_printed(unsigned key, const struct config *config, const char *expected)
{
	struct printed printed = {
		.printer = {keep_text, keep_number, NULL, net_address_format, net_endpoint_format}};

	config_print_key(config_key_row(key), config, &printed.printer);
	if (strcmp(printed.text, expected) != 0)
		fail_msg("[%s] %s is %s, not %s", config_key_section(key), config_key_name(key),
			printed.text, expected);
}

// Parses a file of this one line. Returns NULL if it is refused.
static struct config *parse_line(unsigned key, const char *value)
{
	char text[1024], error[CONFIG_ERROR_SIZE];
	struct config *config = NULL;
	unsigned line;

	snprintf(text, sizeof(text), "[%s]\n%s = %s\n", config_key_section(key),
		config_key_name(key), value);
	config_parse_incomplete(text, &config, &line, error);
	return config;
}

static void assert_taken(unsigned key, const char *value)
{
	struct config *config = parse_line(key, value);

	if (config == NULL)
		fail_msg(
			"[%s] %s refuses %s", config_key_section(key), config_key_name(key), value);
	assert_printed(key, config, value);
	config_free(config);
}

static void assert_refused(unsigned key, const char *value)
{
	if (parse_line(key, value) != NULL)
		fail_msg("[%s] %s takes %s", config_key_section(key), config_key_name(key), value);
}

static void test_each_row_is_complete(void **state)
{
	(void)state;
	for (unsigned key = 0; key < config_keys(); key++) {
		const struct config_key *row = config_key_row(key);
		const size_t size = row->value.size;
		assert_int_equal(config_key_at(row->value.offset), key);
		assert_non_null(row->help);
		// A line's key is looked up without its section, so keys of one name share the
		// mark.
		assert_int_equal(
			config_key_named(row->name, strlen(row->name))->secret, row->secret);
		assert_true(row->usual != NULL || row->example != NULL);
		if (row->type == CONFIG_TYPE_OWN)
			assert_true(row->parse != NULL && (row->print != NULL || row->secret) &&
				    row->values != NULL);
		else
			assert_false(row->repeatable);
		if (row->type == CONFIG_TYPE_NUMBER || row->type == CONFIG_TYPE_CHOICE)
			assert_true(size == 1 || size == 2 || size == 4);
	}
}

static void test_defaults_are_those_of_the_rows(void **state)
{
	struct config *config = config_usual();

	(void)state;
	for (unsigned key = 0; key < config_keys(); key++)
		if (config_key_row(key)->usual != NULL)
			assert_printed(key, config, config_key_row(key)->usual);
	config_free(config);
}

// An end that comes back as another number does not fit its member.
static void test_numbers_end_where_their_rows_say(void **state)
{
	(void)state;
	for (unsigned key = 0; key < config_keys(); key++) {
		const struct config_key *row = config_key_row(key);
		const long long ends[] = {row->least, row->most, row->least - 1LL, row->most + 1LL};
		for (unsigned i = 0; row->type == CONFIG_TYPE_NUMBER && i < 4; i++) {
			char number[32];
			snprintf(number, sizeof(number), "%lld", ends[i]);
			(i < 2 ? assert_taken : assert_refused)(key, number);
		}
	}
}

static void test_texts_end_where_their_rows_say(void **state)
{
	(void)state;
	for (unsigned key = 0; key < config_keys(); key++) {
		const struct config_key *row = config_key_row(key);
		char text[CONFIG_PRINTED_SIZE] = "";
		if (row->type != CONFIG_TYPE_WORD && row->type != CONFIG_TYPE_PATH)
			continue;
		memset(text, 'a', row->most);
		text[0] = row->type == CONFIG_TYPE_PATH ? '/' : 'a';
		assert_taken(key, text);
		text[row->most] = 'a';
		assert_refused(key, text);
	}
}

static void test_each_choice_is_taken_and_no_other(void **state)
{
	(void)state;
	for (unsigned key = 0; key < config_keys(); key++) {
		const struct config_choice *choices = config_key_row(key)->choices;
		if (choices == NULL)
			continue;
		for (unsigned i = 0; choices[i].name != NULL; i++)
			if (!config_choice_is_synonym(choices, i))
				assert_taken(key, choices[i].name);
		assert_refused(key, "perhaps");
	}
}

// The digests are those of version 0.2.0, whose dataplane may run beside a newer control plane.
static void test_digests_stay_the_same_between_versions(void **state)
{
	static const char *const known[][4] = {
		{"node", "run", "/run/edge", "64b9371b"},
		{"dataplane", "port", "memif:/run/x,id=1,queues=2,kernel=k", "75529664"},
		{"dataplane", "workers", "3", "74704aaf"},
		{"dataplane", "cores", "0,2-4", "79a6649b"},
		{"dataplane", "real-time", "yes", "d062c2d1"},
		{"address", "listen", "192.0.2.1, 2001:db8::1", "236c250d"},
		{"address", "port", "443", "1ce3744e"},
		{"guard", "unallocated", "drop", "02ecc750"},
	};
	const uint8_t secret[16] = {7};

	(void)state;
	for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
		const unsigned key = (unsigned)config_key_find(known[i][0], known[i][1]);
		struct config *config = parse_line(key, known[i][2]);
		uint8_t digest[CONFIG_DIGEST_SIZE];
		char text[9];
		config_key_digest(key, config, secret, digest);
		assert_string_equal(sodium_bin2hex(text, sizeof(text), digest, 4), known[i][3]);
		config_free(config);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_each_row_is_complete),
		cmocka_unit_test(test_defaults_are_those_of_the_rows),
		cmocka_unit_test(test_numbers_end_where_their_rows_say),
		cmocka_unit_test(test_texts_end_where_their_rows_say),
		cmocka_unit_test(test_each_choice_is_taken_and_no_other),
		cmocka_unit_test(test_digests_stay_the_same_between_versions),
	};

	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
