// SPDX-License-Identifier: BSD-3-Clause
// LIST at the registration core: what the configuration says of other relays comes to who asks, in
// as many parts as it takes, each no larger than what it answers.
#include "tests/unit/fixtures/registration_desk.h"

static struct desk *desk;
static struct desk_client client;

enum { OTHERS = 60 };

// admission = open and OTHERS relays; `same`: the one with this relay's own key, or none.
static void open_desk(unsigned others, int same)
{
	static char text[16384];
	uint8_t key[32], own[32];
	char encoded[64];
	size_t length = (size_t)snprintf(text, sizeof(text), "admission = open\n[relays]\n");
	memset(own, 0x4E, sizeof(own)); // as the desk has it
	for (unsigned i = 0; i < others; i++) {
		memset(key, (int)i + 1, sizeof(key));
		if ((int)i == same)
			crypto_scalarmult_base(key, own);
		sodium_bin2base64(
			encoded, sizeof(encoded), key, sizeof(key), sodium_base64_VARIANT_ORIGINAL);
		length += (size_t)snprintf(text + length, sizeof(text) - length,
			"relay = other-%u region-%u %s 10.0.0.%u 2001:db8::%x\n", i, i, encoded,
			i + 1, i + 1);
	}
	desk = desk_open(text);
	client = desk_client(1);
}

static int teardown(void **state)
{
	(void)state;
	desk_close(desk);
	return 0;
}

static void ask(unsigned first, uint16_t padding)
{
	randombytes_buf(desk->transaction, sizeof(desk->transaction));
	const struct native_list list = {.transaction = desk->transaction,
		.cookie = desk_cookie,
		.first = (uint8_t)first,
		.padding = padding};
	desk->size = native_list_build(desk->message, sizeof(desk->message), &list);
	assert_int_equal(desk_punt(desk, &client), 1);
}

static struct native_listed listed(void)
{
	const struct desk_sent *sent = desk_reply(desk, 0);
	struct native_listed m;
	assert_int_equal(native_listed_parse(sent->message, sent->head.length, &m), 0);
	assert_memory_equal(m.transaction, desk->transaction, NATIVE_TRANSACTION_SIZE);
	assert_true(net_endpoint_equal(&sent->head.destination, &client.endpoint));
	assert_true(sent->head.length <= desk->size);
	return m;
}

static void assert_word(const uint8_t *word, size_t size, const char *expected)
{
	assert_int_equal(size, strlen(expected));
	assert_memory_equal(word, expected, size);
}

static void relay_alone_tells_of_itself(void **state)
{
	(void)state;
	struct native_relay relay;
	size_t offset = 0;
	open_desk(0, -1);
	ask(0, NATIVE_LIST_PADDING_MAX);
	struct native_listed m = listed();
	assert_int_equal(m.total, 1);
	assert_true(native_relay_read(&m, &offset, &relay));
	assert_word(relay.name, relay.name_size, "test");
	assert_word(relay.region, relay.region_size, "");
	assert_memory_equal(relay.key, desk->key.public_key, 32);
	assert_int_equal(relay.address_count, 0);
	assert_false(native_relay_read(&m, &offset, &relay));
	assert_int_equal(desk_count(desk, REGISTRATION_COUNTER_listed), 1);
	assert_int_equal(desk_in_flight(desk), 0);
}

// However many bytes a client gives, it sees each relay once, in order.
static void long_lists_come_in_parts(void **state)
{
	(void)state;
	open_desk(OTHERS, -1);
	for (uint16_t padding = 100; padding <= NATIVE_LIST_PADDING_MAX; padding += 92) {
		unsigned seen = 0, total = 1;
		while (seen < total) {
			struct native_relay relay;
			size_t offset = 0;
			char name[32];
			ask(seen, padding);
			struct native_listed m = listed();
			total = m.total;
			assert_int_equal(m.first, seen);
			while (native_relay_read(&m, &offset, &relay)) {
				snprintf(name, sizeof(name), "other-%u", seen - 1);
				assert_word(relay.name, relay.name_size, seen ? name : "test");
				assert_int_equal(relay.address_count, seen ? 2 : 0);
				seen++;
			}
			assert_true(seen > m.first);
		}
		assert_int_equal(total, OTHERS + 1);
	}
	ask(200, 100);
	assert_int_equal(listed().relays_size, 0);
	// Too few bytes for a relay are no reason to send more.
	ask(1, NATIVE_LIST_PADDING_MIN);
	assert_int_equal(listed().relays_size, 0);
}

static void one_list_for_all_relays(void **state)
{
	(void)state;
	struct native_relay relay;
	size_t offset = 0;
	open_desk(3, 1);
	ask(0, NATIVE_LIST_PADDING_MAX);
	struct native_listed m = listed();
	assert_int_equal(m.total, 3);
	assert_true(native_relay_read(&m, &offset, &relay));
	assert_true(native_relay_read(&m, &offset, &relay));
	assert_word(relay.name, relay.name_size, "other-0");
	assert_true(native_relay_read(&m, &offset, &relay));
	assert_word(relay.name, relay.name_size, "other-2");
}

static void follows_the_configuration(void **state)
{
	(void)state;
	open_desk(3, -1);
	desk_reconfigure(desk, "admission = token\n[node]\nregion = eu");
	ask(0, NATIVE_LIST_PADDING_MAX);
	struct native_listed m = listed();
	struct native_relay relay;
	size_t offset = 0;
	assert_int_equal(m.total, 1);
	assert_true(native_relay_read(&m, &offset, &relay));
	assert_word(relay.region, relay.region_size, "eu");
	desk_reconfigure(desk, "enabled = no");
	ask(0, NATIVE_LIST_PADDING_MAX);
	assert_int_equal(desk_refusal(desk, &client, NULL), NATIVE_REFUSED_NOT_SERVED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(relay_alone_tells_of_itself, teardown),
		cmocka_unit_test_teardown(long_lists_come_in_parts, teardown),
		cmocka_unit_test_teardown(one_list_for_all_relays, teardown),
		cmocka_unit_test_teardown(follows_the_configuration, teardown),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
