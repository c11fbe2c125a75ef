// SPDX-License-Identifier: BSD-3-Clause
// Reading a configuration without memory: each allocation of memory fails once. It is there as a
// whole, or an error says why not.
//
// wrap: malloc wrap: calloc wrap: realloc wrap: reallocarray wrap: strdup wrap: strndup
// wrap: aligned_alloc wrap: posix_memalign wrap: open_memstream
#include "lib/config/config.h"
#include "tests/unit/fixtures/scarce_memory.h"

#include <sys/stat.h>
#include <unistd.h>

static const char text[] =
	"[node]\nname = test\n[dataplane]\nport = af_xdp:eth0\n[address]\n"
	"listen = 198.51.100.1\n[turn]\nauth = static\nrealm = example.org\n"
	"user = alice:wonderland\nuser = bob:builder\n[peers]\ndeny = 10.0.0.0/8\n"
	"[guard]\nblock = 192.0.2.0/24\n";
static char path[] = "/tmp/test_config_memory.XXXXXX";

static void load(void)
{
	char error[CONFIG_ERROR_SIZE] = "";
	struct config *config = NULL;
	scarce_begin();
	int rc = config_load(path, &config, error);
	bool failed = scarce_end();
	assert_int_equal(rc != 0, failed);
	assert_int_equal(config == NULL, failed);
	if (failed)
		assert_non_null(strstr(error, "memory"));
	else
		assert_int_equal(config->turn.user_count, 2);
	config_free(config);
}

static void test_a_file_is_read_or_not(void **state)
{
	(void)state;
	int fd = mkstemp(path);
	assert_true(fd >= 0);
	assert_int_equal(write(fd, text, strlen(text)), strlen(text));
	close(fd);
	scarce_each(load, 3);
	unlink(path);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_file_is_read_or_not),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
