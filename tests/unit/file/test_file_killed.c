// SPDX-License-Identifier: BSD-3-Clause
// Writers that are killed or that race leave a whole file and no copy, also where a file without a
// name cannot be linked. wrap: fsync wrap: rename wrap: linkat
#include "endpoint/io/file_storage.h"
#include "lib/file/file.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

static enum moment { NEVER, AT_FSYNC, AT_RENAME } dies;
static bool without_links;
static char folder[64];

int __real_rename(const char *from, const char *to);
int __real_linkat(int from_folder, const char *from, int to_folder, const char *to, int flags);

int __wrap_fsync(int fd)
{
	(void)fd;
	return dies == AT_FSYNC ? raise(SIGKILL) : 0;
}

int __wrap_rename(const char *from, const char *to)
{
	return dies == AT_RENAME ? raise(SIGKILL) : __real_rename(from, to);
}

int __wrap_linkat(int from_folder, const char *from, int to_folder, const char *to, int flags)
{
	errno = EPERM;
	return without_links ? -1 : __real_linkat(from_folder, from, to_folder, to, flags);
}

static size_t count_files(bool remove)
{
	glob_t found = {0};
	const size_t count = glob("*", 0, NULL, &found) == 0 ? found.gl_pathc : 0;

	for (size_t i = 0; i < count && remove; i++)
		unlink(found.gl_pathv[i]);
	globfree(&found);
	return count;
}

static int set_up(void **state)
{
	(void)state;
	without_links = false;
	snprintf(folder, sizeof(folder), "/tmp/test_file_XXXXXX");
	return mkdtemp(folder) != NULL ? chdir(folder) : -1;
}

static int tear_down(void **state)
{
	(void)state;
	if (chdir(folder) != 0)
		return -1;
	count_files(true);
	return chdir("/") != 0 ? -1 : rmdir(folder);
}

static void put(const char *path, const char *text)
{
	assert_int_equal(file_replace(path, text, strlen(text), 0600), 0);
}

static bool holds(const char *path, const char *text)
{
	char got[64] = {0};
	size_t size;

	return file_read(path, got, sizeof(got) - 1, &size) == 0 && strcmp(got, text) == 0;
}

static void kill_writer(const char *path, enum moment moment)
{
	int status;

	if (fork() == 0) {
		dies = moment;
		_exit(file_replace(path, "lost", 4, 0600));
	}
	assert_true(wait(&status) > 0 && WIFSIGNALED(status));
}

static void a_kill_while_writing_leaves_nothing(void **state)
{
	(void)state;
	const int probe = open(".", O_WRONLY | O_TMPFILE, 0600);

	if (probe < 0) {
		print_message("this file system lacks O_TMPFILE\n");
		skip();
	}
	close(probe);
	kill_writer("keys", AT_FSYNC);
	assert_int_equal(count_files(false), 0);
}

static void the_next_use_removes_the_copy(void **state)
{
	(void)state;
	assert_int_equal(symlink("keys", "link"), 0);
	for (unsigned way = 0; way < 4; way++) {
		without_links = way & 1;
		put("link", "old");
		kill_writer("link", AT_RENAME);
		assert_true(holds("keys", "old"));
		if (way & 2)
			put("link", "new");
		else
			file_unlock(file_lock("link", false));
		assert_int_equal(count_files(false), 2);
		assert_int_equal(file_create("keys", "other", 5, 0600), -EEXIST);
		assert_true(holds("keys", way & 2 ? "new" : "old"));
	}
}

static void writers_without_a_lock_all_succeed(void **state)
{
	(void)state;
	for (unsigned writer = 0; writer < 4; writer++) {
		if (fork() != 0)
			continue;
		without_links = writer & 1;
		for (unsigned i = 0; i < 200; i++) {
			file_remove_unfinished("keys");
			if (file_replace("keys", "whole", 5, 0600) != 0 || !holds("keys", "whole"))
				_exit(1);
		}
		_exit(0);
	}
	for (int status; wait(&status) > 0;)
		assert_int_equal(status, 0);
	assert_int_equal(count_files(false), 1);
}

static void load(struct identity *identity, const char *path)
{
	static struct file_storage files;
	char error[IDENTITY_ERROR_SIZE];
	bool made;

	assert_null(file_storage_init(&files, path));
	assert_int_equal(identity_load(identity, &files.storage, &made, error), 0);
	file_storage_remove_leftovers(&files, identity);
}

static void leftovers_of_releases_go_and_backups_stay(void **state)
{
	(void)state;
	static const char *const kept[] = {"letters", "letters.backup", "letters.BACKUP",
		"letters.MyCopy", "letters.261228", "letters.x7QbK2a"};
	char text[IDENTITY_TEXT_SIZE];
	struct identity identity;

	load(&identity, "identity.a1Bc2D");
	load(&identity, "identity");
	for (size_t i = 0; i < sizeof(kept) / sizeof(kept[0]); i++)
		put(kept[i], "blindrelay-mail\nkeys");
	put("letters.a1Bc2D", "a file with other contents");
	const size_t before = count_files(false);
	identity_format(&identity, text);
	put("identity.x7QbK2", text);
	put("letters.x7QbK2", "blindrelay-mail\nold keys");

	const int lock = file_lock("letters", false);
	load(&identity, "identity");
	assert_int_equal(access("identity.x7QbK2", F_OK), -1);
	assert_int_equal(access("letters.x7QbK2", F_OK), 0);
	file_unlock(lock);
	load(&identity, "identity");
	assert_int_equal(access("letters.x7QbK2", F_OK), -1);
	assert_int_equal(count_files(false), before);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_kill_while_writing_leaves_nothing),
		TEST(the_next_use_removes_the_copy),
		TEST(writers_without_a_lock_all_succeed),
		TEST(leftovers_of_releases_go_and_backups_stay),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
