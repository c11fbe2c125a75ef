// SPDX-License-Identifier: BSD-3-Clause
// See file.h. A new version is written without a name (O_TMPFILE), so a kill leaves nothing. Linux
// cannot link over a file, so it is PATH.~new~ just before the rename; without O_TMPFILE it has
// that name from the start. Its writer holds its lock, so such a file without a lock is a leftover.
#include "lib/file/file.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>
#include <stdlib.h>

#define NEW_SUFFIX ".~new~"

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

int file_write(int fd, const void *data, size_t size)
{
	const uint8_t *at = data;

	while (size > 0) {
		ssize_t done = write(fd, at, size);
		if (done < 0 && errno == EINTR)
			continue;
		if (done <= 0)
			return done < 0 ? -errno : -EIO;
		at += done;
		size -= (size_t)done;
	}
	return 0;
}

static int write_all(int fd, const char *data, size_t size, mode_t mode)
{
	const int result = file_write(fd, data, size);

	return result != 0 || (fchmod(fd, mode) == 0 && fsync(fd) == 0) ? result : -errno;
}

static int open_folder(const char *path, int flags)
{
	char copy[PATH_MAX];

	snprintf(copy, sizeof(copy), "%s", path);
	return open(dirname(copy), flags | O_CLOEXEC, 0600);
}

// A rename is kept when the folder is.
static int sync_folder(const char *path)
{
	int fd = open_folder(path, O_RDONLY | O_DIRECTORY);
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

// Waits for the lock of fd, and returns true if path still names that file.
static bool lock_named(int fd, const char *path)
{
	struct stat held, there;

	while (flock(fd, LOCK_EX) != 0 && errno == EINTR)
		continue;
	return fstat(fd, &held) == 0 && lstat(path, &there) == 0 && held.st_ino == there.st_ino &&
	       held.st_dev == there.st_dev;
}

// Waits until the writer of new_path has ended, and removes what it has left.
static int remove_new(const char *new_path)
{
	const int fd = open(new_path, O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0 && errno != EACCES && errno != ELOOP)
		return errno == ENOENT ? 0 : -errno;
	const bool left = fd < 0 || lock_named(fd, new_path);
	const int result = left && unlink(new_path) != 0 && errno != ENOENT ? -errno : 0;

	if (fd >= 0)
		close(fd);
	return result;
}

void file_remove_unfinished(const char *path)
{
	char target[PATH_MAX], new_path[PATH_MAX];

	if (follow_links(path, target) == 0 &&
		snprintf(new_path, PATH_MAX, "%s" NEW_SUFFIX, target) < PATH_MAX)
		(void)remove_new(new_path);
}

int file_remove(const char *path)
{
	file_remove_unfinished(path);
	if (unlink(path) != 0)
		return errno == ENOENT ? 0 : -errno;
	return sync_folder(path);
}

// Creates new_path, and returns its locked descriptor or a negative errno.
static int create_new(const char *new_path)
{
	for (;;) {
		const int fd = open(new_path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
		if (fd >= 0 && lock_named(fd, new_path))
			return fd;
		if (fd >= 0) // another writer took it for a leftover
			close(fd);
		else if (errno != EEXIST)
			return -errno;
		const int result = remove_new(new_path);
		if (result != 0)
			return result;
	}
}

// Gives a file of O_TMPFILE a name. AT_EMPTY_PATH would need a capability.
static bool give_name(int fd, const char *path)
{
	char self[32];

	snprintf(self, sizeof(self), "/proc/self/fd/%d", fd);
	return linkat(AT_FDCWD, self, AT_FDCWD, path, AT_SYMLINK_FOLLOW) == 0;
}

static int put_file(const char *path, const void *data, size_t size, mode_t mode, bool replace)
{
	char new_path[PATH_MAX];
	int result = 0;

	if (snprintf(new_path, PATH_MAX, "%s" NEW_SUFFIX, path) >= PATH_MAX)
		return -ENAMETOOLONG;
	int fd = open_folder(path, O_WRONLY | O_TMPFILE);
	if (fd >= 0) {
		result = write_all(fd, data, size, mode);
		(void)remove_new(new_path);
		if (result != 0 || give_name(fd, path))
			goto done;
		if (flock(fd, LOCK_EX) != 0 || !give_name(fd, new_path)) {
			close(fd);
			fd = -1;
		}
	}
	if (fd < 0) {
		fd = create_new(new_path);
		if (fd < 0)
			return fd;
		result = write_all(fd, data, size, mode);
	}
	if (result == 0)
		result = put_in_place(new_path, path, replace);
	if (result != 0)
		unlink(new_path);
done:
	close(fd);
	return result != 0 ? result : sync_folder(path);
}

int file_replace(const char *path, const void *data, size_t size, mode_t mode)
{
	char target[PATH_MAX];
	const int result = follow_links(path, target);

	return result != 0 ? result : put_file(target, data, size, mode, true);
}

int file_create(const char *path, const void *data, size_t size, mode_t mode)
{
	return put_file(path, data, size, mode, false);
}

int file_open_unnamed(const char *folder)
{
	char path[PATH_MAX];
	int fd = open(folder, O_TMPFILE | O_RDWR | O_EXCL | O_CLOEXEC, 0600);

	if (fd >= 0)
		return fd;
	snprintf(path, sizeof(path), "%s/.XXXXXX", folder); // not each file system has O_TMPFILE
	fd = mkostemp(path, O_CLOEXEC);
	if (fd < 0)
		return -errno;
	unlink(path);
	return fd;
}
