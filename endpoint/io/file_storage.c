// SPDX-License-Identifier: BSD-3-Clause
// See file_storage.h. A record's lock is that of its file, because released programs take the same.
#include "endpoint/io/file_storage.h"

#include "lib/file/file.h"

#include <sodium.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define TOO_LONG "the path of the identity file is too long"

enum { RECORD_MAX = 256 << 20, LOCK_WITHOUT_FILE = INT_MAX };

static bool is_identity(const char *name)
{
	return strcmp(name, "identity") == 0;
}

int file_storage_path(const struct file_storage *files, const char *name, char path[PATH_MAX])
{
	const char *identity = files->identity, *slash = strrchr(identity, '/');
	const int folder = slash != NULL ? (int)(slash + 1 - identity) : 0;
	int length;

	if (is_identity(name))
		length = snprintf(path, PATH_MAX, "%s", identity);
	else if (is_identity(identity + folder))
		length = snprintf(path, PATH_MAX, "%.*s%s", folder, identity, name);
	else
		length = snprintf(path, PATH_MAX, "%s.%s", identity, name);
	return length < PATH_MAX && files->problem == NULL ? 0 : -ENAMETOOLONG;
}

static int read_record(void *context, const char *name, void **data, size_t *size)
{
	char path[PATH_MAX], *text = NULL;

	int result = file_storage_path(context, name, path);
	if (result == 0)
		result = file_private_read(path, RECORD_MAX, &text, size);
	*data = text;
	return result;
}

static int write_record(void *context, const char *name, const void *data, size_t size)
{
	const struct file_storage *files = context;
	char path[PATH_MAX];

	if (file_storage_path(files, name, path) != 0)
		return -ENAMETOOLONG;
	if (data == NULL)
		return file_remove(path);
	if (files->creating && is_identity(name))
		return file_create(path, data, size, 0600);
	return file_replace(path, data, size, 0600);
}

// Creates no empty identity file, because that counts as damaged. If two processes make an
// identity at once, the write of the second one fails with -EEXIST.
static int lock_record(void *context, const char *name)
{
	struct file_storage *files = context;
	char path[PATH_MAX];

	if (file_storage_path(files, name, path) != 0)
		return -ENAMETOOLONG;
	const int lock = file_lock(path, false);
	if (lock != -ENOENT)
		return lock;
	file_make_folders(path);
	if (!is_identity(name))
		return file_lock(path, true);
	files->creating = true;
	return LOCK_WITHOUT_FILE;
}

static void unlock_record(void *context, int lock)
{
	struct file_storage *files = context;

	if (lock == LOCK_WITHOUT_FILE)
		files->creating = false;
	else
		file_unlock(lock);
}

static void describe_record(void *context, const char *name, int result, char *text, size_t size)
{
	const struct file_storage *files = context;
	char path[PATH_MAX];

	if (file_storage_path(files, name, path) != 0)
		snprintf(text, size, "%s",
			result == 0              ? name
			: files->problem != NULL ? files->problem
						 : TOO_LONG);
	else if (result == 0)
		snprintf(text, size, "%s", path);
	else
		file_private_explain(path, result, text, size);
}

const char *file_storage_init(struct file_storage *files, const char *identity)
{
	const char *config = getenv("XDG_CONFIG_HOME"), *home = getenv("HOME");
	char *path = files->identity;
	int length = 0;

	*files = (struct file_storage){.storage = {files, read_record, write_record, lock_record,
					       unlock_record, describe_record}};
	if (identity != NULL)
		length = snprintf(path, PATH_MAX, "%s", identity);
	else if (config != NULL && config[0] == '/')
		length = snprintf(path, PATH_MAX, "%s/blindrelay/identity", config);
	else if (home != NULL && home[0] == '/')
		length = snprintf(path, PATH_MAX, "%s/.config/blindrelay/identity", home);
	else
		files->problem = "there is no home folder: set HOME, or name the identity file";
	if (length >= PATH_MAX)
		files->problem = TOO_LONG;
	return files->problem;
}

static void unwatch(struct file_watch *watch)
{
	if (watch->name != NULL && watch->fd >= 0)
		close(watch->fd);
	watch->name = NULL;
}

// Compares two versions of a file. Each release writes a new inode, and the open descriptor keeps
// the old number from being reused. The other fields reveal an editor that writes in place.
static bool is_same(const struct stat *a, const struct stat *b)
{
	return a->st_dev == b->st_dev && a->st_ino == b->st_ino && a->st_size == b->st_size &&
	       a->st_mode == b->st_mode && a->st_ctim.tv_sec == b->st_ctim.tv_sec &&
	       a->st_ctim.tv_nsec == b->st_ctim.tv_nsec;
}

bool file_storage_changed(void *context, const char *name)
{
	struct file_storage *files = context;
	struct file_watch *watch = files->watches, now = {.name = name};
	char path[PATH_MAX];

	while (watch->name != NULL && strcmp(watch->name, name) != 0)
		if (++watch == files->watches + FILE_STORAGE_WATCHES)
			return true;
	if (file_storage_path(files, name, path) != 0)
		return true;
	// Unlike stat, open makes NFS ask its server.
	now.fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	const bool same = now.fd >= 0 && fstat(now.fd, &now.status) == 0 &&
			  is_same(&now.status, &watch->status);
	unwatch(same ? &now : watch);
	if (!same)
		*watch = now;
	return !same;
}

void file_storage_close(struct file_storage *files)
{
	for (unsigned i = 0; i < FILE_STORAGE_WATCHES; i++)
		unwatch(&files->watches[i]);
}

void file_storage_remove_leftovers(
	const struct file_storage *files, const struct identity *identity)
{
	char text[IDENTITY_TEXT_SIZE], path[PATH_MAX];

	identity_format(identity, text);
	char *relays = strstr(text, "\nrelay");
	if (relays != NULL)
		*relays = 0;
	file_remove_leftovers(files->identity, text);
	sodium_memzero(text, sizeof(text));
	if (file_storage_path(files, "letters", path) == 0)
		file_remove_leftovers(path, "blindrelay-mail\n");
	if (file_storage_path(files, "threads", path) == 0)
		file_remove_unfinished(path);
}
