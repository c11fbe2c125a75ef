// SPDX-License-Identifier: BSD-3-Clause
// Datagrams between relays and the control messages inside trunks: each typed out once in hex, as
// docs/protocol/native.md has it, read and built, one byte shorter and longer, and with each byte
// that has to be zero set.
#include "lib/wire/reach.h"
#include "lib/wire/trunk_calls.h"
#include "tests/unit/fixtures/wire_rows.h"
#include "tests/unit/fixtures/trunk_frame.h"

#define COOKIE  "c0c1c2c3c4c5c6c7c8c9cacb"
#define FRESH   "f0f1f2f3f4f5f6f7f8f9fafb"
#define SESSION "5051525354555657"
#define RELAY   "a0a1a2a3a4a5a6a7a8a9aaabacadaeaf"
#define OPEN_ID "303132333435363738393a3b3c3d3e3f"
#define CALLEE  "808182838485868788898a8b8c8d8e8f909192939495969798999a9b9c9d9e9f"
#define REFERENCE                                                                                  \
	CALLEE "202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f" RELAY            \
	       "6061626364656667"

// 192.0.2.1, port 4660, under the transaction from the port on.
#define OBSERVED "0400 4265 9253 5654 5657 5051 5253 5455 5657 5051"
#define PLACE4   "04 1234 c0000201 000000000000000000000000"
#define PLACE6   "06 1235 20010db8000000000000000000000001"

static union {
	struct trunk_hello hello;
	struct trunk_cookie cookie;
	struct trunk_part part;
	struct trunk_transit transit;
	struct trunk_terms terms;
	struct trunk_ping ping;
	struct trunk_pong pong;
	struct trunk_bye bye;
	struct trunk_call call;
	struct trunk_answer answer;
	struct trunk_join join;
	struct reach_reserve reserve;
	struct reach_reserved reserved;
	struct reach_meet meet;
} any;

#define CODEC(name) CODEC_OF(trunk, name)
#define CODEC_OF(scope, name)                                                                      \
	static int name##_parse(const uint8_t *data, size_t size)                                  \
	{                                                                                          \
		return scope##_##name##_parse(data, size, &any.name);                              \
	}                                                                                          \
	static size_t name##_build(uint8_t *out, size_t room)                                      \
	{                                                                                          \
		return scope##_##name##_build(out, room, &any.name);                               \
	}
CODEC(hello)
CODEC(cookie)
CODEC(part)
CODEC(transit)
CODEC(terms)
CODEC(ping)
CODEC(pong)
CODEC(bye)
CODEC(call)
CODEC(answer)
CODEC(join)
CODEC_OF(reach, reserve)
CODEC_OF(reach, reserved)
CODEC_OF(reach, meet)

