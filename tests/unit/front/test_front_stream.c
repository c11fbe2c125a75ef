// SPDX-License-Identifier: BSD-3-Clause
// Datagrams in a stream of bytes: TURN's own lengths (RFC 8656 12.5), the native frame, and that
// they come out the same however TCP has cut the stream.
#include "lib/wire/stream.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static void test_turn(void **state)
{
	(void)state;
	uint8_t binding[20] = {0x00, 0x01, 0x00, 0x00, 0x21, 0x12, 0xA4, 0x42};
	static const uint8_t channel[] = {0x40, 0x01, 0x00, 0x03, 'a', 'b', 'c', 0, 0x40};
	struct stream_piece piece;
	assert_int_equal(stream_next(STREAM_TURN, binding, sizeof(binding), &piece), 1);
	assert_int_equal(piece.length, 20);
	assert_int_equal(piece.size, 20);
	// Padded in the stream, and without the padding a datagram.
	assert_int_equal(stream_next(STREAM_TURN, channel, sizeof(channel), &piece), 1);
	assert_int_equal(piece.length, 7);
	assert_int_equal(piece.size, 8);
	assert_ptr_equal(piece.datagram, channel);
	for (size_t part = 0; part < 8; part++)
		assert_int_equal(stream_next(STREAM_TURN, channel, part, &piece), 0);
}

static void test_native(void **state)
{
	(void)state;
	static const uint8_t bytes[] = {9, 0, 0, 2, 4, 1, 9};
	struct stream_piece piece;
	assert_int_equal(stream_next(STREAM_NATIVE, bytes, sizeof(bytes), &piece), 1);
	assert_int_equal(piece.length, 2);
	assert_int_equal(piece.size, 6);
	assert_ptr_equal(piece.datagram, bytes + 4);
	assert_int_equal(stream_next(STREAM_NATIVE, bytes, 5, &piece), 0);
}

static void test_refused(void **state)
{
	(void)state;
	static const struct {
		enum stream_kind kind;
		uint8_t bytes[4];
		int result;
	} wrong[] = {
		{STREAM_TURN, {0x00, 0x01, 0x00, 0x03}, -EBADMSG}, // no multiple of 4
		{STREAM_TURN, {0x80, 0x01, 0x00, 0x04}, -EBADMSG}, // neither STUN nor a channel
		{STREAM_TURN, {0x00, 0x01, 0x24, 0x00}, -EMSGSIZE},
		{STREAM_TURN, {0x40, 0x01, 0xFF, 0xFF}, -EMSGSIZE},
		{STREAM_NATIVE, {9, 1, 0, 1}, -EBADMSG},
		{STREAM_NATIVE, {4, 0, 0, 1}, -EBADMSG},
		{STREAM_NATIVE, {9, 0, 0, 0}, -EBADMSG},
		{STREAM_NATIVE, {9, 0, 0x24, 0x01}, -EMSGSIZE},
	};
	struct stream_piece piece;
	for (size_t i = 0; i < sizeof(wrong) / sizeof(*wrong); i++)
		assert_int_equal(
			stream_next(wrong[i].kind, wrong[i].bytes, 4, &piece), wrong[i].result);
}

// What is enclosed for a client is what a client sends.
static void test_there_and_back(void **state)
{
	(void)state;
	uint8_t stream[64] = {0};
	for (unsigned length = 1; length <= 20; length++) {
		uint8_t datagram[24] = {0x40, 0x00, 0x00, (uint8_t)length, 'x'};
		for (enum stream_kind kind = STREAM_TURN; kind <= STREAM_NATIVE; kind++) {
			struct stream_piece piece;
			const uint16_t all = (uint16_t)(4 + length);
			struct stream_frame frame = stream_enclose(kind, datagram, all);
			memcpy(stream, frame.header, frame.before);
			memcpy(stream + frame.before, datagram, all);
			memset(stream + frame.before + all, 0, frame.behind);
			const size_t size = (size_t)frame.before + all + frame.behind;
			assert_int_equal(stream_next(kind, stream, size, &piece), 1);
			assert_int_equal(piece.size, size);
			assert_int_equal(piece.length, all);
			assert_memory_equal(piece.datagram, datagram, all);
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_turn),
		cmocka_unit_test(test_native),
		cmocka_unit_test(test_refused),
		cmocka_unit_test(test_there_and_back),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
