// SPDX-License-Identifier: BSD-3-Clause
// A file that is fetched in slices beside a call, on a virtual clock: a slice keeps the voice
// waiting for less than 30 ms, and the file still gets a share of the line.
#include "endpoint/client/mailbox/slices.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

enum { HEADERS = 300, SETTLED = 100 }; // bytes of HTTP, TLS and TCP; slices

struct seen {
	uint64_t longest_us; // that a slice had the line
	unsigned percent;    // of the time, that slices had it
};

// Fetches blocks over a line. The first `ignored` slices do not count.
static struct seen fetch(
	struct slices *slices, uint64_t kbit, uint64_t round_trip_ms, unsigned ignored)
{
	struct seen seen = {0};
	uint64_t busy_us = 0, all_us = 0, chance = 1;
	uint32_t left = SLICE_MAX;

	for (unsigned i = 0; i < 2000; i++) {
		const uint32_t size = slices->size < left ? slices->size : left;
		const uint64_t line_us = (size + size / 20 + HEADERS) * UINT64_C(8000) / kbit;
		chance = chance * 6364136223846793005u + 1;
		const uint64_t us = round_trip_ms * 1000 + line_us + (chance >> 40) % 4000;
		slices_took(slices, size, us);
		left = left > size ? left - size : SLICE_MAX;
		if (i < ignored)
			continue;
		seen.longest_us = line_us > seen.longest_us ? line_us : seen.longest_us;
		busy_us += line_us;
		all_us += us;
	}
	seen.percent = (unsigned)(100 * busy_us / all_us);
	return seen;
}

static void the_voice_waits_less_than_30_ms(void **state)
{
	(void)state;
	for (uint64_t kbit = 500; kbit <= 16000; kbit *= 2) {
		struct slices slices;
		slices_begin(&slices);
		const struct seen seen = fetch(&slices, kbit, 43, 0);
		assert_in_range(seen.longest_us, 1, 30000);
		assert_in_range(seen.percent, 15, 100); // at best 13 of 56 ms
	}
}

static void it_follows_a_line_that_changes(void **state)
{
	struct slices slices;
	(void)state;
	slices_begin(&slices);
	(void)fetch(&slices, 16000, 43, 0);
	assert_in_range(fetch(&slices, 1000, 43, 8).longest_us, 1, 30000);
	const struct seen farther = fetch(&slices, 1000, 143, SETTLED);
	assert_in_range(farther.longest_us, 10000, 30000);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_voice_waits_less_than_30_ms),
		cmocka_unit_test(it_follows_a_line_that_changes),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
