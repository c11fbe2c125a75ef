// SPDX-License-Identifier: BSD-3-Clause
// Calls that ring, on a virtual clock: the caller's time holds, and it learns truly why nobody
// answers. Calls also begin where large packets vanish.
#include "endpoint/phone/ringing.h"
#include "endpoint/client/call/crossing.h"
#include "tests/unit/fixtures/phone_pair.h"

static size_t longest;         // datagram that does not vanish
static struct town_user *deaf; // to whom larger ones vanish; NULL: everywhere

// Begins with those times to ring, and lets alice call.
static void ring(uint32_t alice_ms, uint32_t bob_ms)
{
	town_begin(&t, 1);
	t.users[0].config.ring_timeout_ms = alice_ms;
	t.users[1].config.ring_timeout_ms = bob_ms;
	alice = town_user_make(&t, 0, &cone, 1);
	bob = town_user_make(&t, 1, &cone, 1);
	phone_listen(bob->phone, town_time(&t));
	town_run(&t, 2000);
	call(alice, bob);
	assert_non_null(town_wait(&t, alice, 0, PHONE_RINGING, 2000));
	assert_non_null(town_wait(&t, bob, 0, PHONE_INCOMING, 2000));
}

static void assert_ends(struct town_user *user, enum phone_end why, uint64_t within_ms)
{
	const struct town_event *event = town_wait(&t, user, 0, PHONE_ENDED, within_ms);
	assert_non_null(event);
	assert_int_equal(event->event.ended.why, why);
}

static void it_rings_as_long_as_the_caller_waits(void **state)
{
	(void)state;
	ring(300000, 0);
	assert_null(town_wait(&t, bob, 0, PHONE_ENDED, 290000));
	assert_int_equal(phone_answer(bob->phone, bob->call, town_time(&t)), 0);
	assert_non_null(town_wait(&t, alice, 0, PHONE_ANSWERED, 1000));
}

static void the_callers_time_ends_it(void **state)
{
	(void)state;
	ring(300000, 0);
	assert_null(town_wait(&t, alice, 0, PHONE_ENDED, 297000));
	assert_ends(alice, PHONE_END_NO_ANSWER, 3000);
	assert_ends(bob, PHONE_END_CANCELLED, 1000);
}

static void the_callees_time_is_no_refusal(void **state)
{
	(void)state;
	ring(300000, 20000);
	assert_ends(alice, PHONE_END_NO_ANSWER, 21000);
}

static void busy_is_not_declined(void **state)
{
	(void)state;
	ring(0, 0);
	assert_int_equal(phone_busy(bob->phone, bob->call, town_time(&t)), 0);
	assert_ends(alice, PHONE_END_BUSY, 1000);
}

static void declined_after_a_minute_is_declined(void **state)
{
	(void)state;
	ring(300000, 0);
	town_run(&t, 100000);
	assert_int_equal(phone_hangup(bob->phone, bob->call, town_time(&t)), 0);
	assert_ends(alice, PHONE_END_DECLINED, 1000);
}

static bool vanish(struct town *town, struct town_packet *packet)
{
	(void)town;
	return packet->size <= longest ||
	       (deaf != NULL && !net_address_equal(&packet->destination.address, &deaf->outside));
}

static void large_packets_vanish(void **state)
{
	for (unsigned i = 0; i < 6; i++) {
		begin(i + 1, &cone, &symmetric, 1);
		longest = (i < 3 ? 1200 : 576) - 28;
		deaf = i % 3 == 0 ? NULL : i % 3 == 1 ? alice : bob;
		t.look = vanish;
		talk();
		town_run(&t, 3000);
		assert_true(alice->heard_last_at + 100 > t.now_ms &&
			    bob->heard_last_at + 100 > t.now_ms);
		end(state);
	}
}

// Returns the first verdict that is not to wait, and *ms when it came.
static enum crossing_verdict verdict(bool higher, bool calls, uint64_t hears_ms, uint64_t *ms)
{
	const uint8_t low[ENDPOINT_KEY_SIZE] = {1}, high[ENDPOINT_KEY_SIZE] = {2};
	struct crossing crossing = {0};
	enum crossing_verdict is;

	for (*ms = 0; (is = crossing_judge(&crossing, higher ? high : low, higher ? low : high,
			       calls, *ms < hears_ms, 5000 + *ms)) == CROSSING_WAIT;
		*ms += CROSSING_LOOK_MS)
		assert_true(*ms < 10000);
	return is;
}

static void one_of_two_crossing_calls_is_answered(void **state)
{
	uint64_t ms;
	(void)state;
	assert_int_equal(verdict(true, true, 0, &ms), CROSSING_ANSWER);
	assert_int_equal(ms, 0);
	assert_int_equal(verdict(false, true, 0, &ms), CROSSING_ANSWER);
	assert_int_equal(ms, 3000);
	assert_int_equal(verdict(false, false, 0, &ms), CROSSING_NONE);
	assert_int_equal(ms, 0);
	assert_int_equal(verdict(true, true, UINT64_MAX, &ms), CROSSING_BUSY);
	assert_int_equal(verdict(true, false, 1500, &ms), CROSSING_NONE); // its program has died
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(it_rings_as_long_as_the_caller_waits, end),
		cmocka_unit_test_teardown(the_callers_time_ends_it, end),
		cmocka_unit_test_teardown(the_callees_time_is_no_refusal, end),
		cmocka_unit_test_teardown(busy_is_not_declined, end),
		cmocka_unit_test_teardown(declined_after_a_minute_is_declined, end),
		cmocka_unit_test(large_packets_vanish),
		cmocka_unit_test(one_of_two_crossing_calls_is_answered),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
