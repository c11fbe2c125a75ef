// SPDX-License-Identifier: BSD-3-Clause
// The record layer with records that no library sends. test_front_tls.c has GnuTLS as the client.
#include "tests/unit/fixtures/record_client.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define TEXT(bytes) bytes, sizeof(bytes) - 1

static struct records server, client;
static struct records_progress progress;
static uint8_t wire[40000], out[sizeof(wire)], inner[RECORDS_CONTENT_MAX + 2];
static size_t wire_length;

static int end(void **state)
{
	(void)state;
	records_end(&server);
	records_end(&client);
	return 0;
}

static void begin(void)
{
	end(NULL);
	assert_true(record_pair(&server, &client, false));
	wire_length = 0;
	memset(out, 0, sizeof(out));
}

static void put(const void *bytes, size_t length)
{
	wire_length += record_seal_raw(&client, bytes, length, wire + wire_length);
}

static int open_all(void)
{
	const int result = records_open(&server, wire, wire_length, out, &progress);
	for (size_t i = progress.opened; i < wire_length; i++)
		if (out[i] != 0)
			fail_msg("plaintext is left at byte %zu", i);
	return result;
}

static void expect_alert(gnutls_alert_description_t alert)
{
	assert_int_equal(open_all(), -EPROTO);
	assert_int_equal(server.alert, alert);
}

static void test_padding_and_empty_records(void **state)
{
	(void)state;
	begin();
	put(TEXT("a\0\x17\0\0\0"));
	put(TEXT("\x17"));
	put(TEXT("\x17\0"));
	put(TEXT("b\x17"));
	assert_int_equal(open_all(), 0);
	assert_int_equal(progress.opened, 3);
	assert_memory_equal(out, "a\0b", 3);
}

static void test_wrong_content(void **state)
{
	static const struct {
		const char *inner;
		size_t length;
		gnutls_alert_description_t alert;
	} rows[] = {
		{TEXT(""), GNUTLS_A_UNEXPECTED_MESSAGE},
		{TEXT("\0\0\0"), GNUTLS_A_UNEXPECTED_MESSAGE},
		{TEXT("\1\x14"), GNUTLS_A_UNEXPECTED_MESSAGE}, // change_cipher_spec
		{TEXT("\x15"), GNUTLS_A_UNEXPECTED_MESSAGE},
		{TEXT("\x16"), GNUTLS_A_UNEXPECTED_MESSAGE},
		{TEXT("\1\x15"), GNUTLS_A_DECODE_ERROR},
		{TEXT("\1\0\1\0\x15"), GNUTLS_A_DECODE_ERROR},
		{TEXT("\1\0\0\1\0\x16"), GNUTLS_A_UNEXPECTED_MESSAGE}, // ClientHello
		{TEXT("\x18\0\0\2\0\0\x16"), GNUTLS_A_DECODE_ERROR},
		{TEXT("\x18\0\0\1\2\x16"), GNUTLS_A_ILLEGAL_PARAMETER},
		{TEXT("\x18\0\0\1\0\x18\x16"), GNUTLS_A_UNEXPECTED_MESSAGE},
	};
	(void)state;
	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
		begin();
		put(TEXT("before\x17"));
		put(rows[i].inner, rows[i].length);
		put(TEXT("behind\x17"));
		expect_alert(rows[i].alert);
		assert_int_equal(progress.opened, 6);
	}
}

static void test_alerts(void **state)
{
	(void)state;
	begin();
	put(TEXT("\1\x5a\x15")); // user_canceled
	put(TEXT("\1\0\x15\0"));
	put(TEXT("behind\x17"));
	assert_int_equal(open_all(), -ESHUTDOWN);
	assert_int_equal(progress.opened, 0);
	begin();
	put(TEXT("\1\x28\x15")); // the level "warning" does not matter
	assert_int_equal(open_all(), -ECONNRESET);
}

