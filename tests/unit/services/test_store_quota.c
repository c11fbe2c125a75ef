// SPDX-License-Identifier: BSD-3-Clause
// A source that pays every price still leaves space in a queue for other sources.
#include "controlplane/services/store/quota.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

// Returns how many letters with the highest postage the queue takes from a new source.
static unsigned flood(struct quota *quota, uint32_t share, uint8_t size)
{
	const struct store_config config = {.count = 512, .kib = 2048};
	struct store_letter letter = {.size = size, .share = share, .postage = UINT8_MAX};

	quota->share = (struct quota_use){0};
	while (quota_judge(quota, &config, &letter) == 0)
		quota_include(quota, &letter, share, 1u << 2 * size);
	assert_int_equal(letter.price, 0); // no client works for a letter that cannot get in
	return quota->share.count;
}

static void test_postage_does_not_buy_the_whole_queue(void **state)
{
	(void)state;
	struct quota by_count = {0}, by_bytes = {0};

	assert_int_equal(flood(&by_count, 1, 0), 480);
	assert_int_equal(flood(&by_count, 2, 0), 32);
	assert_int_equal(flood(&by_bytes, 1, 2), 120);
	assert_int_equal(flood(&by_bytes, 2, 0), 128);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_postage_does_not_buy_the_whole_queue)};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
