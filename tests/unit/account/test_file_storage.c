// SPDX-License-Identifier: BSD-3-Clause
// The default storage, through the functions of record.h.
#include "endpoint/account/record.h"
#include "endpoint/io/file_storage.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static char error[RECORD_ERROR_SIZE];

static void a_record_is_a_private_file(void **state)
{
	struct file_storage files;
	const struct br_storage *storage = &files.storage;
	char *text;
	size_t size;

	(void)state;
	assert_null(file_storage_init(&files, "new/alice"));
	assert_int_equal(record_read(storage, "notes", 9, &text, &size, error), -ENOENT);
	const int lock = record_lock(storage, "notes", error);
	assert_int_equal(record_write(storage, "notes", "abc", 3, error), 0);
	record_unlock(storage, lock);
	assert_int_equal(record_read(storage, "notes", 2, &text, &size, error), -EFBIG);
	assert_int_equal(record_read(storage, "notes", 3, &text, &size, error), 0);
	assert_string_equal(text, "abc");
	record_free(text, size);
	assert_int_equal(chmod("new/alice.notes", 0644), 0);
	assert_int_equal(record_read(storage, "notes", 3, &text, &size, error), -EPERM);
	assert_string_equal(error, "new/alice.notes can be read by others: chmod 600 it");
	assert_int_equal(record_write(storage, "notes", NULL, 0, error), 0);
	assert_int_equal(rmdir("new"), 0);
}

static void a_new_identity_replaces_none(void **state)
{
	struct file_storage first, second;

	(void)state;
	assert_null(file_storage_init(&first, "identity"));
	assert_null(file_storage_init(&second, "identity"));
	assert_true(record_lock(&first.storage, "identity", error) >= 0);
	assert_true(record_lock(&second.storage, "identity", error) >= 0);
	assert_int_equal(record_write(&first.storage, "identity", "1", 1, error), 0);
	assert_int_equal(record_write(&second.storage, "identity", "2", 1, error), -EEXIST);
	assert_int_equal(unlink("identity"), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_record_is_a_private_file),
		cmocka_unit_test(a_new_identity_replaces_none),
	};
	char folder[] = "/tmp/test_file_storage_XXXXXX";

	if (mkdtemp(folder) == NULL || chdir(folder) != 0)
		return 1;
	return cmocka_run_group_tests(tests, NULL, NULL) != 0 || rmdir(folder) != 0;
}
