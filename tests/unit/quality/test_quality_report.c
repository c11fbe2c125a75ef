// SPDX-License-Identifier: BSD-3-Clause
// What voice frames carry besides voice: levels, reports, and what the receiver measures for them.
#include "endpoint/quality/levels.h"
#include "endpoint/quality/meter.h"
#include "endpoint/quality/report.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <string.h>

static void test_levels(void **state)
{
	(void)state;
	for (unsigned i = 0; i < LEVELS; i++) {
		struct level level = levels_get(i);
		assert_int_equal(levels_find(level.ms, level.bytes), i);
		if (i > 0) {
			assert_true(levels_rate(i, false) > levels_rate(i - 1, false));
			assert_true(levels_rate(i, true) > levels_rate(i, false));
		}
	}
	assert_int_equal(levels_rate(LEVELS_START, false), 60000);
	assert_int_equal(levels_find(20, 81), LEVELS_OWN);
}

// RFC 6716 section 3.1: configuration, stereo, code; code 3 has a count.
static void test_packet_length(void **state)
{
	(void)state;
	static const struct {
		uint8_t packet[2];
		size_t size;
		unsigned ms;
	} rows[] = {
		{{1 << 3}, 1, 20},          // SILK, 20 ms
		{{2 << 3}, 2, 40},          // 40 ms
		{{3 << 3}, 2, 60},          // 60 ms
		{{3 << 3 | 1}, 2, 120},     // twice
		{{11 << 3 | 3, 2}, 2, 120}, // by a count
		{{15 << 3}, 2, 20},         // hybrid
		{{12 << 3 | 1}, 2, 20},     // two of 10 ms
		{{31 << 3}, 2, 20},         // CELT
		{{28 << 3}, 2, 0},          // 2.5 ms
		{{0}, 2, 0},                // 10 ms
		{{3 << 3 | 3, 3}, 2, 0},    // 180 ms
		{{3 << 3 | 3}, 1, 0},       // no count
		{{0}, 0, 0},
	};
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
		assert_int_equal(levels_packet_ms(rows[i].packet, rows[i].size), rows[i].ms);
}

static void test_report(void **state)
{
	(void)state;
	uint8_t voice[LEVELS_BYTES_MAX], older[LEVELS_BYTES_MAX], out[1000];
	struct report_part packet, copy;
	struct report in;
	memset(voice, 0x5a, sizeof(voice));
	memset(older, 0xa5, sizeof(older));
	for (unsigned level = 0; level <= LEVELS_OWN; level++) {
		if (level == LEVELS)
			continue;
		const size_t bytes = level == LEVELS_OWN ? 33 : levels_get(level).bytes;
		const struct report report = {.wanted = 5,
			.level = (uint8_t)level,
			.copy = (uint8_t)(level % 3),
			.missing = 7,
			.queue = 9,
			.loudness = 30};
		size_t size = report_write(&report, (struct report_part){voice, bytes},
			(struct report_part){older, bytes}, 11, out);
		assert_int_equal(report_read(out, size, &in, &packet, &copy), 0);
		assert_memory_equal(&in, &report, sizeof(in));
		assert_int_equal(packet.size, bytes);
		assert_memory_equal(packet.data, voice, bytes);
		assert_int_equal(copy.size, report.copy != 0 ? bytes : 0);
		if (copy.size > 0)
			assert_memory_equal(copy.data, older, bytes);
		out[size - 1] = 1; // filling is zeros
		assert_int_equal(report_read(out, size, &in, &packet, &copy), -EBADMSG);
		assert_int_equal(report_read(out, size - 12, &in, &packet, &copy), -EBADMSG);
	}
}

static void test_refused_reports(void **state)
{
	(void)state;
	static const uint8_t heads[][REPORT_SIZE] = {
		{6 << 5 | 4 << 2}, // a level wanted that there is not
		{5 << 5 | 6 << 2}, // a level that there is not
		{4 << 2 | 3},      // a copy that there is not
		{4 << 2, 201},     // more missing than all
	};
	uint8_t data[300] = {0};
	struct report_part packet, copy;
	struct report in;
	for (size_t i = 0; i < sizeof(heads) / sizeof(heads[0]); i++) {
		memcpy(data, heads[i], REPORT_SIZE);
		assert_int_equal(report_read(data, sizeof(data), &in, &packet, &copy), -EBADMSG);
	}
	assert_int_equal(report_read(data, 3, &in, &packet, &copy), -EBADMSG);
}

