// SPDX-License-Identifier: BSD-3-Clause
// The file of --stats: what earlier calls have written is replaced, and anything else stays.
#include "endpoint/client/call_record.h"
#include "endpoint/relaycall/relaycall.h"
#include "endpoint/relaycall/stats_file.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static char folder[] = "/tmp/test_call_record.XXXXXX";
static char path[sizeof(folder) + 8];

static int begin(void **state)
{
	(void)state;
	if (mkdtemp(folder) == NULL)
		return -1;
	snprintf(path, sizeof(path), "%s/stats", folder);
	return 0;
}

static int end(void **state)
{
	(void)state;
	unlink(path);
	return rmdir(folder);
}

static off_t size_now(void)
{
	struct stat there;
	assert_int_equal(stat(path, &there), 0);
	return there.st_size;
}

static void add_calls(void)
{
	for (int incoming = 0; incoming < 2; incoming++) {
		json_t *call = call_record_json(
			&(struct call_record){.name = "alice", .incoming = incoming}, incoming);
		assert_int_equal(stats_file_append(call, path), 0);
		json_decref(call);
	}
}

static void add(const char *text, size_t size)
{
	FILE *file = fopen(path, "a");
	assert_non_null(file);
	assert_int_equal(fwrite(text, 1, size, file), size);
	assert_int_equal(fclose(file), 0);
}

static void earlier_calls_are_replaced(void **state)
{
	(void)state;
	assert_int_equal(stats_file_begin(NULL), RELAYCALL_OK);
	assert_int_equal(stats_file_begin(path), RELAYCALL_OK); // there was none
	assert_int_equal(size_now(), 0);
	add_calls();
	assert_int_not_equal(size_now(), 0);
	assert_int_equal(stats_file_begin(path), RELAYCALL_OK);
	assert_int_equal(size_now(), 0);
	// The disk was full.
	add_calls();
	assert_int_equal(truncate(path, size_now() - 100), 0);
	assert_int_equal(stats_file_begin(path), RELAYCALL_OK);
	assert_int_equal(size_now(), 0);
	// An editor has saved it.
	add("\xef\xbb\xbf", 3);
	add_calls();
	assert_int_equal(stats_file_begin(path), RELAYCALL_OK);
	assert_int_equal(size_now(), 0);
	assert_int_equal(stats_file_begin("/dev/null"), RELAYCALL_OK);
}

static void anything_else_stays(void **state)
{
	static const struct {
		const char *text;
		size_t size;
	} others[] = {{"notes\n", 6}, {"{}\n", 3}, {"\0\0\0\n", 4}, {"\n\nx", 3}, {"RIFF", 4}};
	(void)state;
	for (size_t i = 0; i < 2 * sizeof(others) / sizeof(others[0]); i++) {
		unlink(path);
		if (i % 2 == 1) // behind what calls have written, too
			add_calls();
		add(others[i / 2].text, others[i / 2].size);
		const off_t size = size_now();
		assert_int_equal(stats_file_begin(path), RELAYCALL_FAILED);
		assert_int_equal(size_now(), size);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(earlier_calls_are_replaced),
		cmocka_unit_test(anything_else_stays),
	};
	return cmocka_run_group_tests(tests, begin, end);
}
