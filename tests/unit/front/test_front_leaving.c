// SPDX-License-Identifier: BSD-3-Clause
// A front that was replaced serves its clients until they have gone, or until it is told to end.
#include "tests/unit/fixtures/front_world.h"

#include <sys/signalfd.h>

#include <signal.h>

// The loop takes a signal, and may tick in the same turn.
static void a_tick_does_not_undo_sigterm(void **state)
{
	struct front *front = *state;
	const struct signalfd_siginfo term = {.ssi_signo = SIGTERM};
	int ends[2];
	assert_int_equal(pipe(ends), 0);
	front->signals = ends[0];
	front->handover.state = HANDOVER_LEAVES;
	front->handover.until_ms = front->now_ms + 1000;
	front->limits->live = 1;
	handover_tick(front);
	assert_false(front->done);
	assert_int_equal(write(ends[1], &term, sizeof(term)), sizeof(term));
	handover_signalled(front);
	handover_tick(front);
	assert_true(front->done);
	front->limits->live = 0;
	close(ends[0]);
	close(ends[1]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(
			a_tick_does_not_undo_sigterm, front_set_up, front_tear_down),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
