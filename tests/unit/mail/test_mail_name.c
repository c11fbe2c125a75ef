// SPDX-License-Identifier: BSD-3-Clause
// The client's core for names, against a relay whose answers are lost, altered and replayed.
#include "tests/unit/fixtures/name_relay.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { KEY, ASK, FIND, PUT, DAY_S = 86400 };

static struct name_relay relay;
static struct name_reply kept;
static unsigned target;
static size_t offset;
static enum { NOTHING, LOSE, FLIP, KEEP, REPLAY, RIVAL, STALL } fault;

static void meddle(unsigned number, const struct mail_request *request, struct name_reply *reply)
{
	if (fault == STALL && number >= PUT) {
		reply->answer.record = (struct names_record){0};
		names_stamp(&reply->answer, request->body, request->size, &relay.keys);
	}
	if (number != target)
		return;
	if (fault == LOSE)
		reply->status = 0;
	if (fault == FLIP)
		reply->bytes[offset % reply->size] ^= 1;
	if (fault == KEEP)
		kept = *reply;
	if (fault == REPLAY)
		*reply = kept;
	if (fault == RIVAL) {
		fault = NOTHING;
		name_dialog(&relay, 9, NAME_CLAIM);
	}
}

static int begin(void **state)
{
	(void)state;
	name_relay_make(&relay, 1);
	relay.meddle = meddle;
	fault = NOTHING;
	return 0;
}

#define DIALOG(who, action, wanted)                                                                \
	assert_int_equal(name_dialog(&relay, who, action).outcome, wanted)

static void test_lost_answers(void **state)
{
	for (target = KEY; target <= PUT; target++) {
		begin(state);
		fault = LOSE;
		DIALOG(1, NAME_CLAIM, NAME_DONE);
		DIALOG(1, NAME_GIVE, NAME_DONE);
		DIALOG(2, NAME_CLAIM, NAME_DONE);
		DIALOG(2, NAME_RELEASE, NAME_DONE);
		assert_int_equal(names_number(relay.record.number), 4);
	}
}

static void test_altered_answers(void **state)
{
	(void)state;
	fault = FLIP;
	for (target = KEY; target <= PUT; target++)
		for (offset = 0; offset < sizeof(struct names_answer); offset += 67)
			DIALOG(1, NAME_CLAIM, NAME_FORGED);
}

static void test_replayed_answer(void **state)
{
	(void)state;
	DIALOG(1, NAME_CLAIM, NAME_DONE);
	target = FIND;
	fault = KEEP;
	DIALOG(2, NAME_FIND, NAME_DONE);
	fault = REPLAY;
	DIALOG(2, NAME_FIND, NAME_FORGED);
}

static void test_keys_of_another_relay(void **state)
{
	(void)state;
	relay.key[3] ^= 1;
	DIALOG(2, NAME_FIND, NAME_FORGED);
}

static void test_rival(void **state)
{
	(void)state;
	target = FIND;
	fault = RIVAL;
	DIALOG(1, NAME_CLAIM, NAME_TAKEN);
}

static void test_relay_that_never_stores(void **state)
{
	(void)state;
	fault = STALL;
	DIALOG(1, NAME_CLAIM, NAME_BUSY);
}

static void test_monthly_renewal(void **state)
{
	(void)state;
	for (unsigned day = 0; day <= 60; day += 10, relay.now += 10 * DAY_S) {
		DIALOG(1, NAME_RENEW, NAME_DONE);
		assert_int_equal(names_number(relay.record.number), 1 + day / 30);
	}
	DIALOG(1, NAME_RELEASE, NAME_DONE);
	DIALOG(1, NAME_RENEW, NAME_MISSING);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_lost_answers),
		cmocka_unit_test_setup(test_altered_answers, begin),
		cmocka_unit_test_setup(test_replayed_answer, begin),
		cmocka_unit_test_setup(test_keys_of_another_relay, begin),
		cmocka_unit_test_setup(test_rival, begin),
		cmocka_unit_test_setup(test_relay_that_never_stores, begin),
		cmocka_unit_test_setup(test_monthly_renewal, begin),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
