// SPDX-License-Identifier: BSD-3-Clause
// The bodies about prekeys in docs/protocol/services.md: typed out in hex where they are short, and
// built from numbers where they hold keys.
#include "lib/wire/services_prekeys.h"
#include "tests/unit/fixtures/wire_rows.h"

static union {
	struct services_take take;
	struct services_ask_left ask_left;
	struct services_left left;
} any;

#define CODEC(name)                                                                                \
	static int name##_parse(const uint8_t *data, size_t size)                                  \
	{                                                                                          \
		return services_##name##_parse(data, size, &any.name);                             \
	}                                                                                          \
	static size_t name##_build(uint8_t *out, size_t room)                                      \
	{                                                                                          \
		return services_##name##_build(out, room, &any.name);                              \
	}
CODEC(take)
CODEC(ask_left)
CODEC(left)

#define COOKIE "c0c1c2c3c4c5c6c7c8c9cacbcccdcecf"
#define BYTES  "101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f"

static void test_short_bodies(void **state)
{
	static const struct row rows[] = {
		{"take", BYTES BYTES, take_parse, take_build, .least = 0},
		{"ask what is left", COOKIE "00000278" BYTES BYTES BYTES BYTES, ask_left_parse,
			ask_left_build, .least = 0},
		{"left", "00000007 64 000102", left_parse, left_build,
			.wrong = {"00000007 65 000102"}},
	};
	(void)state;
	for (unsigned i = 0; i < sizeof(rows) / sizeof(*rows); i++)
		check_row(&rows[i]);
	assert_int_equal(left_parse((const uint8_t *)"\0\0\0\7\x64\0\1\2", 8), 0);
	assert_int_equal(any.left.items, 100);
	assert_int_equal(any.left.missed, 0x102);
	any.left.missed = SERVICES_TAKES_MAX + 1;
	assert_int_equal(left_build((uint8_t[8]){0}, 8), 0);
}

static void test_prekeys(void **state)
{
	static uint8_t body[SERVICES_PREKEYS_MAX], items[SERVICES_ITEMS_MAX * SERVICES_ITEM_SIZE];
	const uint8_t bytes[32] = {1}, bundle[SERVICES_BUNDLE_SIZE] = {2};
	struct services_prekeys prekeys = {.cookie = bytes,
		.credit = bytes,
		.month = 632,
		.address = bytes,
		.key = bytes,
		.version = 5,
		.count = SERVICES_ITEMS_MAX,
		.bundle = bundle,
		.items = items};
	struct services_prekeys read;
	(void)state;
	assert_int_equal(services_prekeys_build(body, sizeof(body), &prekeys), sizeof(body));
	assert_int_equal(services_prekeys_build(body, sizeof(body) - 1, &prekeys), 0);
	assert_int_equal(services_prekeys_parse(body, sizeof(body), &read), 0);
	assert_int_equal(read.month, 632);
	assert_int_equal(read.version, 5);
	assert_ptr_equal(read.key, body + 84);
	assert_ptr_equal(read.bundle, body + 124);
	assert_ptr_equal(read.items, body + 124 + 2048);
	assert_ptr_equal(read.proof, body + sizeof(body) - 64);
	assert_int_equal(services_prekeys_parse(body, sizeof(body) - 1, &read), -EBADMSG);
	body[120] = 101; // items
	assert_int_equal(services_prekeys_parse(body, sizeof(body), &read), -EBADMSG);
	prekeys.count = 0;
	size_t size = services_prekeys_build(body, sizeof(body), &prekeys);
	assert_int_equal(size, 124 + 2048 + 64);
	assert_int_equal(services_prekeys_parse(body, size, &read), 0);
	body[119] = 0; // the version
	assert_int_equal(services_prekeys_parse(body, size, &read), -EBADMSG);
}

static void test_taken(void **state)
{
	const uint8_t bundle[SERVICES_BUNDLE_SIZE] = {2}, item[SERVICES_ITEM_SIZE] = {3};
	uint8_t body[SERVICES_TAKEN_SIZE];
	struct services_taken taken = {.version = 9, .bundle = bundle, .item = item}, read;
	(void)state;
	assert_int_equal(services_taken_build(body, sizeof(body), &taken), sizeof(body));
	assert_int_equal(services_taken_parse(body, sizeof(body), &read), 0);
	assert_ptr_equal(read.item, body + 8 + 2048);
	body[4] = 0; // there is none, but here are its bytes
	assert_int_equal(services_taken_parse(body, sizeof(body), &read), -EBADMSG);
	taken.item = NULL;
	assert_int_equal(services_taken_build(body, sizeof(body), &taken), sizeof(body));
	assert_int_equal(services_taken_parse(body, sizeof(body), &read), 0);
	assert_null(read.item);
	assert_int_equal(read.version, 9);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_short_bodies),
		cmocka_unit_test(test_prekeys),
		cmocka_unit_test(test_taken),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