static void test_changed_and_repeated_records(void **state)
{
	(void)state;
	for (size_t bit = 0; bit < 8 * (RECORDS_OVERHEAD + 4); bit++) {
		begin();
		put(TEXT("data\x17"));
		wire[bit / 8] ^= (uint8_t)(1 << bit % 8);
		wire_length = sizeof(wire); // enough for any length
		assert_int_equal(open_all(), -EPROTO);
		assert_int_equal(progress.opened, 0);
	}
	begin();
	put(TEXT("data\x17"));
	assert_int_equal(open_all(), 0);
	memset(out, 0, sizeof(out));
	expect_alert(GNUTLS_A_BAD_RECORD_MAC);
}

static void test_largest_record(void **state)
{
	(void)state;
	begin();
	inner[RECORDS_CONTENT_MAX] = RECORD_DATA;
	put(inner, RECORDS_CONTENT_MAX + 1);
	put(inner, RECORDS_CONTENT_MAX + 2);
	expect_alert(GNUTLS_A_RECORD_OVERFLOW);
	assert_int_equal(progress.opened, RECORDS_CONTENT_MAX);
}

static void test_key_update_in_fragments(void **state)
{
	(void)state;
	begin();
	put(TEXT("\x18\0\x16"));
	put(TEXT("\0\1\x16"));
	put(TEXT("\1\x16"));
	record_next_key(&client);
	put(TEXT("data\x17"));
	put(TEXT("\x18\x16"));
	put(TEXT("between\x17"));
	expect_alert(GNUTLS_A_UNEXPECTED_MESSAGE);
	assert_int_equal(progress.opened, 4);
	assert_true(server.owes_update);
}

// Sends a record in each read, with data behind it. Returns how many the server takes, up to 1,000.
static unsigned flood(const char *bytes, size_t length, unsigned each_second)
{
	begin();
	for (unsigned i = 0; i < 1000; i++) {
		wire_length = 0;
		memset(out, 0, 100);
		put(bytes, length);
		if (bytes[length - 1] == '\x16')
			record_next_key(&client);
		put(TEXT("x\x17"));
		records_set_second(&server, (uint16_t)(i / each_second));
		if (open_all() != 0)
			return i;
	}
	return 1000;
}

static void test_floods_without_data(void **state)
{
	(void)state;
	assert_int_equal(flood(TEXT("\x18\0\0\1\0\x16"), 8), 1000);
	assert_int_equal(flood(TEXT("\x18\0\0\1\0\x16"), 9), 8);
	assert_int_equal(server.alert, GNUTLS_A_UNEXPECTED_MESSAGE);
	assert_int_equal(flood(TEXT("\x17"), 450), 1000);
	assert_int_equal(flood(TEXT("\x17"), 451), 450);
	assert_int_equal(flood(TEXT("\1\x5a\x15"), 451), 450); // user_canceled
}

static void test_limit_of_a_key(void **state)
{
	(void)state;
	begin();
	server.out.sequence = client.in.sequence = (1 << 24) - 2;
	for (unsigned i = 0; i < 3; i++) {
		const ssize_t size = records_seal(&server, (const uint8_t *)"x", 1, wire);
		assert_int_equal(size, 1 + (i == 1 ? RECORDS_ADDED_MAX : RECORDS_OVERHEAD));
		assert_int_equal(records_open(&client, wire, (size_t)size, out, &progress), 0);
		assert_int_equal(progress.opened, 1);
	}
	assert_int_equal(server.out.sequence, 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_padding_and_empty_records),
		cmocka_unit_test(test_wrong_content),
		cmocka_unit_test(test_alerts),
		cmocka_unit_test(test_changed_and_repeated_records),
		cmocka_unit_test(test_largest_record),
		cmocka_unit_test(test_key_update_in_fragments),
		cmocka_unit_test(test_floods_without_data),
		cmocka_unit_test(test_limit_of_a_key),
	};
	return cmocka_run_group_tests(tests, NULL, end);
}
