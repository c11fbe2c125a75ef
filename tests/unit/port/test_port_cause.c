// SPDX-License-Identifier: BSD-3-Clause
// What an operator is told when the kernel refuses an AF_XDP port: in a container, on an old
// kernel.
#include "dataplane/port/kinds/port_cause.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static void expect(const struct port_circumstances *circumstances, const char *words)
{
	char text[512] = "";

	assert_int_equal(port_cause(circumstances, text, sizeof(text)), words[0] != '\0');
	assert_non_null(strstr(text, words));
}

static void a_container_without_ipc_lock_is_told_to_add_it(void **state)
{
	(void)state;
	struct port_circumstances container = {
		.release = "6.1.0-50-amd64", .lock_limit = 8 << 20, .locked_bytes = 20 << 20};

	expect(&container, "CAP_IPC_LOCK is missing");
	expect(&container, "--cap-add IPC_LOCK");
	expect(&container, "20 MiB");
	expect(&container, "8192 KiB");
	container.lock_limit = UINT64_MAX;
	expect(&container, "");
	container.lock_limit = 0;
	container.may_lock = true;
	expect(&container, "");
}

static void a_kernel_that_is_too_old_is_named(void **state)
{
	(void)state;
	static const char *const old[] = {"5.10.0-28-amd64", "4.19.0", "5.4.0-150-generic"};
	static const char *const new[] = {"5.11.0", "5.19.17", "6.1.0-50-amd64", "10.0", "unknown"};

	for (size_t i = 0; i < sizeof(old) / sizeof(*old); i++) {
		struct port_circumstances host = {.release = old[i], .may_lock = true};
		expect(&host, old[i]);
		expect(&host, "af_xdp needs 5.11 or later");
	}
	for (size_t i = 0; i < sizeof(new) / sizeof(*new); i++)
		expect(&(struct port_circumstances){.release = new[i], .may_lock = true}, "");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_container_without_ipc_lock_is_told_to_add_it),
		cmocka_unit_test(a_kernel_that_is_too_old_is_named),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
