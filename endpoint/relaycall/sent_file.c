// SPDX-License-Identifier: BSD-3-Clause
// See sent_file.h.
#include "endpoint/relaycall/sent_file.h"

#include "lib/file/file.h"
#include "endpoint/relaycall/relaycall.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/ioctl.h>
#include <unistd.h>

static bool same_time(const struct timespec *a, const struct timespec *b)
{
	return a->tv_sec == b->tv_sec && a->tv_nsec == b->tv_nsec;
}

// Tells whether the contents are others now. Some programs set the time of the last write back,
// which moves the time of the last change. So do chmod and mv; inotify tells them apart.
static bool has_changed(const struct sent_file *file)
{
	struct stat now;
	int waiting = 0;

	if (fstat(file->fd, &now) != 0 || now.st_size != file->was.st_size ||
		!same_time(&now.st_mtim, &file->was.st_mtim))
		return true;
	return !same_time(&now.st_ctim, &file->was.st_ctim) &&
	       (ioctl(file->writes, FIONREAD, &waiting) != 0 || waiting > 0);
}

// The kernel sets the times before it changes any byte, so they are compared after the read.
bool sent_file_read(struct sent_file *file, uint64_t offset, uint8_t *out, size_t size)
{
	const bool whole = file_read_at(file->fd, offset, out, size);

	file->changed = file->changed || has_changed(file);
	return whole && !file->changed;
}

const char *sent_file_trouble(const struct sent_file *file)
{
	return file->changed ? "the file has changed while it was read, and the contact gets none "
			       "of it: send it again once it is saved"
			     : "the file could not be read to its end: check its disk, then send "
			       "it again";
}

void sent_file_close(struct sent_file *file)
{
	if (file->fd >= 0)
		close(file->fd);
	if (file->writes >= 0)
		close(file->writes);
	file->fd = file->writes = -1;
}

static void watch_writes(struct sent_file *file, const char *path)
{
	file->writes = inotify_init1(IN_CLOEXEC);
	if (file->writes >= 0 && inotify_add_watch(file->writes, path, IN_MODIFY) < 0) {
		close(file->writes);
		file->writes = -1;
	}
}

// What the system tells no size of (a pipe, /proc) is read to its end first. 0 or a negative errno.
static int spool(int fd)
{
	uint8_t bytes[65536];
	FILE *copy = tmpfile();
	ssize_t got = 0;

	if (copy == NULL)
		return -errno;
	while ((got = read(fd, bytes, sizeof(bytes))) > 0 || (got < 0 && errno == EINTR)) {
		if (got > 0 && fwrite(bytes, 1, (size_t)got, copy) != (size_t)got)
			break;
	}
	int result = got != 0 || fflush(copy) != 0 ? -errno : 0;
	if (result == 0 && dup3(fileno(copy), fd, O_CLOEXEC) < 0)
		result = -errno;
	fclose(copy);
	return result;
}

int sent_file_open(struct sent_file *file, const char *path, struct endpoint_offer *offer)
{
	struct stat stat;
	char copy[PATH_MAX];
	uint64_t size;

	*file = (struct sent_file){.fd = open(path, O_RDONLY | O_CLOEXEC), .writes = -1};
	if (file->fd < 0 || fstat(file->fd, &stat) != 0)
		return relaycall_fail(
			RELAYCALL_FAILED, "cannot read %s: %s", path, strerror(errno));
	if (S_ISDIR(stat.st_mode))
		return relaycall_fail(RELAYCALL_FAILED,
			"%s is not a file but a folder: pack it into a file first, for example "
			"with tar",
			path);
	if (!S_ISREG(stat.st_mode) && !S_ISFIFO(stat.st_mode))
		return relaycall_fail(RELAYCALL_FAILED, "%s is not a file", path);
	if (stat.st_size > 0)
		watch_writes(file, path);
	int result = stat.st_size == 0 ? spool(file->fd) : 0;
	if (result == 0 && fstat(file->fd, &file->was) != 0)
		result = -errno;
	size = (uint64_t)file->was.st_size;
	if (result != 0)
		return relaycall_fail(
			RELAYCALL_FAILED, "cannot read %s: %s", path, strerror(-result));
	if (size > ENDPOINT_TRANSFER_SIZE_MAX)
		return relaycall_fail(RELAYCALL_FAILED, "%s is too large", path);
	*offer = (struct endpoint_offer){.kind = ENDPOINT_OFFER_FILE, .size = size};
	snprintf(copy, sizeof(copy), "%s", path);
	snprintf(offer->name, sizeof(offer->name), "%s", basename(copy));
	return RELAYCALL_OK;
}
