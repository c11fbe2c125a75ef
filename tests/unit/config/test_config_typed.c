// SPDX-License-Identifier: BSD-3-Clause
// lib/config: files as people type, paste and save them. What can be meant in one way only is
// understood; what may be part of a secret stays, with a warning; what nobody can have meant is
// refused by name.
#include "lib/config/difference.h"
#include "tests/unit/fixtures/config_text.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define NBSP "\xc2\xa0"
#define ZWSP "\xe2\x80\x8b"
#define BOM  "\xef\xbb\xbf"

// ---- spellings ----

static void assert_same(struct config *a, struct config *b, const char *text)
{
	for (unsigned key = 0; key < config_keys(); key++)
		if (config_key_differs(key, a, b))
			fail_msg("[%s] %s differs with: %s", config_key_section(key),
				config_key_name(key), text);
}

static void test_ordinary_spellings_mean_the_same(void **state)
{
	// Each row replaces a line of the plain file.
	static const char plain[] = "[dataplane]\n"
				    "port = af_xdp:eth0\n"
				    "port = af_packet:eth1,queues=2\n"
				    "memory = 2048\n"
				    "hugepages = yes\n"
				    "latency = 300\n"
				    "[address]\n"
				    "listen = 192.0.2.1\n"
				    "listen = 2001:db8::1\n"
				    "relay-ports = 50000-60000\n"
				    "[turn]\n"
				    "realm = example.org\n"
				    "auth = static\n"
				    "user = alice:wonderland\n"
				    "channels = rfc5766\n"
				    "max-lifetime = 1200\n"
				    "[peers]\n"
				    "allow = 10.0.0.0/8\n"
				    "allow = 192.168.0.1-192.168.0.9\n"
				    "allow = fd00::/8\n"
				    "[guard]\n"
				    "reply-bytes = 524288\n"
				    "[registration]\n"
				    "enabled = no\n"
				    "lease = 3600\n"
				    "[onion]\n"
				    "delay = 50\n"
				    "[services]\n"
				    "source-mib = 2048\n"
				    "[store]\n"
				    "reserve = 7\n";
	static const struct {
		const char *line, *typed;
	} rows[] = {
		{"[turn]\n", "[TURN]\n"},
		{"[turn]\n", "  [ Turn ] \n"},
		{"[turn]\n", NBSP "[turn]" NBSP "\n"},
		{"[dataplane]\n", BOM "[dataplane]\n"},
		{"[peers]\n", "[peers]\r\n" NBSP "# a comment from a web page\r\n"},
		{"relay-ports = 50000-60000\n", "relay_ports = 50000-60000\n"},
		{"relay-ports = 50000-60000\n", "RelayPorts=50000 - 60000;\n"},
		{"relay-ports = 50000-60000\n", "relay-ports = 50000\xe2\x80\x93"
						"60000\n"},
		{"listen = 192.0.2.1\nlisten = 2001:db8::1\n",
			"Listen = 192.0.2.1, [2001:db8::1]\n"},
		{"listen = 192.0.2.1\n", "listen" NBSP "=" NBSP "\"192.0.2.1\";\n"},
		{"port = af_xdp:eth0\nport = af_packet:eth1,queues=2\n",
			"port = AF-XDP:eth0, af_packet:eth1, queues=2\n"},
		{"memory = 2048\n", "memory = 2G\n"},
		{"memory = 2048\n", "memory = 2048 MiB\n"},
		{"memory = 2048\n", "memory = 2048M\n"},
		{"hugepages = yes\n", "hugepages = true\n"},
		{"hugepages = yes\n", "hugepages = On\n"},
		{"channels = rfc5766\n", "channels = RFC 5766\n"},
		{"max-lifetime = 1200\n", "max-lifetime = 20m\n"},
		{"max-lifetime = 1200\n", "max-lifetime = 1200 seconds\n"},
		{"allow = 10.0.0.0/8\nallow = 192.168.0.1-192.168.0.9\nallow = fd00::/8\n",
			"allow = 10.0.0.0/8, 192.168.0.1 - 192.168.0.9 [fd00::]/8,\n"},
		{"reply-bytes = 524288\n", "reply-bytes = 512K\n"},
		{"enabled = no\n", "enabled = False\n"},
		{"enabled = no\n", "enabled = 'off'\n"},
		{"lease = 3600\n", "lease = 1h\n"},
		{"latency = 300\n", "latency = 300us\n"},
		{"delay = 50\n", "delay = 50 ms\n"},
		{"source-mib = 2048\n", "source-mib = 2G\n"},
		{"reserve = 7\n", "reserve = 7%\n"},
		{"auth = static\n", "auth = Static\n"},
		{"user = alice:wonderland\n", "user = alice : wonderland\n"},
		{"user = alice:wonderland\n", "user = \"alice:wonderland\"\n"},
		{"user = alice:wonderland\n", "user = \"alice\": 'wonderland',\n"},
		{"user = alice:wonderland\n", "User = alice:\"wonderland\";\n"},
		{"realm = example.org\n", "realm = 'example.org'\n"},
		{"realm = example.org\n", "realm = \u201cexample.org\u201d\n"},
	};
	struct config *expected = parse(plain);

	(void)state;
	for (unsigned i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		char text[2048];
		const char *place = strstr(plain, rows[i].line);
		assert_non_null(place);
		snprintf(text, sizeof(text), "%.*s%s%s", (int)(place - plain), plain, rows[i].typed,
			place + strlen(rows[i].line));
		struct config *typed = parse(text);
		assert_same(expected, typed, rows[i].typed);
		config_free(typed);
	}
	config_free(expected);
}

