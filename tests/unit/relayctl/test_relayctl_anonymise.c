// SPDX-License-Identifier: BSD-3-Clause
// What a report does not tell: strings that are known, addresses and keys in running text; and what
// it goes on telling.
#include "controlplane/relayctl/anonymise.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <stdlib.h>
#include <string.h>

static void assert_written(const char *text, const char *expected)
{
	struct anonymiser *anonymiser = anonymiser_new();
	char *written = NULL;
	size_t length = 0;
	FILE *out = open_memstream(&written, &length);
	assert_non_null(out);
	anonymiser_know(anonymiser, "queen", 5, "secret");
	anonymiser_know(anonymiser, "queen-of-hearts", 15, "secret");
	anonymiser_know(anonymiser, "abc", 3, "secret");
	anonymiser_know(anonymiser, "edge", 4, "host");
	anonymiser_know(anonymiser, "edge.example.org", 16, "realm");
	anonymiser_write(anonymiser, text, strlen(text), out);
	fclose(out);
	assert_string_equal(written, expected);
	free(written);
	anonymiser_free(anonymiser);
}

static void test_known_strings(void **state)
{
	(void)state;
	assert_written("queen-of-hearts, xQUEENx", "<secret>, x<secret>x");
	assert_written("abc abcd", "<secret> abcd"); // too short to be looked for within words
	assert_written("Edge.Example.Org edge edge-1 knowledge", "<realm> <host> edge-1 knowledge");
}

static void test_addresses(void **state)
{
	(void)state;
	assert_written("from 192.0.2.1:3478 to [2001:db8::1]:99, 192.0.2.1/24.",
		"from <address-1>:3478 to [<address-2>]:99, <address-1>/24.");
	assert_written("addr:192.0.2.1, listen=2001:DB8::1%eth0 2001:db8::1: at 192.0.2.7.",
		"addr:<address-1>, listen=<address-2>%eth0 <address-2>: at <address-3>.");
	assert_written("::ffff:192.0.2.1 link/ether 02:00:5e:10:00:ff brd",
		"<address-1> link/ether <mac> brd");
	assert_written("127.0.0.1:9478 ::1 0.0.0.0/0 ::/0", "127.0.0.1:9478 ::1 0.0.0.0/0 ::/0");
}

static void test_keys(void **state)
{
	(void)state;
	assert_written("key AQAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA= end", "key <key> end");
	assert_written("0123456789abcdef0123456789ABCDEF.", "<key>.");
}

static void test_all_else_stays(void **state)
{
	static const char text[] =
		"2026-12-22T03:04:05+0000 relay-dataplane[12]: version 0.2.0\n"
		"\t1,234,567 packets; /usr/lib/systemd/system/relay-front.service"
		" face::off a.b.c.d 12:30:45 0000:01:00.0\n";
	(void)state;
	assert_written(text, text);
	assert_written("\x1b[31mred\x07", "?[31mred?");
	assert_written("", "");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_known_strings),
		cmocka_unit_test(test_addresses),
		cmocka_unit_test(test_keys),
		cmocka_unit_test(test_all_else_stays),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