static const struct row rows[] = {
	{"HELLO", "0801 01 03" COOKIE SESSION RELAY, hello_parse, hello_build,
		.wrong = {"0801 00 03" COOKIE SESSION RELAY, "0801 04 03" COOKIE SESSION RELAY,
			"0802 01 03" COOKIE SESSION RELAY}},
	{"COOKIE", "0802 01 01" COOKIE SESSION FRESH, cookie_parse, cookie_build,
		.wrong = {"0802 02 01" COOKIE SESSION FRESH, "0902 01 01" COOKIE SESSION FRESH}},
	{"PART", "0803 02 12" COOKIE SESSION FRESH "616263", part_parse, part_build, .least = 37,
		.wrong = {"0803 00 12" COOKIE SESSION FRESH "616263",
			"0803 04 12" COOKIE SESSION FRESH "616263",
			"0803 02 22" COOKIE SESSION FRESH "616263",
			"0803 02 12" COOKIE SESSION FRESH}},
	{"TRANSIT of a FRAME", "0804 03 00" RELAY "0800 616263", transit_parse, transit_build,
		.least = 22,
		.wrong = {"0804 04 00" RELAY "0800 616263", "0804 00 00" RELAY "0800 616263",
			"0804 03 00" RELAY "0801 616263", "0804 03 00" RELAY "0400 616263"}},
	{"TRANSIT of a PART", "0804 01 01" RELAY OPEN_ID "0803 616263", transit_parse,
		transit_build, .least = 38,
		.wrong = {"0804 01 02" RELAY OPEN_ID "0803 616263",
			"0804 01 01" RELAY OPEN_ID "0800 616263",
			"0804 01 01" RELAY OPEN_ID "0804 616263"}},
	{"terms", "00000009 01020304 10 000000 1112131415161718 2122232425262728", terms_parse,
		terms_build,
		.wrong = {"00000009 01020304 00 000000 1112131415161718 2122232425262728",
			"00000009 01020304 11 000000 1112131415161718 2122232425262728"},
		.zeros = {{9, 3}}},
	{"PING",
		"04018000" SESSION "0102030405060708"
		"0000000000000000000000000000000000000000",
		ping_parse, ping_build, .zeros = {{3, 1}, {20, 20}}},
	{"PONG", "04018100" SESSION "0102030405060708" OBSERVED, pong_parse, pong_build,
		.zeros = {{3, 1}, {21, 1}}},
	{"BYE", "04018200" SESSION "05 000000", bye_parse, bye_build,
		.wrong = {"04018200" SESSION "00 000000"}, .zeros = {{3, 1}, {13, 3}}},
	{"CALL", "04018700" SESSION OPEN_ID CALLEE REFERENCE "0003 0000 616263", call_parse,
		call_build,
		.wrong = {"04018700" SESSION OPEN_ID CALLEE REFERENCE "0002 0000 616263",
			"04018700" SESSION OPEN_ID CALLEE REFERENCE "0375 0000 616263"},
		.zeros = {{3, 1}, {150, 2}}},
	{"ANSWER", "04018800" SESSION OPEN_ID REFERENCE "00 00 0003 0600123489abcdef 616263",
		answer_parse, answer_build,
		.wrong = {"04018800" SESSION OPEN_ID REFERENCE "00 00 0000 0000000000000000",
			"04018800" SESSION OPEN_ID REFERENCE "0f 00 0000 0600123489abcdef",
			"04018800" SESSION OPEN_ID REFERENCE "0f 00 0003 0000000000000000 616263"},
		.zeros = {{3, 1}, {117, 1}}},
	{"ANSWER that refuses", "04018800" SESSION OPEN_ID REFERENCE "0f 00 0000 0000000000000000",
		answer_parse, answer_build, .zeros = {{117, 3}, {120, 8}}},
	{"JOIN", "04018900" SESSION OPEN_ID "0600123489abcdef 0600567801234567", join_parse,
		join_build,
		.wrong = {"04018900" SESSION OPEN_ID "0600123489abcdef 0000000000000000"},
		.zeros = {{3, 1}, {37, 1}}},
	{"RESERVE", "04018a00" SESSION "00000e10", reserve_parse, reserve_build,
		.wrong = {"04018a00" SESSION "00000e11"}, .zeros = {{3, 1}}},
	{"RESERVED", "04018b00" SESSION "00000708" OBSERVED, reserved_parse, reserved_build,
		.wrong = {"04018b00" SESSION "01000000" OBSERVED}, .zeros = {{3, 1}, {17, 1}}},
	{"MEET", "04018c00" SESSION "000000c8 02 00000000000000" PLACE4 PLACE6, meet_parse,
		meet_build,
		.wrong = {"04018c00" SESSION "000000c8 00 00000000000000",
			"04018c00" SESSION "000007d1 01 00000000000000" PLACE4,
			"04018c00" SESSION
			"000000c8 05 00000000000000" PLACE4 PLACE4 PLACE4 PLACE4 PLACE4,
			"04018c00" SESSION "000000c8 01 00000000000000 040000 c0000201"
			"000000000000000000000000"},
		.zeros = {{17, 7}, {31, 12}}},
};

