// SPDX-License-Identifier: BSD-3-Clause
// Purchases that wait for the control plane.
#include "services/control_link.h"

#include "services/tls_key.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>
#include <uv.h>

#include <cmocka.h>

static void spent(void *context, int result)
{
	*(int *)context = result;
}

static void test_all_are_answered_when_the_link_ends(void **state)
{
	static const struct tls_key tls;
	static const uint8_t covered[CONTROL_COVERED_SIZE], mac[32];
	char folder[] = "/tmp/control-XXXXXX";
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	const int listener = socket(AF_UNIX, SOCK_SEQPACKET, 0);
	int before = 0, meanwhile = 0;
	struct control_link *control;
	uv_loop_t loop;
	(void)state;
	assert_non_null(mkdtemp(folder));
	snprintf(address.sun_path, sizeof(address.sun_path), "%s/desk.sock", folder);
	assert_int_equal(bind(listener, (struct sockaddr *)&address, sizeof(address)), 0);
	assert_int_equal(listen(listener, 1), 0);
	assert_int_equal(uv_loop_init(&loop), 0);
	assert_int_equal(
		control_link_open(&loop, folder, &tls, &(struct control_output){0}, &control), 0);
	uv_run(&loop, UV_RUN_NOWAIT);
	unlink(address.sun_path);
	rmdir(folder);
	assert_true(control_link_is_up(control));

	control_link_spend(control, covered, mac, spent, &before);
	control_link_reconnect(control);
	control_link_spend(control, covered, mac, spent, &meanwhile);
	uv_run(&loop, UV_RUN_NOWAIT);
	assert_int_equal(before, -ECANCELED);
	assert_int_equal(meanwhile, -EAGAIN);
	control_link_close(control);
	close(listener);
	assert_int_equal(uv_loop_close(&loop), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_all_are_answered_when_the_link_ends)};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