static void test_lines_may_end_in_any_way(void **state)
{
	struct config *expected = parse(MINIMAL);
	static const char *const ends[] = {"\r\n", "\r"};

	(void)state;
	for (unsigned i = 0; i < 2; i++) {
		char text[2 * sizeof(MINIMAL)] = "";
		for (const char *c = MINIMAL; *c != 0; c++)
			strncat(text, *c == '\n' ? ends[i] : c, *c == '\n' ? 2 : 1);
		struct config *typed = parse(text);
		assert_same(expected, typed, ends[i]);
		config_free(typed);
	}
	config_free(expected);
}

// ---- secrets and passwords ----

static const char *warnings_of(const struct config *config, char text[static 4096])
{
	char warning[CONFIG_WARNING_SIZE];
	size_t length = 0;

	text[0] = 0;
	for (unsigned i = 0; config_warning(config, i, warning); i++)
		length += (size_t)snprintf(text + length, 4096 - length, "%s\n", warning);
	return text;
}

#define KEY "0123456789abcdef0123456789abcdef"

static void test_secrets_as_they_are_typed(void **state)
{
	static const struct {
		const char *typed, *meant, *warning; // NULL: none
	} rows[] = {
		{KEY, KEY, NULL},
		{"\"" KEY "\"", KEY,
			"line 6: [turn] secret: the quotes around the value are not part"},
		{"'" KEY "'", KEY, "the quotes around the value"},
		{"\"" KEY "\";", KEY, "the quotes around the value"},
		{"\u201c" KEY "\u201d", KEY, "the quotes around the value"},
		{KEY ";", KEY ";", "line 6: [turn] secret: the ; at the end is part of the value"},
		{"\"" KEY ";\"", KEY ";", NULL},
		{"\"" KEY, "\"" KEY, "the quote at one end is part of the value"},
		{"\"'" KEY "'\"", "'" KEY "'", NULL},
		{"\"a #1 secret; with blanks \"", "a #1 secret; with blanks ", NULL},
		{KEY NBSP KEY, KEY NBSP KEY, "holds a no-break space (U+00A0), which is invisible"},
		{"\"" KEY ZWSP "\"", KEY ZWSP, "holds a zero-width space (U+200B)"},
		// As it always was.
		{"first=one;#and \"two\" more", "first=one;#and \"two\" more", NULL},
		{"p\u00e4ssw\u00f6rter, \u4e16\u754c", "p\u00e4ssw\u00f6rter, \u4e16\u754c", NULL},
	};
	char text[1024], warnings[4096];

	(void)state;
	for (unsigned i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		snprintf(text, sizeof(text), "%s%s[turn]\nsecret = %s\nauth = rest\n", DATAPLANE,
			ADDRESS, rows[i].typed);
		struct config *config = parse(text);
		assert_string_equal(config->turn.secrets[0], rows[i].meant);
		warnings_of(config, warnings);
		if (rows[i].warning == NULL)
			assert_string_equal(warnings, "");
		else if (strstr(warnings, rows[i].warning) == NULL)
			fail_msg("%s: no warning \"%s\" but: %s", rows[i].typed, rows[i].warning,
				warnings);
		assert_null(strstr(warnings, KEY));
		config_free(config);
	}
}

static void test_passwords_as_they_are_typed(void **state)
{
	static const struct {
		const char *typed, *name, *password;
	} rows[] = {
		{"bob : long password", "bob", "long password"},
		{"bob:\"with #1: a colon\"", "bob", "with #1: a colon"},
		{"\"bob:with #1: a colon\"", "bob", "with #1: a colon"},
		{"bob:\" blanks \"", "bob", " blanks "},
		{"bob:\"0x0123456789abcdef0123456789abcdef\"", "bob",
			"0x0123456789abcdef0123456789abcdef"},
		{"bob:0x0123", "bob", "0x0123"},
		{"bob:a long; pass#word", "bob", "a long; pass#word"},
		{"bob:pass:word", "bob", "pass:word"},
	};
	char text[512];

	(void)state;
	for (unsigned i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		snprintf(text, sizeof(text), "%s%s[turn]\nauth = static\nuser = %s\n", DATAPLANE,
			ADDRESS, rows[i].typed);
		struct config *config = parse(text);
		assert_string_equal(config->turn.users[0].name, rows[i].name);
		assert_string_equal(config->turn.users[0].password, rows[i].password);
		assert_false(config->turn.users[0].hashed);
		config_free(config);
	}
}

