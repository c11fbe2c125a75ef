// SPDX-License-Identifier: BSD-3-Clause
// Two ends whose clocks differ agree when to rise, or do not.
#include "endpoint/quality/agree.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { AHEAD = 47000 }; // the other clock is behind ours by so much: it goes round in between

static uint8_t proposal[AGREE_PROPOSE_SIZE], answer[AGREE_CONSENT_SIZE];

static void test_yes(void **state)
{
	(void)state;
	struct agree a = {0}, b = {0};
	unsigned level = 0;
	for (uint64_t now = 100000; now < 400000; now += 7777) {
		assert_true(agree_propose(&a, 3, 50, now, proposal));
		uint64_t at = agree_proposed(
			&b, proposal, sizeof(proposal), AHEAD, now + AHEAD + 25, &level);
		assert_int_equal(at, now + AHEAD + AGREE_AHEAD_MS + 100);
		assert_int_equal(level, 3);
		agree_consent(&b, true, answer);
		assert_int_equal(agree_answered(&a, answer, sizeof(answer), now + 50),
			now + AGREE_AHEAD_MS + 100);
		// Either end may fail before that.
		agree_cancel(&a, answer);
		assert_true(agree_answered(&b, answer, sizeof(answer), now + 900) == UINT64_MAX);
		agree_cancel(&b, answer);
		assert_true(agree_answered(&a, answer, sizeof(answer), now + 900) == UINT64_MAX);
	}
}

static void test_no(void **state)
{
	(void)state;
	struct agree a = {0}, b = {0};
	unsigned level;
	assert_true(agree_propose(&a, 3, 50, 100000, proposal));
	assert_false(agree_propose(&a, 3, 50, 104999, proposal)); // too early
	assert_true(agree_proposed(&b, proposal, sizeof(proposal), 0, 100025, &level) != 0);
	assert_int_equal(agree_proposed(&b, proposal, sizeof(proposal), 0, 100030, &level), 0);
	agree_consent(&b, false, answer);
	assert_true(agree_answered(&a, answer, sizeof(answer), 100050) == UINT64_MAX);
	agree_consent(&b, true, answer); // too late, it was a no
	assert_int_equal(agree_answered(&a, answer, sizeof(answer), 100060), 0);
}

static void test_nonsense(void **state)
{
	(void)state;
	struct agree a = {0}, b = {0};
	unsigned level;
	assert_true(agree_propose(&a, 3, 50, 100000, proposal));
	assert_int_equal(agree_proposed(&b, proposal, 3, 0, 100025, &level), 0);
	assert_int_equal(agree_proposed(&b, proposal, sizeof(proposal), 20000, 100025, &level), 0);
	answer[0] = (uint8_t)(a.id + 1);
	answer[1] = 1;
	assert_int_equal(agree_answered(&a, answer, sizeof(answer), 100050), 0);
	answer[0] = a.id;
	answer[1] = 2;
	assert_int_equal(agree_answered(&a, answer, sizeof(answer), 100050), 0);
	answer[1] = 1;
	assert_int_equal(agree_answered(&a, answer, 1, 100050), 0);
	assert_int_equal(agree_answered(&a, answer, sizeof(answer), 102001), 0); // too late
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_yes),
		cmocka_unit_test(test_no),
		cmocka_unit_test(test_nonsense),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
