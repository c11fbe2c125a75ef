// SPDX-License-Identifier: BSD-3-Clause
// The messages about circuits and relays' records: each typed out once in hex, as
// docs/protocol/native.md has it.
#include "lib/wire/onion.h"
#include "tests/unit/fixtures/record_make.h"
#include "tests/unit/fixtures/wire_rows.h"

#define NUMBER "5051525354555657"
#define COOKIE "c0c1c2c3c4c5c6c7c8c9cacb"
#define RELAY  "a0a1a2a3a4a5a6a7a8a9aaabacadaeaf"
#define ASKER  "0600123489abcdef"
#define END    "0600567801234567"

static union {
	struct onion_create create;
	struct onion_created created;
	struct onion_extend extend;
	struct onion_extended extended;
	struct onion_terms terms;
	struct onion_grant grant;
	struct onion_records records;
	struct onion_recorded recorded;
} any;

#define CODEC(name)                                                                                \
	static int name##_parse(const uint8_t *data, size_t size)                                  \
	{                                                                                          \
		return onion_##name##_parse(data, size, &any.name);                                \
	}                                                                                          \
	static size_t name##_build(uint8_t *out, size_t room)                                      \
	{                                                                                          \
		return onion_##name##_build(out, room, &any.name);                                 \
	}
CODEC(create)
CODEC(created)
CODEC(extend)
CODEC(extended)
CODEC(terms)
CODEC(grant)
CODEC(records)
CODEC(recorded)

enum { CREATE, CREATED, EXTEND, EXTENDED, ROW_TERMS, GRANT };

static const struct row rows[] = {
	{"CREATE", "04011600" NUMBER COOKIE RELAY "12 04 0000 616263", create_parse, create_build,
		.least = 45,
		.wrong = {"04011600" NUMBER COOKIE RELAY "22 04 0000 616263",
			"04011600" NUMBER COOKIE RELAY "00 04 0000 616263",
			"04011600" NUMBER COOKIE RELAY "12 05 0000 616263",
			"04011700" NUMBER COOKIE RELAY "12 04 0000 616263"},
		.zeros = {{3, 1}, {42, 2}}},
	{"CREATED", "04011700" NUMBER "ef 000000 616263", created_parse, created_build, .least = 17,
		.wrong = {"04011700" NUMBER "ff 000000 616263"}, .zeros = {{3, 1}, {13, 3}}},
	{"EXTEND", "04018d00" NUMBER ASKER "03 02 0000 616263", extend_parse, extend_build,
		.least = 25,
		.wrong = {"04018d00" NUMBER "0000000000000000 03 02 0000 616263",
			"04018d00" NUMBER ASKER "05 02 0000 616263",
			"04018d00" NUMBER ASKER "03 22 0000 616263"},
		.zeros = {{3, 1}, {13, 1}}},
	{"EXTENDED", "04018e00" NUMBER ASKER END "12 000000 616263", extended_parse, extended_build,
		.least = 33, .wrong = {"04018e00" NUMBER ASKER "0000000000000000 12 000000 616263"},
		.zeros = {{21, 1}, {29, 3}}},
	{"terms", "02 01 0000", terms_parse, terms_build,
		.wrong = {"00 00 0000", "03 00 0000", "02 02 0000"}, .zeros = {{2, 2}}},
	{"grant", ASKER "00003840 003c 0000", grant_parse, grant_build,
		.wrong = {"0700123489abcdef 00003840 003c 0000"}, .zeros = {{1, 1}, {14, 2}}},
	{"grant without a handle", "0000000000000000 00003840 003c 0000", grant_parse, grant_build,
		.zeros = {{1, 7}, {14, 2}}},
	{"RECORDS", "04011300" NUMBER COOKIE RELAY "0003 0000 000000", records_parse, records_build,
		.wrong = {"04011300" NUMBER COOKIE RELAY "0002 0000 000000"},
		.zeros = {{3, 1}, {42, 5}}},
	{"RECORDED", "04011400" NUMBER "0102030405060708 05 00 0000 00000000", recorded_parse,
		recorded_build,
		.wrong = {"04011400" NUMBER "0102030405060708 05 01 0000 00000000",
			"04011400" NUMBER "0102030405060708 05 00 0001 00000000 01"},
		.zeros = {{3, 1}, {24, 4}}},
};

