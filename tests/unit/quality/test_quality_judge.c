// SPDX-License-Identifier: BSD-3-Clause
// What a relay's counts say of the way to it and back, and that they never add to the reports.
#include "endpoint/quality/judge.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

// Our clock at the relay's 0; both wrap in the middle.
enum { BEGIN = 100000, SECOND = 1000 };

struct way {
	unsigned up, behind, down; // lost of 50 datagrams a second
	unsigned up_ms, down_ms;   // one-way delay
};

static void seconds(struct judge *judge, struct judge_reading *r, unsigned count, struct way way)
{
	for (unsigned i = 0; i < count; i++) {
		r->asked_ms += SECOND;
		r->answered_ms = r->asked_ms + way.up_ms + way.down_ms;
		r->relay_ms = (uint32_t)(r->asked_ms - BEGIN) + way.up_ms - 500;
		r->sent += 50;
		r->received += 50 - way.up;
		r->passed += 50;
		r->got += 50 - way.down;
		r->reported = (uint8_t)((way.up + way.behind) * 4);
		judge_heard(judge, r);
	}
}

static struct judge_reading begin(void)
{
	return (struct judge_reading){
		.asked_ms = BEGIN, .sent = UINT32_MAX - 60, .received = 7, .passed = UINT32_MAX};
}

static void test_loss(void **state)
{
	(void)state;
	struct judge judge = {0};
	struct judge_reading r = begin();
	unsigned missing;
	assert_int_equal(judge_loss(&judge, &missing), JUDGE_UNKNOWN);
	seconds(&judge, &r, 1, (struct way){.up = 5});
	assert_int_equal(judge_loss(&judge, &missing), JUDGE_UNKNOWN);
	seconds(&judge, &r, 4, (struct way){.up = 5, .down = 10});
	assert_int_equal(judge_up_missing(&judge), 20);
	assert_int_equal(judge_down_missing(&judge), 40);
	assert_int_equal(judge_loss(&judge, &missing), JUDGE_UP);
	assert_int_equal(missing, 20);
	seconds(&judge, &r, 6, (struct way){.up = 1, .behind = 5});
	assert_int_equal(judge_loss(&judge, &missing), JUDGE_BEHIND);
	assert_int_equal(missing, 20);
	seconds(&judge, &r, 6, (struct way){0});
	assert_int_equal(judge_loss(&judge, &missing), JUDGE_UNKNOWN);
}

static void test_queue(void **state)
{
	(void)state;
	struct judge judge = {0};
	struct judge_reading r = begin();
	seconds(&judge, &r, 5, (struct way){.up_ms = 20, .down_ms = 30});
	assert_int_equal(judge.up.queue_ms, 0);
	assert_int_equal(judge_queue(&judge, 80), JUDGE_BEHIND);
	seconds(&judge, &r, 1, (struct way){.up_ms = 100, .down_ms = 35});
	assert_int_equal(judge.up.queue_ms, 80);
	assert_int_equal(judge.down.queue_ms, 5);
	assert_int_equal(judge_queue(&judge, 84), JUDGE_UP);
	// A longer route is no queue for ever.
	seconds(&judge, &r, 100, (struct way){.up_ms = 100, .down_ms = 35});
	assert_int_equal(judge.up.queue_ms, 0);
}

// A relay that says anything at all.
static void test_lies(void **state)
{
	(void)state;
	struct judge judge = {0};
	struct judge_reading r = begin();
	unsigned missing;
	seconds(&judge, &r, 5, (struct way){.up = 0, .behind = 2});
	for (unsigned i = 0; i < 5; i++) { // nothing has come, it says
		r.received -= 50;
		seconds(&judge, &r, 1, (struct way){.behind = 2});
	}
	assert_int_equal(judge_loss(&judge, &missing), JUDGE_UP);
	assert_int_equal(missing, 8); // as reported, and not more
	r.received -= 1000;           // a tally that begins anew
	seconds(&judge, &r, 1, (struct way){0});
	assert_int_equal(judge.count, 1);
	r.received += 100000;
	r.relay_ms += 1000000;
	seconds(&judge, &r, 3, (struct way){0});
	assert_int_equal(judge_up_missing(&judge), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_loss),
		cmocka_unit_test(test_queue),
		cmocka_unit_test(test_lies),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
