// SPDX-License-Identifier: BSD-3-Clause
// LIST and LISTED (docs/protocol/native.md): golden bytes both ways, and what no relay may be told
// as.
#include "lib/wire/native.h"

#include <errno.h>
#include <setjmp.h>
#include <sodium.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

static const uint8_t transaction[] = "\x11\x12\x13\x14\x15\x16\x17\x18";
static const uint8_t cookie[] = "\xc0\xc1\xc2\xc3\xc4\xc5\xc6\xc7\xc8\xc9\xca\xcb";
static const uint8_t key[] = "PQRSTUVWXYZ[\\]^_`abcdefghijklmno";

static struct native_relay relay_of(const char *name, const char *region)
{
	return (struct native_relay){
		.name_size = (uint8_t)strlen(name),
		.region_size = (uint8_t)strlen(region),
		.name = (const uint8_t *)name,
		.region = (const uint8_t *)region,
		.key = key,
	};
}

static void assert_hex(const uint8_t *data, size_t size, const char *hex)
{
	uint8_t expected[NATIVE_MESSAGE_MAX];
	size_t length;
	assert_int_equal(
		sodium_hex2bin(expected, sizeof(expected), hex, strlen(hex), " ", &length, NULL),
		0);
	assert_int_equal(size, length);
	assert_memory_equal(data, expected, size);
}

// ---- LIST ----

static void list_is_as_written(void **state)
{
	(void)state;
	uint8_t message[NATIVE_MESSAGE_MAX];
	const struct native_list list = {transaction, cookie, 7, 12};
	struct native_list back;
	size_t size = native_list_build(message, sizeof(message), &list);
	assert_hex(message, size,
		"04011100 1112131415161718 c0c1c2c3c4c5c6c7c8c9cacb 07 00 000c "
		"000000000000000000000000");
	assert_int_equal(native_list_parse(message, size, &back), 0);
	assert_ptr_equal(back.cookie, message + 12);
	assert_int_equal(back.first, 7);
	assert_int_equal(back.padding, 12);
	// The padding is all there and nothing but zeros.
	for (size_t other = 0; other <= size + 1; other++)
		assert_int_equal(native_list_parse(message, other, &back) == 0, other == size);
	for (size_t at = 28; at < size; at++) {
		message[at] = 1;
		assert_int_equal(native_list_parse(message, size, &back), -EBADMSG);
		message[at] = 0;
	}
}

static void list_has_a_least_and_a_most(void **state)
{
	(void)state;
	uint8_t message[NATIVE_MESSAGE_MAX + 1];
	for (unsigned padding = 0; padding <= NATIVE_LIST_PADDING_MAX + 1; padding++) {
		const struct native_list list = {transaction, cookie, 0, (uint16_t)padding};
		bool fine = padding >= 12 && padding <= 1204;
		assert_int_equal(native_list_build(message, sizeof(message), &list),
			fine ? 28 + padding : 0);
	}
}

// ---- relays ----

static void relay_is_as_written(void **state)
{
	(void)state;
	uint8_t out[NATIVE_RELAY_SIZE];
	struct native_relay relay = relay_of("fra-2", "eu"), back;
	relay.address_count = 2;
	relay.addresses[0] =
		(struct net_endpoint){net_address_v4((uint8_t[]){192, 0, 2, 7}), 3478, 0};
	relay.addresses[1] = (struct net_endpoint){
		net_address_v6((uint8_t[16]){0x20, 0x01, 0x0d, 0xb8, [15] = 7}), 443, 0};
	size_t size = native_relay_write(out, sizeof(out), &relay), offset = 0;
	assert_hex(out, size,
		"05 6672612d32 02 6575 "
		"505152535455565758595a5b5c5d5e5f606162636465666768696a6b6c6d6e6f "
		"02 04 0d96 c0000207 06 01bb 20010db8000000000000000000000007");
	const struct native_listed listed = {.relays = out, .relays_size = (uint16_t)size};
	assert_true(native_relay_read(&listed, &offset, &back));
	assert_int_equal(offset, size);
	assert_memory_equal(back.name, "fra-2", 5);
	assert_memory_equal(back.region, "eu", 2);
	assert_memory_equal(back.key, key, 32);
	assert_int_equal(back.address_count, 2);
	assert_true(net_endpoint_equal(&back.addresses[0], &relay.addresses[0]));
	assert_true(net_endpoint_equal(&back.addresses[1], &relay.addresses[1]));
	assert_false(native_relay_read(&listed, &offset, &back));
	for (size_t room = 0; room < size; room++)
		assert_int_equal(native_relay_write(out, room, &relay), 0);
}

static void longest_relay(void **state)
{
	(void)state;
	uint8_t out[NATIVE_RELAY_SIZE + 32];
	char name[NATIVE_NAME_MAX + 2] = "", region[NATIVE_REGION_MAX + 2] = "";
	memset(name, 'n', NATIVE_NAME_MAX);
	memset(region, 'r', NATIVE_REGION_MAX);
	struct native_relay relay = relay_of(name, region);
	relay.address_count = NATIVE_RELAY_ADDRESSES_MAX;
	for (unsigned i = 0; i < NATIVE_RELAY_ADDRESSES_MAX; i++)
		relay.addresses[i] = (struct net_endpoint){
			net_address_v6((uint8_t[16]){0x20, (uint8_t)i}), 1, 0};
	assert_int_equal(native_relay_write(out, sizeof(out), &relay), NATIVE_RELAY_SIZE);
	relay.address_count++;
	assert_int_equal(native_relay_write(out, sizeof(out), &relay), 0);
	name[NATIVE_NAME_MAX] = 'n';
	relay = relay_of(name, "");
	assert_int_equal(native_relay_write(out, sizeof(out), &relay), 0);
	region[NATIVE_REGION_MAX] = 'r';
	relay = relay_of("n", region);
	assert_int_equal(native_relay_write(out, sizeof(out), &relay), 0);
}

