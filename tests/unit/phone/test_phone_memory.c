// SPDX-License-Identifier: BSD-3-Clause
// A phone without memory: each allocation of memory fails once while a phone is made, and in the
// middle of a call. That call may end; the next one goes through.
//
// wrap: malloc wrap: calloc wrap: realloc wrap: reallocarray wrap: strdup wrap: strndup
// wrap: aligned_alloc wrap: posix_memalign wrap: open_memstream
#include "tests/unit/fixtures/phone_world.h"
#include "tests/unit/fixtures/scarce_memory.h"

static struct town t;
static struct town_user *alice, *bob;

static const struct nat_behaviour cone = {
	.mapping = NAT_ENDPOINT_INDEPENDENT,
	.filtering = NAT_ADDRESS_AND_PORT_DEPENDENT,
	.allocation = NAT_RANDOM,
	.translates = true,
};
static const struct nat_behaviour symmetric = {
	.mapping = NAT_ADDRESS_AND_PORT_DEPENDENT,
	.filtering = NAT_ADDRESS_AND_PORT_DEPENDENT,
	.allocation = NAT_SEQUENTIAL,
	.translates = true,
};

static struct phone_contact contact; // bob's

static void call(void)
{
	alice->event_count = bob->event_count = 0;
	if (phone_call(alice->phone, &contact, &alice->call, town_time(&t)) == 0)
		town_wait(&t, alice, 0, PHONE_ANSWERED, 5000);
}

static void assert_idle(const struct town_user *user)
{
	struct endpoint_usage usage;
	endpoint_usage(phone_core(user->phone, 0), &usage);
	assert_int_equal(usage.calls, 0);
}

static void live(const struct nat_behaviour *one, const struct nat_behaviour *other)
{
	town_begin(&t, 1);
	alice = town_user_make(&t, 0, one, 2);
	bob = town_user_make(&t, 1, other, 2);
	bob->answers = true;
	phone_listen(bob->phone, town_time(&t));
	phone_listen(alice->phone, town_time(&t));
	town_run(&t, 2000);
	town_contact(bob, &contact);
	scarce_begin();
	call();
	town_run(&t, 5000);
	scarce_end();
	phone_hangup(alice->phone, alice->call, town_time(&t));
	phone_hangup(bob->phone, bob->call, town_time(&t));
	town_run(&t, 70000);
	assert_idle(alice);
	assert_idle(bob);
	call();
	assert_non_null(town_find(alice, 0, PHONE_ANSWERED));
	assert_non_null(town_find(bob, 0, PHONE_ANSWERED));
	town_end(&t);
}

static void call_by_checks(void)
{
	live(&cone, &cone);
}

static void call_by_search(void)
{
	live(&cone, &symmetric);
}

static void test_the_next_call_goes_through(void **state)
{
	(void)state;
	scarce_each(call_by_checks, 5);
	scarce_each(call_by_search, 5);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_next_call_goes_through),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