// MD5 of bob:example.org:secret, as "turnadmin -k" prints it.
static void test_hashed_passwords_of_coturn(void **state)
{
	static const uint8_t key[16] = {0x3d, 0x43, 0xf2, 0x4c, 0x71, 0xb7, 0x1c, 0xdd, 0x4b, 0xe5,
		0x4e, 0x07, 0x21, 0x96, 0x2a, 0x79};
	struct config *config = parse(DATAPLANE ADDRESS
		"[turn]\nauth = static\nuser = bob:0x3D43F24C71B71CDD4BE54E0721962A79\n");
	struct config *other = parse(DATAPLANE ADDRESS
		"[turn]\nauth = static\nuser = bob:0x3d43f24c71b71cdd4be54e0721962a70\n");
	char warnings[4096];

	(void)state;
	assert_true(config->turn.users[0].hashed);
	assert_memory_equal(config->turn.users[0].key, key, sizeof(key));
	assert_string_equal(config->turn.users[0].password, "");
	assert_string_equal(warnings_of(config, warnings), "");
	assert_true(config_key_differs((unsigned)config_key_find("turn", "user"), config, other));
	config_free(config);
	config_free(other);
}

static void test_what_nobody_can_have_meant_is_refused_by_name(void **state)
{
	static const struct {
		const char *line, *error;
	} rows[] = {
		{"secret =" NBSP KEY, "secret: begins with a no-break space (U+00A0)"},
		{"secret = " KEY ZWSP, "secret: ends with a zero-width space (U+200B)"},
		{"secret = " KEY " " NBSP " ", "secret: ends with a no-break space"},
		{"secret = \"\"", "secret: empty"},
		{"secret = a #b", "or quotes around the value if the text is part of it"},
		{"user = bob:" NBSP KEY, "user: begins with a no-break space (U+00A0)"},
		{"user = bob:\"\"", "user: name or password is missing"},
		{"user = \"bob\"", "user: name or password is missing"},
		{"max-lifetime = 20x", "expected a number from 600 to 86400 seconds, or like 10m"},
		{"max-lifetime = m", "expected a number from 600 to 86400 seconds"},
		{"quota = 0x", "expected a number from 0 to"},
	};
	char text[512], error[CONFIG_ERROR_SIZE];

	(void)state;
	for (unsigned i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		struct config *config = NULL;
		snprintf(text, sizeof(text), "[turn]\n%s\n", rows[i].line);
		assert_int_equal(config_parse(text, "f", &config, error), -EINVAL);
		if (strncmp(error, "f:2: [turn] ", 12) != 0 || strstr(error, rows[i].error) == NULL)
			fail_msg("%s: expected \"%s\", got \"%s\"", rows[i].line, rows[i].error,
				error);
		assert_null(strstr(error, KEY));
	}
}

// ---- encodings ----

// The text in UTF-16 as Windows saves it. All its characters have one code unit.
static size_t to_utf16(const char *text, bool mark, bool big, char *out)
{
	size_t length = 0;
	unsigned high = big ? 0 : 1;

	if (mark) {
		out[high] = (char)0xfe;
		out[1 - high] = (char)0xff;
		length = 2;
	}
	for (const uint8_t *c = (const uint8_t *)text; *c != 0; length += 2) {
		unsigned unit = *c < 0x80 ? c[0] : (c[0] & 0x1fu) << 6 | (c[1] & 0x3fu);
		c += *c < 0x80 ? 1 : 2;
		out[length + high] = (char)(unit >> 8);
		out[length + 1 - high] = (char)unit;
	}
	return length;
}

static void test_utf16_files_are_read(void **state)
{
	static const char text[] =
		DATAPLANE ADDRESS "[turn]\r\nauth = static\r\nuser = b\u00f6b:x\r\n";
	char file[2 * sizeof(text) + 2], error[CONFIG_ERROR_SIZE];
	struct config *config = NULL;

	(void)state;
	for (unsigned way = 0; way < 2; way++) {
		if (config_parse_bytes(
			    file, to_utf16(text, true, way, file), "f", &config, error) != 0)
			fail_msg("way %u: %s", way, error);
		assert_string_equal(config->turn.users[0].name, "b\u00f6b");
		config_free(config);
	}
	// Without a mark, the message asks for one.
	size_t length = to_utf16(text, false, false, file);
	assert_int_equal(config_parse_bytes(file, length, "f", &config, error), -EINVAL);
	assert_non_null(strstr(error, "UTF-16 with a byte-order mark"));
	// Half of a pair of surrogates: its line is told.
	length = to_utf16("[turn]\nrealm = x", true, false, file);
	file[length++] = 0x01;
	file[length++] = (char)0xd8;
	assert_int_equal(config_parse_bytes(file, length, "f", &config, error), -EINVAL);
	assert_non_null(strstr(error, "f:2: [turn] realm: not well-formed UTF-8"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_ordinary_spellings_mean_the_same),
		cmocka_unit_test(test_lines_may_end_in_any_way),
		cmocka_unit_test(test_secrets_as_they_are_typed),
		cmocka_unit_test(test_passwords_as_they_are_typed),
		cmocka_unit_test(test_hashed_passwords_of_coturn),
		cmocka_unit_test(test_what_nobody_can_have_meant_is_refused_by_name),
		cmocka_unit_test(test_utf16_files_are_read),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
