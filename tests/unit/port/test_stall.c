// SPDX-License-Identifier: BSD-3-Clause
// Rings of an AF_XDP socket as stall.h sees them: the kernel takes packets late, only when it is
// woken again, or never. wrap: sendto
#include "dataplane/port/stall.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/socket.h>

#include <cmocka.h>

static uint32_t given, taken, completed;
static unsigned woken;
static bool kernel_listens;

ssize_t __wrap_sendto(int fd, const void *data, size_t length, int flags,
	const struct sockaddr *address, socklen_t size);
ssize_t __wrap_sendto(int fd, const void *data, size_t length, int flags,
	const struct sockaddr *address, socklen_t size)
{
	(void)address;
	(void)size;
	assert_int_equal(fd, 7);
	assert_null(data);
	assert_int_equal(length, 0);
	assert_int_equal(flags, MSG_DONTWAIT);
	woken++;
	if (!kernel_listens)
		return -1;
	taken = completed = given;
	return 0;
}

static struct stall begin(uint32_t first)
{
	given = taken = completed = first;
	woken = 0;
	kernel_listens = false;
	return (struct stall){
		.socket = 7, .given = &given, .taken = &taken, .completed = &completed};
}

static void a_socket_that_sends_is_left_alone(void **state)
{
	(void)state;
	// Indices wrap.
	struct stall stall = begin(UINT32_MAX - 1);

	for (unsigned i = 0; i < 10; i++)
		assert_false(stall_look(&stall));
	for (unsigned i = 0; i < 100; i++) {
		given += 100;
		taken++;
		completed += i % 2;
		assert_false(stall_look(&stall));
	}
	assert_int_equal(woken, 0);
}

static void a_lost_wake_up_is_repeated(void **state)
{
	(void)state;
	struct stall stall = begin(5);

	assert_false(stall_look(&stall));
	given++;
	kernel_listens = true;
	assert_false(stall_look(&stall));
	assert_int_equal(woken, 1);
	assert_int_equal(taken, given);
	for (unsigned i = 0; i < 10; i++)
		assert_false(stall_look(&stall));
	assert_int_equal(woken, 1);
}

static void a_dead_socket_is_noticed_within_a_second(void **state)
{
	(void)state;
	struct stall stall = begin(5);
	unsigned looks = 1;

	assert_false(stall_look(&stall));
	given += 3;
	while (!stall_look(&stall))
		looks++;
	assert_true(looks * STALL_LOOK_MS < 1000);
	assert_int_equal(woken, STALL_LOOKS);
}

static void rings_that_were_not_found_say_nothing(void **state)
{
	(void)state;
	struct stall stall = {0};

	for (unsigned i = 0; i < 10; i++)
		assert_false(stall_look(&stall));
	assert_int_equal(stall_find(&stall, -1), -2);
	assert_false(stall_look(&stall));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_socket_that_sends_is_left_alone),
		cmocka_unit_test(a_lost_wake_up_is_repeated),
		cmocka_unit_test(a_dead_socket_is_noticed_within_a_second),
		cmocka_unit_test(rings_that_were_not_found_say_nothing),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
