// SPDX-License-Identifier: BSD-3-Clause
// See file.h.
#include "lib/file/file.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define NEW_SUFFIX ".XXXXXX"

enum { LINKS_MAX = 40 }; // as the kernel

int file_read(const char *path, void *out, size_t room, size_t *size)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC), result = 0;
	char more;

	*size = 0;
	if (fd < 0)
		return -errno;
	for (;;) {
		ssize_t got = read(fd, (char *)out + *size, room - *size);
		if (got < 0 && errno == EINTR)
			continue;
		if (got < 0)
			result = -errno;
		if (got <= 0)
			break;
		*size += (size_t)got;
		if (*size == room) {
			result = read(fd, &more, 1) == 0 ? 0 : -EFBIG;
			break;
		}
	}
	close(fd);
	return result;
}

bool file_read_at(int fd, uint64_t offset, uint8_t *out, size_t size)
{
	while (size > 0) {
		ssize_t got = pread(fd, out, size, (off_t)offset);
		if (got < 0 && errno == EINTR)
			continue;
		if (got <= 0)
			return false; // also where it became shorter
		out += got;
		offset += (uint64_t)got;
		size -= (size_t)got;
	}
	return true;
}

static int write_all(int fd, const char *data, size_t size)
{
	while (size > 0) {
		ssize_t put = write(fd, data, size);
		if (put < 0 && errno == EINTR)
			continue;
		if (put < 0)
			return -errno;
		data += put;
		size -= (size_t)put;
	}
	return fsync(fd) == 0 ? 0 : -errno;
}

// A rename is kept when the folder is.
static int sync_folder(const char *path)
{
	char copy[PATH_MAX];

	snprintf(copy, sizeof(copy), "%s", path);
	int fd = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0) // may be written to and not be read
		return errno == EACCES ? 0 : -errno;
	int result = fsync(fd) == 0 || errno == EINVAL ? 0 : -errno;
	close(fd);
	return result;
}

static int put_in_place(const char *from, const char *to, bool replace)
{
	if (replace ? rename(from, to) == 0
		    : renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE) == 0)
		return 0;
	// Not every file system can do it; those have hard links.
	if (replace || errno != EINVAL)
		return -errno;
	if (link(from, to) != 0)
		return -errno;
	unlink(from);
	return 0;
}

// Finds where a path leads, also if no file is there yet. Returns 0 or a negative errno.
static int follow_links(const char *path, char out[static PATH_MAX])
{
	char target[PATH_MAX];
	struct stat there;

	// The kernel goes first: it refuses loops, and others' links in folders such as /tmp.
	const bool exists = stat(path, &there) == 0;
	if (!exists && errno != ENOENT)
		return -errno;
	if (exists && !S_ISREG(there.st_mode))
		return S_ISDIR(there.st_mode) ? -EISDIR : -EOPNOTSUPP;
	snprintf(out, PATH_MAX, "%s", path);
	for (unsigned i = 0; i <= LINKS_MAX; i++) {
		const ssize_t size = readlink(out, target, sizeof(target) - 1);
		if (size < 0)
			return 0;
		target[size] = 0;
		const char *slash = strrchr(out, '/');
		const size_t kept =
			target[0] != '/' && slash != NULL ? (size_t)(slash + 1 - out) : 0;
		if (kept + (size_t)size >= PATH_MAX)
			return -ENAMETOOLONG;
		memcpy(out + kept, target, (size_t)size + 1);
	}
	return -ELOOP;
}

static int begin_beside(const char *path, char new_path[static PATH_MAX])
{
	const int length = snprintf(new_path, PATH_MAX, "%s" NEW_SUFFIX, path);

	if (length < 0 || length >= PATH_MAX)
		return -ENAMETOOLONG;
	const int fd = mkostemp(new_path, O_CLOEXEC); // mode 0600
	return fd < 0 ? -errno : fd;
}

static int begin_at_target(const char *path, char new_path[static PATH_MAX])
{
	char target[PATH_MAX];
	const int result = follow_links(path, target);

	return result != 0 ? result : begin_beside(target, new_path);
}

static int finish(
	int fd, const char *new_path, const void *data, size_t size, mode_t mode, bool replace)
{
	char path[PATH_MAX];

	snprintf(
		path, sizeof(path), "%.*s", (int)(strlen(new_path) - strlen(NEW_SUFFIX)), new_path);
	int result = write_all(fd, data, size);
	if (result == 0 && fchmod(fd, mode) != 0)
		result = -errno;
	close(fd);
	if (result == 0)
		result = put_in_place(new_path, path, replace);
	if (result != 0) {
		unlink(new_path);
		return result;
	}
	return sync_folder(path);
}

static int put_file(const char *path, const void *data, size_t size, mode_t mode, bool replace)
{
	char new_path[PATH_MAX];
	const int fd = replace ? begin_at_target(path, new_path) : begin_beside(path, new_path);

	return fd < 0 ? fd : finish(fd, new_path, data, size, mode, replace);
}

int file_replace(const char *path, const void *data, size_t size, mode_t mode)
{
	return put_file(path, data, size, mode, true);
}

int file_create(const char *path, const void *data, size_t size, mode_t mode)
{
	return put_file(path, data, size, mode, false);
}
