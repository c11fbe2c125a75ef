// SPDX-License-Identifier: BSD-3-Clause
// A file beside a call on a modem that queues for a second, on a virtual clock: the voice waits
// hardly longer than without it, and the file still gets most of the line.
#include "endpoint/transfer/shape.h"
#include "tests/unit/fixtures/sized.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

enum {
	WAY = 4096,
	HEADERS = 74, // of a frame on the wire
	VOICE = 150,  // bytes every 20 ms
	QUEUE_MS = 1000,
	RUN_MS = 40000,
	FRAMES = RUN_MS / 20,
};

// Frames in order, with the time at which each arrives.
struct way {
	struct {
		uint64_t at;
		size_t size;
		uint8_t data[ENDPOINT_DATA_MAX];
	} frames[WAY];
	unsigned first, count;
};

static struct way up, down;
static struct endpoint_time now;
static double bytes_a_ms, free_at;
static unsigned delay_ms, waits[FRAMES];

// Puts bytes into the modem. Returns the ms that they wait there; above QUEUE_MS they are dropped.
static unsigned modem(size_t size)
{
	free_at = free_at > (double)now.monotonic_ms ? free_at : (double)now.monotonic_ms;
	const unsigned wait = (unsigned)(free_at - (double)now.monotonic_ms);
	if (wait <= QUEUE_MS)
		free_at += (double)size / bytes_a_ms;
	return wait;
}

static void put(struct way *way, uint64_t at, const uint8_t *data, size_t size)
{
	const unsigned last = (way->first + way->count++) % WAY;
	assert_true(way->count <= WAY);
	way->frames[last].at = at;
	way->frames[last].size = size;
	memcpy(way->frames[last].data, data, size);
}

static void deliver(struct way *way, struct endpoint_transfer *to)
{
	for (; way->count > 0 && way->frames[way->first].at <= now.monotonic_ms; way->count--) {
		endpoint_transfer_data(
			to, way->frames[way->first].data, way->frames[way->first].size, now);
		way->first = (way->first + 1) % WAY;
	}
}

static void send_up(void *context, const uint8_t *data, size_t size)
{
	(void)context;
	if (modem(size + HEADERS) <= QUEUE_MS)
		put(&up, (uint64_t)free_at + delay_ms, data, size);
}

static void send_down(void *context, const uint8_t *data, size_t size)
{
	(void)context;
	put(&down, now.monotonic_ms + delay_ms, data, size);
}

static bool read_zeros(void *context, uint64_t offset, uint8_t *out, size_t size)
{
	(void)context, (void)offset;
	memset(out, 0, size);
	return true;
}

static bool write_nowhere(void *context, const uint8_t *data, size_t size)
{
	(void)context, (void)data, (void)size;
	return true;
}

static int by_size(const void *a, const void *b)
{
	return (int)*(const unsigned *)a - (int)*(const unsigned *)b;
}

// Sends and talks for RUN_MS. Leaves the waits of the voice sorted, and returns the file's share of
// the line.
static double run(unsigned kbit, unsigned round_trip_ms, bool yields)
{
	const struct endpoint_transfer_output out = {.send = send_up, .read = read_zeros};
	const struct endpoint_transfer_output in = {.send = send_down, .write = write_nowhere};
	struct endpoint_transfer *sender, *receiver;
	struct endpoint_transfer_status status;

	up.count = down.count = 0;
	bytes_a_ms = kbit / 8.0;
	delay_ms = round_trip_ms / 2;
	now.monotonic_ms += 10000;
	assert_int_equal(endpoint_transfer_receive(&receiver, &in, UINT32_MAX), 0);
	assert_int_equal(transfer_send(&sender, &out, UINT32_MAX,
				 (struct transfer_shape){.yields = yields}, now),
		0);
	for (unsigned ms = 0; ms < RUN_MS; ms++, now.monotonic_ms++) {
		deliver(&up, receiver);
		deliver(&down, sender);
		endpoint_transfer_tick(receiver, now);
		endpoint_transfer_tick(sender, now);
		if (ms % 20 == 0)
			waits[ms / 20] = modem(VOICE);
	}
	endpoint_transfer_status(sender, &status);
	assert_int_equal(status.state, ENDPOINT_TRANSFER_RUNNING);
	endpoint_transfer_free(sender);
	endpoint_transfer_free(receiver);
	qsort(waits, FRAMES, sizeof(waits[0]), by_size);
	return (double)status.arrived / RUN_MS / bytes_a_ms;
}

static void the_voice_waits_30_ms_at_most(void **state)
{
	static const unsigned rates[] = {1000, 2000, 5000}, round_trips[] = {10, 40, 100, 200};
	(void)state;
	for (unsigned i = 0; i < 12; i += sized(9, 1)) {
		const double share = run(rates[i % 3], round_trips[i / 3], true);
		print_message("%u kbit/s, %u ms: median %u, p99 %u, most %u ms; %.2f of the line\n",
			rates[i % 3], round_trips[i / 3], waits[FRAMES / 2],
			waits[FRAMES * 99 / 100], waits[FRAMES - 1], share);
		assert_in_range(waits[FRAMES - 1], 0, 30);
		assert_true(share > 0.6);
	}
}

static void a_file_that_does_not_yield_fills_the_queue(void **state)
{
	(void)state;
	(void)run(1000, 40, false);
	assert_true(waits[FRAMES / 2] > 400);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_voice_waits_30_ms_at_most),
		cmocka_unit_test(a_file_that_does_not_yield_fills_the_queue),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
