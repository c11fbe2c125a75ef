// SPDX-License-Identifier: BSD-3-Clause
// A file beside a voice, on lines of several rates: the queue stays short, and most of the line is
// used. The line is a queue that lets a packet through after another.
#include "endpoint/quality/bucket.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

enum { MS = 1000000, PACKET = 1200, WAYS = 1 << 16 };

static struct {
	struct bucket bucket;
	uint64_t now, free_at, worst_ns, sent;
	uint64_t due[WAYS], left[WAYS]; // acknowledgements on their way, in order
	unsigned first, count;
	bool busy;
	uint32_t dice;
} line;

static void begin(void)
{
	line.now = 5000 * (uint64_t)MS;
	line.free_at = line.worst_ns = line.sent = line.first = line.count = 0;
	bucket_begin(&line.bucket, line.now);
}

// A busy host reads some of what comes late.
static uint64_t pause(void)
{
	line.dice = line.dice * 1103515245 + 12345;
	return line.busy && (line.dice >> 16) % 8 == 0 ? (line.dice >> 20) % 50 * MS : 0;
}

// For so long, in steps of a millisecond, as a loop has them.
static void run(unsigned ms, double bytes_a_ms, unsigned round_trip_ms)
{
	const uint64_t packet_ns = (uint64_t)(PACKET / bytes_a_ms * MS);
	line.worst_ns = line.sent = 0;
	for (unsigned i = 0; i < ms; i++, line.now += MS) {
		for (; line.count > 0 && line.due[line.first] <= line.now; line.count--) {
			bucket_round_trip(
				&line.bucket, line.now - line.left[line.first] + pause(), line.now);
			line.first = (line.first + 1) % WAYS;
		}
		while (bucket_due(&line.bucket, line.now) <= line.now && line.count < WAYS) {
			unsigned last = (line.first + line.count++) % WAYS;
			line.free_at = line.free_at > line.now ? line.free_at : line.now;
			if (line.free_at - line.now > line.worst_ns)
				line.worst_ns = line.free_at - line.now;
			line.free_at += packet_ns;
			line.due[last] = line.free_at + (uint64_t)round_trip_ms * MS;
			line.left[last] = line.now;
			line.sent += PACKET;
			bucket_spend(&line.bucket, PACKET);
		}
	}
}

static void leaves_room(void **state)
{
	static const double rates[] = {50, 250, 1250, 12500};
	static const unsigned round_trips[] = {30, 100, 200};
	(void)state;
	for (unsigned i = 0; i < 12; i++) {
		const double rate = rates[i % 4];
		const unsigned round_trip_ms = round_trips[i / 4];
		begin();
		run(20000, rate, round_trip_ms); // the rate is sought
		assert_in_range(line.worst_ns, 0, 60 * MS);
		run(20000, rate, round_trip_ms);
		assert_in_range(line.worst_ns, 0, 60 * MS);
		assert_true((double)line.sent > 0.7 * 20000 * rate);
	}
}

static void follows_the_line(void **state)
{
	(void)state;
	begin();
	run(20000, 1250, 30);
	run(2000, 250, 30); // it has become narrow
	run(10000, 250, 30);
	assert_in_range(line.worst_ns, 0, 60 * MS);
	run(20000, 250, 100); // the way has become longer
	run(10000, 250, 100);
	assert_true((double)line.sent > 0.6 * 10000 * 250);
}

static void pauses_are_no_queue(void **state)
{
	(void)state;
	line.busy = true;
	for (unsigned i = 0; i < 3; i++) {
		begin();
		run(10000, 12500, 30);
		run(10000, 12500, 30);
		assert_true((double)line.sent > 0.5 * 10000 * 12500);
	}
	line.busy = false;
}

static void silence_changes_nothing(void **state)
{
	(void)state;
	begin();
	const double rate = line.bucket.rate;
	for (unsigned i = 0; i < 50; i++)
		(void)bucket_due(&line.bucket, line.now += 100 * (uint64_t)MS);
	assert_true(line.bucket.rate >= rate && line.bucket.rate <= rate);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(leaves_room),
		cmocka_unit_test(follows_the_line),
		cmocka_unit_test(pauses_are_no_queue),
		cmocka_unit_test(silence_changes_nothing),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