static uint16_t size_heard = 80;

static void hear(struct meter *meter, unsigned path, uint32_t number, uint64_t now_ms, int late_ms)
{
	// The other clock is 40 s behind ours.
	meter_heard(meter,
		&(struct meter_frame){.path = path,
			.number = number,
			.numbers = 1,
			.size = size_heard,
			.clock_ms = (uint16_t)(now_ms - 40000)},
		now_ms + (uint64_t)late_ms);
}

static void test_missing(void **state)
{
	(void)state;
	struct meter meter = {0};
	uint64_t now = 1000000;
	uint32_t n = UINT32_MAX - 60; // goes round
	assert_int_equal(meter_queue(&meter, now), REPORT_UNKNOWN);
	for (unsigned i = 0; i < 100; i++, n++, now += 20)
		if (i % 10 != 3)
			hear(&meter, 2, n, now, 5);
	assert_int_equal(meter_missing(&meter), REPORT_WHOLE / 10);
	assert_int_equal(meter_queue(&meter, now), 0);
	for (unsigned i = 0; i < 60; i++, n++, now += 20)
		hear(&meter, 2, n, now, 5);
	assert_int_equal(meter_missing(&meter), 0);
	// Numbers that jump begin anew, however far they do.
	hear(&meter, 2, n + INT32_MAX, now, 5);
	hear(&meter, 2, n, now, 5);
	assert_int_equal(meter_missing(&meter), 0);
}

static void test_queue(void **state)
{
	(void)state;
	struct meter meter = {0};
	uint64_t now = 1000000;
	uint32_t n = 0;
	for (; n < 100; n++, now += 20)
		hear(&meter, 2, n, now, 30);
	for (; n < 120; n++, now += 20)
		hear(&meter, 2, n, now, 130);
	assert_int_equal(meter_queue(&meter, now + 110), 100 / REPORT_QUEUE_UNIT);
	// Jitter is none: one frame of the last is fast.
	for (; n < 200; n++, now += 20)
		hear(&meter, 2, n, now, n % 4 == 0 ? 30 : 90);
	assert_int_equal(meter_queue(&meter, now), 0);
	// Another path has a delay of its own.
	for (; n < 220; n++, now += 20)
		hear(&meter, 0, n, now, 200);
	assert_int_equal(meter_queue(&meter, now + 180), 0);
	// Nothing comes any more.
	assert_int_equal(meter_queue(&meter, now + 5000), REPORT_UNKNOWN);
}

// When a level falls, frames of another size come, and the queue is still there.
static void test_queue_of_other_sizes(void **state)
{
	(void)state;
	static const uint16_t sizes[] = {80, 160, 195, 312};
	for (unsigned i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
		struct meter meter = {0};
		uint64_t now = 1000000;
		uint32_t n = 0;
		size_heard = 156;
		for (; n < 100; n++, now += 20)
			hear(&meter, 2, n, now, 30);
		size_heard = sizes[i];
		for (; n < 120; n++, now += 20)
			hear(&meter, 2, n, now, 430);
		assert_in_range(meter_queue(&meter, now + 400), 270 / REPORT_QUEUE_UNIT,
			400 / REPORT_QUEUE_UNIT);
		// Larger frames may take longer, and that is no queue.
		for (; n < 200; n++, now += 20)
			hear(&meter, 2, n, now, 30 + (sizes[i] > 156 ? (sizes[i] - 156) / 4 : 0));
		assert_int_equal(meter_queue(&meter, now), 0);
	}
	size_heard = 80;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_levels),
		cmocka_unit_test(test_packet_length),
		cmocka_unit_test(test_report),
		cmocka_unit_test(test_refused_reports),
		cmocka_unit_test(test_missing),
		cmocka_unit_test(test_queue),
		cmocka_unit_test(test_queue_of_other_sizes),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
