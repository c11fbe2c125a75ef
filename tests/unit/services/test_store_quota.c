// SPDX-License-Identifier: BSD-3-Clause
// A source that pays every price still leaves space in a queue for other sources.
#include "services/store/quota.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { NONE = 0, HIGHEST = 22 };

static double hashes; // that the stored letters have cost on average

// Returns how many letters the queue takes from a new source that pays up to `postage`.
static unsigned flood(struct quota *quota, uint8_t postage, uint8_t size)
{
	const struct store_config config = {.count = 512, .kib = 2048};
	struct store_letter letter = {.size = size, .share = 1, .postage = postage};
	const uint32_t before = quota->queue.count;

	quota->own = (struct quota_use){0};
	while (quota_judge(quota, &config, &letter) == 0) {
		quota_include(quota, &letter, letter.charged, 1u << 2 * size);
		hashes += letter.price != 0 ? 1u << letter.price : 0;
	}
	// No client works for a letter that cannot get in.
	assert_true(letter.price == 0 || postage < HIGHEST);
	return quota->queue.count - before;
}

static void test_postage_takes_nothing_from_other_sources(void **state)
{
	(void)state;
	struct quota by_count = {0}, by_bytes = {0};

	hashes = 0;
	assert_int_equal(flood(&by_count, HIGHEST, 0), 256 + 4096);
	assert_int_equal((unsigned)(hashes / 1e8), 117);
	assert_int_equal(flood(&by_count, NONE, 0), 256);
	assert_int_equal(flood(&by_bytes, HIGHEST, 2), 64 + 1024);
	assert_int_equal(flood(&by_bytes, NONE, 2), 64);
}

// Returns how many sources get a letter in, one after the other.
static unsigned count_sources(struct quota *quota, uint8_t postage, uint8_t size)
{
	unsigned sources = 0;

	while (flood(quota, postage, size) > 0)
		sources++;
	return sources;
}

static void test_a_queue_is_bounded_and_closes_only_for_a_crowd(void **state)
{
	(void)state;
	struct quota unpaid = {0}, by_count = {0}, by_bytes = {0};

	assert_int_equal(count_sources(&unpaid, NONE, 0), 34);
	assert_int_equal(flood(&unpaid, 16, 0), 256);
	assert_int_equal(count_sources(&by_count, HIGHEST, 0), 3106);
	assert_int_equal(by_count.queue.count, 8192);
	assert_int_equal(count_sources(&by_bytes, HIGHEST, 2), 802);
	assert_int_equal(by_bytes.queue.kib, 32768);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_postage_takes_nothing_from_other_sources),
		cmocka_unit_test(test_a_queue_is_bounded_and_closes_only_for_a_crowd)};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
