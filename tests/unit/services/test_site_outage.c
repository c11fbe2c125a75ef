// SPDX-License-Identifier: BSD-3-Clause
// What a machine remembers of a partial outage: silent placement groups, and missed events.
#include "services/store/rados/layout.h"
#include "services/store/rados/missed.h"
#include "services/store/rados/silence.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

// The hashes are those of `ceph osd map POOL NAME blindrelay`.
static void test_parts_follow_placement_groups(void **state)
{
	(void)state;
	assert_int_equal(silence_part("a"), 0xc0e7bef4 % SILENCE_PARTS);
	assert_int_equal(silence_part("letters.77"), 0xf4888072 % SILENCE_PARTS);
	assert_int_equal(silence_part("letters.1023"), 0xab13856f % SILENCE_PARTS);
	assert_int_equal(silence_part("letters.1023.31"), 0x182bfa9e % SILENCE_PARTS);
	assert_int_equal(silence_part("pile.694.00112233445566778899aabbccddeeff"),
		0x0d1da217 % SILENCE_PARTS);
}

static void test_a_spare_is_in_another_group(void **state)
{
	(void)state;
	assert_int_not_equal(silence_part(SITE_OBJECT) % 2, silence_part(SPARE SITE_OBJECT) % 2);
	assert_int_not_equal(
		silence_part(CLOCKS_OBJECT) % 2, silence_part(SPARE CLOCKS_OBJECT) % 2);
}

static void test_few_threads_wait_for_a_silent_part(void **state)
{
	static struct silence silence;
	(void)state;
	silence_note(&silence, 7, 1000, true);
	for (unsigned i = 0; i < 2 * SILENCE_WAITERS; i++)
		assert_int_equal(
			silence_admits(&silence, 7, 1000, &(bool){false}), i < SILENCE_WAITERS);
	assert_true(silence_admits(&silence, 8, 1000, &(bool){false}));
	silence_leave(&silence, true);
	assert_true(silence_admits(&silence, 7, 1000, &(bool){false}));
	assert_int_equal(silence_count(&silence, 1000), 1);
	assert_int_equal(silence_count(&silence, 1000 + SILENCE_MS), 0);
	silence_note(&silence, 7, 1000, false);
	assert_true(silence_admits(&silence, 7, 1000, &(bool){false}));
}

static void test_events_are_repeated_for_each_returning_machine(void **state)
{
	struct missed missed = {0};
	uint8_t address[32] = {1};
	(void)state;
	for (unsigned hearers = 1; hearers < 3; hearers++) {
		missed_add(&missed, address, hearers);
		missed_review(&missed, hearers, 3);
		assert_false(missed_take(&missed, address));
		missed_review(&missed, hearers + 1, 3);
		assert_true(missed_take(&missed, address));
		assert_int_equal(address[0], 1);
		assert_false(missed_take(&missed, address));
	}
	for (unsigned i = 0; i <= MISSED_MAX; i++)
		missed_add(&missed, address, 2);
	assert_int_equal(missed.count, MISSED_MAX);
	missed_review(&missed, 2, 2); // the third machine is gone for good
	assert_null(missed.ring);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_parts_follow_placement_groups),
		cmocka_unit_test(test_a_spare_is_in_another_group),
		cmocka_unit_test(test_few_threads_wait_for_a_silent_part),
		cmocka_unit_test(test_events_are_repeated_for_each_returning_machine),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
