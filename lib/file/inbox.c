// SPDX-License-Identifier: BSD-3-Clause
// See inbox.h.
#include "lib/file/inbox.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

#define PART "relaycall-"

enum {
	NAMES_TRIED = 1000,
	ENDING_MAX = 16, // of a name, with its dot: what is kept when the name is cut
	NUMBER_MAX = 8,  // room for a number behind it
	SUFFIX_SIZE = 6, // of mkostemp
	ID_SIZE = 32,    // of a file that comes in several runs
	STALE_S = 31 * 86400,
	FAT_FILE_MAX = -1 // as uint32_t
};

// ---- names ----

// Where ".jpg" begins; the end where there is no such thing.
static size_t ending_of(const char *name)
{
	const char *dot = strrchr(name, '.');
	size_t length = strlen(name);

	return dot != NULL && dot != name && length - (size_t)(dot - name) <= ENDING_MAX
		       ? (size_t)(dot - name)
		       : length;
}

static int path_of(const struct inbox *inbox, unsigned number, char out[static PATH_MAX])
{
	char count[NUMBER_MAX] = "";

	if (number > 0)
		snprintf(count, sizeof(count), ".%u", number);
	int length = snprintf(out, PATH_MAX, "%s/%s%s", inbox->directory, inbox->name, count);
	return length > 0 && length < PATH_MAX ? 0 : -ENAMETOOLONG;
}

// Whether the file system takes the name at all. 0 or a negative errno.
static int try_name(const struct inbox *inbox)
{
	char path[PATH_MAX];
	int result = path_of(inbox, 0, path);

	if (result != 0)
		return result;
	int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0)
		return errno == EEXIST ? 0 : -errno;
	close(fd);
	unlink(path);
	return 0;
}

// What FAT, exFAT, NTFS and network drives refuse.
static void replace_special(char *name)
{
	for (char *c = name; *c != 0; c++)
		if (strchr("\"*:<>?|\\", *c) != NULL)
			*c = '_';
	for (size_t end = strlen(name); end > 0 && (name[end - 1] == ' ' || name[end - 1] == '.');)
		name[--end] = '_';
}

static void replace_foreign(char *name)
{
	for (char *c = name; *c != 0; c++)
		if ((unsigned char)*c >= 0x80)
			*c = '_';
}

// The middle goes, a whole character at a time; the ending stays.
static void cut(char *name, size_t most)
{
	size_t length = strlen(name), ending = ending_of(name);

	if (length <= most)
		return;
	size_t keep = most - (length - ending);
	while (keep > 0 && ((unsigned char)name[keep] & 0xc0) == 0x80)
		keep--;
	memmove(name + keep, name + ending, length - ending + 1);
}

static int find_name(struct inbox *inbox)
{
	static const size_t lengths[] = {INBOX_NAME_SIZE - 1 - NUMBER_MAX, 135, 60};
	int result;

	cut(inbox->name, lengths[0]);
	result = try_name(inbox);
	for (unsigned i = 1; i < 3 && result == -ENAMETOOLONG; i++) {
		cut(inbox->name, lengths[i]);
		result = try_name(inbox);
	}
	// A name that is refused has one error here and another one there.
	if (result != 0) {
		replace_special(inbox->name);
		result = try_name(inbox);
	}
	if (result != 0) {
		replace_foreign(inbox->name);
		result = try_name(inbox);
	}
	return result;
}

// ---- room ----

static int find_room(int fd, uint64_t size)
{
	struct statvfs room;
	struct statfs kind;

	// Some network drives tell nothing.
	if (fstatvfs(fd, &room) == 0 && room.f_blocks > 0 &&
		(uint64_t)room.f_bavail * room.f_frsize < size)
		return -ENOSPC;
	if (fstatfs(fd, &kind) == 0 && kind.f_type == MSDOS_SUPER_MAGIC &&
		size > (uint32_t)FAT_FILE_MAX)
		return -EFBIG;
	return 0;
}

static int begin(struct inbox *inbox, const char *directory, const char *name, const char *suffix)
{
	memset(inbox, 0, sizeof(*inbox));
	inbox->fd = -1;
	snprintf(inbox->directory, sizeof(inbox->directory), "%s", directory);
	snprintf(inbox->name, sizeof(inbox->name), "%s", name);
	const int length =
		snprintf(inbox->part, sizeof(inbox->part), "%s/." PART "%s", directory, suffix);
	if (length > 0 && (size_t)length < sizeof(inbox->part))
		return 0;
	inbox->part[0] = 0;
	return -ENAMETOOLONG;
}

static int find_place(struct inbox *inbox, uint64_t size)
{
	int result = find_room(inbox->fd, size);

	if (result == 0)
		result = find_name(inbox);
	if (result != 0)
		inbox_close(inbox);
	return result;
}

int inbox_open(struct inbox *inbox, const char *directory, const char *name, uint64_t size)
{
	const int result = begin(inbox, directory, name, "XXXXXX");

	if (result != 0)
		return result;
	inbox->fd = mkostemp(inbox->part, O_CLOEXEC);
	if (inbox->fd < 0) {
		inbox->part[0] = 0;
		return -errno;
	}
	(void)flock(inbox->fd, LOCK_EX | LOCK_NB); // see inbox_sweep
	return find_place(inbox, size);
}