// A name goes to a terminal; an address without port or family is none.
static void relays_that_are_none(void **state)
{
	(void)state;
	uint8_t out[NATIVE_RELAY_SIZE];
	struct native_relay relay = relay_of("", "");
	assert_int_equal(native_relay_write(out, sizeof(out), &relay), 0);
	for (unsigned c = 0; c <= UINT8_MAX; c++) {
		const char text[2] = {(char)c};
		bool fine = c != 0 && strchr("abcdefghijklmnopqrstuvwxyz0123456789-", (int)c);
		relay = relay_of("n", "r");
		relay.name = (const uint8_t *)text;
		assert_int_equal(native_relay_write(out, sizeof(out), &relay) > 0, fine);
		relay = relay_of("n", "r");
		relay.region = (const uint8_t *)text;
		assert_int_equal(native_relay_write(out, sizeof(out), &relay) > 0, fine);
	}
	relay = relay_of("n", "r");
	relay.address_count = 1;
	relay.addresses[0] = (struct net_endpoint){net_address_v4("abcd"), 0, 0};
	assert_int_equal(native_relay_write(out, sizeof(out), &relay), 0);
	relay.addresses[0].port = 1;
	assert_int_not_equal(native_relay_write(out, sizeof(out), &relay), 0);
	relay.addresses[0].address.family = 5;
	assert_int_equal(native_relay_write(out, sizeof(out), &relay), 0);
}

// ---- LISTED ----

// Relays number `first` to `last` (excluded), all but number 0 with an address.
static struct native_listed listed_of(uint8_t *relays, unsigned first, unsigned last)
{
	struct native_listed listed = {
		.transaction = transaction, .first = (uint8_t)first, .total = 9, .relays = relays};
	for (unsigned i = first; i < last; i++) {
		struct native_relay relay = relay_of("n", "");
		relay.address_count = i > 0;
		relay.addresses[0] = (struct net_endpoint){net_address_v4("abcd"), 1, 0};
		size_t size =
			native_relay_write(relays + listed.relays_size, NATIVE_RELAY_SIZE, &relay);
		listed.relays_size = (uint16_t)(listed.relays_size + size);
	}
	return listed;
}

static size_t built(const struct native_listed *listed)
{
	uint8_t message[NATIVE_MESSAGE_MAX];
	struct native_listed back;
	size_t size = native_listed_build(message, sizeof(message), listed);
	if (size == 0)
		return 0;
	assert_int_equal(size, NATIVE_LISTED_HEADER + listed->relays_size);
	assert_int_equal(native_listed_parse(message, size, &back), 0);
	assert_int_equal(back.first, listed->first);
	assert_int_equal(back.total, listed->total);
	assert_int_equal(native_listed_parse(message, size - 1, &back), -EBADMSG);
	return size;
}

static void listed_is_whole(void **state)
{
	(void)state;
	uint8_t relays[NATIVE_MESSAGE_MAX];
	struct native_listed listed = listed_of(relays, 0, 9);
	assert_true(built(&listed));
	// Half a relay.
	listed.relays_size--;
	assert_false(built(&listed));
	// More than there are.
	listed = listed_of(relays, 0, 9);
	listed.total = 8;
	assert_false(built(&listed));
	listed = listed_of(relays, 7, 10);
	assert_false(built(&listed));
	// None is fine: none did fit, or the client asked behind the end.
	listed = listed_of(relays, 9, 9);
	assert_true(built(&listed));
	listed.first = 10;
	assert_false(built(&listed));
	listed = listed_of(relays, 0, 0);
	listed.total = 0;
	assert_false(built(&listed));
	listed.total = NATIVE_RELAYS_MAX;
	assert_true(built(&listed));
	listed.total++;
	assert_false(built(&listed));
}

// Only the relay that answers is without an address, and it is the first.
static void who_answers_is_number_0(void **state)
{
	(void)state;
	uint8_t relays[NATIVE_MESSAGE_MAX];
	struct native_listed listed = listed_of(relays, 0, 3);
	listed.first = 1;
	assert_false(built(&listed));
	listed = listed_of(relays, 1, 3);
	assert_true(built(&listed));
	listed.first = 0;
	assert_false(built(&listed));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(list_is_as_written),
		cmocka_unit_test(list_has_a_least_and_a_most),
		cmocka_unit_test(relay_is_as_written),
		cmocka_unit_test(longest_relay),
		cmocka_unit_test(relays_that_are_none),
		cmocka_unit_test(listed_is_whole),
		cmocka_unit_test(who_answers_is_number_0),
	};
	return sodium_init() < 0 || cmocka_run_group_tests(tests, NULL, NULL);
}
