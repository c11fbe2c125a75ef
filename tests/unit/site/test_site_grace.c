// SPDX-License-Identifier: BSD-3-Clause
// What a machine of a site announces while one of its planes restarts, on a virtual clock.
#include "controlplane/site/grace.h"
#include "dataplane/api/keeper.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { TICK_MS = 100 };

static const struct grace_health well = {.is_usable = true};
static const struct grace_health limping = {.is_usable = true, .faults = 1};
static const struct grace_health down = {.unfit = "no dataplane", .faults = 3};

static struct grace grace;
static uint64_t now_ms;

static int reset(void **state)
{
	(void)state;
	grace = (struct grace){0};
	now_ms = 1000;
	return 0;
}

// Lets `ms` pass, and checks what is announced at each tick.
static void pass(uint64_t ms, enum grace_dataplane dataplane, struct grace_health actual,
	struct grace_health announced)
{
	for (const uint64_t end = now_ms + ms; now_ms < end; now_ms += TICK_MS) {
		const struct grace_health told = grace_apply(&grace, actual, dataplane, now_ms);
		assert_ptr_equal(told.unfit, announced.unfit);
		assert_int_equal(told.is_usable, announced.is_usable);
		assert_int_equal(told.faults, announced.faults);
	}
}

static void a_slow_restart_changes_nothing(void **state)
{
	(void)state;
	pass(1000, GRACE_CONNECTED, limping, limping);
	pass(KEEPER_GAP_MS - 1000, GRACE_AWAITED, down, limping);
	pass(GRACE_SETTLE_MS - 1000, GRACE_CONNECTED, down, limping); // the link is still down
	pass(5000, GRACE_CONNECTED, well, well);
	pass(1000, GRACE_CONNECTED, down, down);
}

static void a_dataplane_that_stays_away_or_broken_loses_the_addresses(void **state)
{
	(void)state;
	pass(1000, GRACE_CONNECTED, well, well);
	pass(KEEPER_GAP_MS - TICK_MS, GRACE_AWAITED, down, well);
	pass(1000, GRACE_AWAITED, down, down);

	pass(1000, GRACE_CONNECTED, well, well);
	pass(1000, GRACE_AWAITED, down, well);
	pass(GRACE_SETTLE_MS - TICK_MS, GRACE_CONNECTED, down, well);
	pass(1000, GRACE_CONNECTED, down, down);
}

static void a_stop_or_drain_ends_the_grace_period(void **state)
{
	(void)state;
	pass(1000, GRACE_CONNECTED, well, well);
	pass(1000, GRACE_AWAITED, down, well);
	pass(TICK_MS, GRACE_LEAVING, down, down);
	pass(1000, GRACE_CONNECTED, down, down);
}

// The new dataplane deposits its ledger before the control plane has connected to it.
static void a_start_after_a_stop_hides_no_fault(void **state)
{
	(void)state;
	const struct grace_health stopped = {.unfit = "no dataplane"};
	pass(1000, GRACE_CONNECTED, well, well);
	pass(1000, GRACE_LEAVING, stopped, stopped);
	pass(TICK_MS, GRACE_AWAITED, stopped, stopped);
	pass(1000, GRACE_CONNECTED, limping, limping);
}

static void a_restart_does_not_announce_an_unfit_machine(void **state)
{
	(void)state;
	pass(1000, GRACE_AWAITED, down, down); // the control plane has just started
	pass(1000, GRACE_CONNECTED, well, well);
	pass(1000, GRACE_CONNECTED, down, down); // it hangs, and is then killed
	pass(1000, GRACE_AWAITED, down, down);
	pass(1000, GRACE_CONNECTED, well, well);
}

static void a_new_control_plane_announces_as_before_until_it_is_fit(void **state)
{
	(void)state;
	const struct grace_health frontless = {.unfit = "no front", .is_usable = true, .faults = 2};
	grace_resume(&grace, well, now_ms);
	pass(1000, GRACE_AWAITED, down, well);
	pass(1000, GRACE_CONNECTED, frontless, well);
	pass(TICK_MS, GRACE_CONNECTED, limping, limping);
	pass(TICK_MS, GRACE_CONNECTED, down, down);
}

static void a_new_control_plane_gives_up_if_it_stays_unfit_or_drains(void **state)
{
	(void)state;
	grace_resume(&grace, well, now_ms);
	pass(1000, GRACE_CONNECTED, down, well);
	pass(GRACE_SETTLE_MS - 1000, GRACE_AWAITED, down, well);
	pass(TICK_MS, GRACE_CONNECTED, down, down);

	grace_resume(&grace, well, now_ms);
	pass(TICK_MS, GRACE_LEAVING, down, down);

	grace_resume(&grace, down, now_ms);
	pass(TICK_MS, GRACE_AWAITED, down, down);
}

// relay-upgrade --local restarts the dataplane before relay-front has found the new control plane.
static void a_restart_of_the_dataplane_may_follow_at_once(void **state)
{
	(void)state;
	grace_resume(&grace, well, now_ms);
	pass(TICK_MS, GRACE_CONNECTED, down, well);
	grace_apply(&grace, grace.before, GRACE_AWAITED, now_ms); // the link is down
	pass(KEEPER_GAP_MS - 1000, GRACE_AWAITED, down, well);
	assert_false(grace.resumes);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(a_slow_restart_changes_nothing, reset),
		cmocka_unit_test_setup(
			a_dataplane_that_stays_away_or_broken_loses_the_addresses, reset),
		cmocka_unit_test_setup(a_stop_or_drain_ends_the_grace_period, reset),
		cmocka_unit_test_setup(a_start_after_a_stop_hides_no_fault, reset),
		cmocka_unit_test_setup(a_restart_does_not_announce_an_unfit_machine, reset),
		cmocka_unit_test_setup(
			a_new_control_plane_announces_as_before_until_it_is_fit, reset),
		cmocka_unit_test_setup(
			a_new_control_plane_gives_up_if_it_stays_unfit_or_drains, reset),
		cmocka_unit_test_setup(a_restart_of_the_dataplane_may_follow_at_once, reset),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