bool inbox_is_readable(void)
{
	return true;
}

int inbox_resume(struct inbox *inbox, const char *directory, const char *name, uint64_t size,
	const char *id, uint64_t *have)
{
	struct stat stat;
	int result = begin(inbox, directory, name, id);

	if (result != 0)
		return result;
	inbox->stays = true;
	inbox->fd = open(inbox->part, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (inbox->fd < 0)
		return -errno;
	if (flock(inbox->fd, LOCK_EX | LOCK_NB) != 0 || fstat(inbox->fd, &stat) != 0) {
		const int error = errno == EWOULDBLOCK ? -EBUSY : -errno;
		inbox_close(inbox);
		return error;
	}
	*have = (uint64_t)stat.st_size < size ? (uint64_t)stat.st_size : size;
	inbox->stays = *have > 0; // an empty part is worth nothing without a place
	result = find_place(inbox, size - *have);
	inbox->stays = true;
	return result;
}

// ---- its own name ----

// -EEXIST: the name is taken. Other errors: not this way.
static int rename_new(const char *part, const char *path)
{
	return renameat2(AT_FDCWD, part, AT_FDCWD, path, RENAME_NOREPLACE) == 0 ? 0 : -errno;
}

static int link_new(const char *part, const char *path)
{
	if (link(part, path) != 0)
		return -errno;
	unlink(part);
	return 0;
}

// Takes the name with an empty file, and puts the whole one in its place. Some drives replace
// nothing, not even that.
static int reserve_and_rename(const char *part, const char *path)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

	if (fd < 0)
		return -errno;
	close(fd);
	if (rename(part, path) == 0)
		return 0;
	unlink(path);
	return rename(part, path) == 0 ? 0 : -errno;
}

static int put_in_place(const char *part, const char *path)
{
	static int (*const ways[])(const char *, const char *) = {
		rename_new, link_new, reserve_and_rename};
	int result = 0;

	for (unsigned i = 0; i < sizeof(ways) / sizeof(ways[0]); i++) {
		result = ways[i](part, path);
		if (result == 0 || result == -EEXIST)
			break;
	}
	return result;
}

// Reads the umask, or returns 077. umask(2) would change it for the other threads, too.
static mode_t read_umask(void)
{
	static const char field[] = "\nUmask:";
	char status[256] = "";
	const int fd = open("/proc/thread-self/status", O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return 077;
	const char *found = read(fd, status, sizeof(status) - 1) > 0 ? strstr(status, field) : NULL;
	close(fd);
	return found != NULL ? (mode_t)strtoul(found + strlen(field), NULL, 8) : 077;
}

int inbox_keep(struct inbox *inbox)
{
	int result;

	(void)fchmod(inbox->fd, 0666 & ~read_umask()); // where there are such things
	if (fsync(inbox->fd) != 0 && errno != EINVAL && errno != ENOSYS && errno != EOPNOTSUPP)
		return -errno;
	for (unsigned i = 0; i < NAMES_TRIED; i++) {
		result = path_of(inbox, i, inbox->path);
		if (result == 0)
			result = put_in_place(inbox->part, inbox->path);
		if (result == 0)
			inbox->part[0] = 0;
		if (result != -EEXIST)
			return result;
	}
	return -EEXIST;
}

void inbox_close(struct inbox *inbox)
{
	if (inbox->part[0] != 0 && !inbox->stays)
		unlink(inbox->part);
	if (inbox->fd >= 0)
		close(inbox->fd);
	inbox->part[0] = 0;
	inbox->fd = -1;
}

// Whether it is of a run that was killed, or waits for one that never came.
static bool is_left(int folder, const char *name)
{
	const size_t length = strlen(name), head = sizeof("." PART) - 1;
	struct stat stat;

	if (strncmp(name, "." PART, head) != 0)
		return false;
	return length == head + SUFFIX_SIZE ||
	       (length == head + ID_SIZE && fstatat(folder, name, &stat, 0) == 0 &&
		       time(NULL) - stat.st_mtime > STALE_S);
}

void inbox_sweep(const char *directory)
{
	DIR *folder = opendir(directory);
	struct dirent *entry;

	while (folder != NULL && (entry = readdir(folder)) != NULL) {
		if (!is_left(dirfd(folder), entry->d_name))
			continue;
		int fd = openat(dirfd(folder), entry->d_name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
		if (fd < 0)
			continue;
		if (flock(fd, LOCK_EX | LOCK_NB) == 0)
			unlinkat(dirfd(folder), entry->d_name, 0);
		close(fd);
	}
	if (folder != NULL)
		closedir(folder);
}

int inbox_prepare(const char *directory)
{
	struct stat status;

	if (stat(directory, &status) != 0 || !S_ISDIR(status.st_mode))
		return -ENOTDIR;
	if (access(directory, W_OK | X_OK) != 0)
		return -errno;
	inbox_sweep(directory);
	return 0;
}