static void each_message_typed_out(void **state)
{
	(void)state;
	for (unsigned i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
		check_row(&rows[i]);
}

static void fields_are_where_the_page_says(void **state)
{
	(void)state;
	uint8_t data[LONGEST];
	size_t size = bytes_of(rows[0].hex, data);
	assert_int_equal(hello_parse(data, size), 0);
	assert_int_equal(any.hello.versions.lowest, 1);
	assert_int_equal(any.hello.versions.highest, 3);
	assert_ptr_equal(any.hello.cookie, data + 4);
	assert_ptr_equal(any.hello.session, data + 16);
	assert_ptr_equal(any.hello.relay, data + 24);
	size = bytes_of(rows[2].hex, data);
	assert_int_equal(part_parse(data, size), 0);
	assert_int_equal(any.part.message, 2);
	assert_int_equal(any.part.part, 1);
	assert_int_equal(any.part.parts, 2);
	assert_ptr_equal(any.part.answer, data + 24);
	assert_ptr_equal(any.part.bytes, data + 36);
	assert_int_equal(any.part.size, 3);
	size = bytes_of(rows[4].hex, data);
	assert_int_equal(transit_parse(data, size), 0);
	assert_int_equal(any.transit.hops, 1);
	assert_ptr_equal(any.transit.relay, data + 4);
	assert_ptr_equal(any.transit.sender, data + 20);
	assert_ptr_equal(any.transit.datagram, data + 36);
	assert_int_equal(any.transit.size, 5);
	size = bytes_of(rows[7].hex, data);
	assert_int_equal(pong_parse(data, size), 0);
	assert_int_equal(any.pong.time, 0x0102030405060708);
	assert_int_equal(any.pong.observed.port, 0x1234);
	const struct net_address address = net_address_v4((uint8_t[]){192, 0, 2, 1});
	assert_true(net_address_equal(&any.pong.observed.address, &address));
	size = bytes_of(rows[9].hex, data);
	assert_int_equal(call_parse(data, size), 0);
	assert_ptr_equal(any.call.open_id, data + 12);
	assert_ptr_equal(any.call.callee, data + 28);
	assert_ptr_equal(any.call.reference, data + 60);
	assert_int_equal(any.call.sealed_size, 3);
	assert_ptr_equal(any.call.sealed, data + 152);
	size = bytes_of(rows[10].hex, data);
	assert_int_equal(answer_parse(data, size), 0);
	assert_ptr_equal(any.answer.reference, data + 28);
	assert_int_equal(any.answer.result, 0);
	assert_int_equal(any.answer.handle.generation, 0x1234);
	assert_int_equal(any.answer.handle.index, 0x89abcdef);
	assert_ptr_equal(any.answer.sealed, data + 128);
	size = bytes_of(rows[15].hex, data);
	assert_int_equal(meet_parse(data, size), 0);
	assert_int_equal(any.meet.wait_ms, 200);
	assert_int_equal(any.meet.count, 2);
	assert_true(net_address_equal(&any.meet.places[0].address, &address));
	assert_int_equal(any.meet.places[1].port, 0x1235);
	size = bytes_of(rows[12].hex, data);
	assert_int_equal(join_parse(data, size), 0);
	assert_int_equal(any.join.receivers.index, 0x89abcdef);
	assert_int_equal(any.join.senders.index, 0x01234567);
}

static void a_part_has_a_limit(void **state)
{
	(void)state;
	uint8_t data[TRUNK_DATAGRAM_LARGE + 1] = {0};
	bytes_of(rows[2].hex, data);
	assert_int_equal(part_parse(data, TRUNK_DATAGRAM_LARGE), 0);
	assert_int_equal(part_parse(data, TRUNK_DATAGRAM_LARGE + 1), -EBADMSG);
}

static void frames(void **state)
{
	(void)state;
	uint8_t data[TRUNK_FRAME_OVERHEAD] = {0}, expected[TRUNK_FRAME_HEADER], nonce[12];
	uint8_t whole[LONGEST];
	const struct trunk_frame frame = {7, 0x01020304, 0x1112131415161718};
	struct trunk_frame read;
	bytes_of("0800 07 00 01020304 1112131415161718", whole);
	memcpy(expected, whole, sizeof(expected));
	trunk_frame_write(data, &frame);
	assert_memory_equal(data, expected, sizeof(expected));
	assert_true(trunk_frame_parse(data, sizeof(data), &read));
	assert_int_equal(read.sequence_space, 7);
	assert_int_equal(read.index, frame.index);
	assert_int_equal(read.number, frame.number);
	assert_false(trunk_frame_parse(data, sizeof(data) - 1, &read));
	bytes_of("07 000000 1112131415161718", whole);
	trunk_frame_nonce(nonce, &frame);
	assert_memory_equal(nonce, whole, sizeof(nonce));
	data[3] = 1;
	assert_false(trunk_frame_parse(data, sizeof(data), &read));
	data[3] = 0;
	data[2] = TRUNK_SPACES_MAX;
	assert_false(trunk_frame_parse(data, sizeof(data), &read));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_message_typed_out),
		cmocka_unit_test(fields_are_where_the_page_says),
		cmocka_unit_test(a_part_has_a_limit),
		cmocka_unit_test(frames),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
