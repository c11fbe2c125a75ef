// SPDX-License-Identifier: BSD-3-Clause
// Two workers that open the same frames at the same time: each number passes once, whoever is
// ahead, and both go on beyond the window.
#include "dataplane/table/trunk_window.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

enum { NUMBERS = 1 << 20, WORKERS = 2 };

static struct trunk_window window;
static _Atomic uint8_t *taken;
static _Atomic unsigned ready;

static void *take_all(void *argument)
{
	(void)argument;
	atomic_fetch_add(&ready, 1);
	while (atomic_load(&ready) < WORKERS)
		;
	for (uint64_t number = 0; number < NUMBERS; number++)
		if (!trunk_window_has(&window, number) && trunk_window_take(&window, number))
			atomic_fetch_add(&taken[number], 1);
	return NULL;
}

static void each_number_passes_once(void **state)
{
	(void)state;
	pthread_t threads[WORKERS];
	taken = calloc(NUMBERS, 1);
	assert_non_null(taken);
	for (unsigned i = 0; i < WORKERS; i++)
		assert_int_equal(pthread_create(&threads[i], NULL, take_all, NULL), 0);
	for (unsigned i = 0; i < WORKERS; i++)
		pthread_join(threads[i], NULL);
	for (unsigned number = 0; number < NUMBERS; number++)
		assert_int_equal(taken[number], 1);
	free(taken);
}

// In any order within the window, and no further back.
static void late_numbers_pass_within_the_window(void **state)
{
	(void)state;
	static struct trunk_window fresh;
	const uint64_t newest = 1ull << 40;
	assert_true(trunk_window_take(&fresh, newest));
	for (unsigned back = 1; back <= TRUNK_WINDOW_SIZE - 32; back++) {
		assert_false(trunk_window_has(&fresh, newest - back));
		assert_true(trunk_window_take(&fresh, newest - back));
		assert_true(trunk_window_has(&fresh, newest - back));
		assert_false(trunk_window_take(&fresh, newest - back));
	}
	assert_true(trunk_window_take(&fresh, newest + TRUNK_WINDOW_SIZE));
	assert_false(trunk_window_take(&fresh, newest));
	assert_true(trunk_window_has(&fresh, 1ull << TRUNK_NUMBER_BITS));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_number_passes_once),
		cmocka_unit_test(late_numbers_pass_within_the_window),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