static void each_message_typed_out(void **state)
{
	(void)state;
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
		check_row(&rows[i]);
}

static void fields_are_where_the_page_says(void **state)
{
	(void)state;
	uint8_t data[LONGEST];
	size_t size = bytes_of(rows[CREATE].hex, data);
	assert_int_equal(create_parse(data, size), 0);
	assert_ptr_equal(any.create.cookie, data + 12);
	assert_ptr_equal(any.create.relay, data + 24);
	assert_int_equal(any.create.hops, 4);
	assert_int_equal(any.create.part.number, 1);
	assert_int_equal(any.create.part.of, 2);
	assert_ptr_equal(any.create.part.bytes, data + ONION_CREATE_HEADER);
	assert_int_equal(any.create.part.size, 3);
	size = bytes_of(rows[CREATED].hex, data);
	assert_int_equal(created_parse(data, size), 0);
	assert_int_equal(any.created.part.number, 14);
	assert_ptr_equal(any.created.part.bytes, data + ONION_CREATED_HEADER);
	size = bytes_of(rows[EXTEND].hex, data);
	assert_int_equal(extend_parse(data, size), 0);
	assert_int_equal(any.extend.asker.index, 0x89abcdef);
	assert_int_equal(any.extend.hops, 3);
	assert_ptr_equal(any.extend.part.bytes, data + ONION_EXTEND_HEADER);
	size = bytes_of(rows[EXTENDED].hex, data);
	assert_int_equal(extended_parse(data, size), 0);
	assert_int_equal(any.extended.asker.index, 0x89abcdef);
	assert_int_equal(any.extended.end.generation, 0x5678);
	assert_ptr_equal(any.extended.part.bytes, data + ONION_EXTENDED_HEADER);
	size = bytes_of(rows[GRANT].hex, data);
	assert_int_equal(grant_parse(data, size), 0);
	assert_true(any.grant.has_handle);
	assert_int_equal(any.grant.lifetime, 14400);
	assert_int_equal(any.grant.keepalive, 60);
}

// Two records in an answer: each comes out, and none that is cut off, or has not been announced.
static void records_come_out_one_by_one(void **state)
{
	(void)state;
	static uint8_t records[2 * RECORD_MAX], data[NATIVE_MESSAGE_MAX];
	struct signing_relay relays[2];
	size_t size = 0, offset = 0, sizes[2];
	for (unsigned i = 0; i < 2; i++) {
		make_signing_relay(&relays[i]);
		const struct record record = record_at(0xc6336401 + i, 1000000);
		sizes[i] = record_build(records + size, RECORD_MAX, &record, &relays[i].signer);
		assert_int_not_equal(sizes[i], 0);
		size += sizes[i];
	}
	struct onion_recorded m = {.transaction = relays[0].key,
		.count = 2,
		.records_size = (uint16_t)size,
		.records = records};
	size_t whole = onion_recorded_build(data, sizeof(data), &m);
	assert_int_equal(whole, ONION_RECORDED_HEADER + size);
	assert_int_equal(onion_recorded_parse(data, whole, &m), 0);
	for (unsigned i = 0; i < 2; i++) {
		struct record record;
		uint8_t key[RECORD_KEY_SIZE];
		assert_int_equal(
			onion_record_next(m.records, m.records_size, &offset, &record), sizes[i]);
		assert_true(record_key(&record, key));
		assert_memory_equal(key, relays[i].key, sizeof(key));
	}
	assert_int_equal(
		onion_record_next(m.records, m.records_size, &offset, &(struct record){0}), 0);
	m.count = 1;
	assert_int_equal(onion_recorded_build(data, sizeof(data), &m), 0);
	m.count = 2;
	m.records_size--;
	assert_int_equal(onion_recorded_build(data, sizeof(data), &m), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_message_typed_out),
		cmocka_unit_test(fields_are_where_the_page_says),
		cmocka_unit_test(records_come_out_one_by_one),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
