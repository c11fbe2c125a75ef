// SPDX-License-Identifier: BSD-3-Clause
// See sent_file.h.
#include "endpoint/client/store/sent_file.h"

#include "lib/file/file.h"
#include "endpoint/client/base/operation.h"

#include <sodium.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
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

	if (whole && file->spooled)
		spool_crypt(file->key, offset, out, size);
	file->changed = file->changed || has_changed(file);
	file->is_unreadable = !whole && !file->changed;
	return whole && !file->changed;
}

struct reason sent_file_trouble(const struct sent_file *file)
{
	return file->is_unreadable ? REASON(FILE_READ_FAILED) : REASON(FILE_CHANGED);
}

void sent_file_close(struct sent_file *file)
{
	if (file->fd >= 0)
		close(file->fd);
	if (file->writes >= 0)
		close(file->writes);
	file->fd = file->writes = -1;
	sodium_memzero(file->key, sizeof(file->key));
}

static void watch_writes(struct sent_file *file, const char *path)
{
	file->writes = inotify_init1(IN_CLOEXEC);
	if (file->writes >= 0 && inotify_add_watch(file->writes, path, IN_MODIFY) < 0) {
		close(file->writes);
		file->writes = -1;
	}
}

static int cannot_read(struct operation *op, const char *name)
{
	return operation_fail(op, BR_ERROR, REASON(FILE_UNREADABLE, name, strerror(errno)));
}

static int use_copy(struct sent_file *file, int copy)
{
	close(file->fd);
	file->fd = copy;
	file->spooled = true;
	return copy < 0 ? BR_ERROR : BR_OK;
}

static int pack(struct operation *op, struct sent_file *file, const char *path,
	struct endpoint_offer *offer)
{
	char whole[PATH_MAX];

	if (realpath(path, whole) == NULL)
		return cannot_read(op, path);
	const char *name = basename(whole);
	size_t length = strnlen(name, ENDPOINT_OFFER_NAME_MAX - strlen(".tar"));
	if (length == 0)
		return operation_fail(op, BR_ERROR, REASON(FILE_IS_ROOT, path));
	while (length > 1 && (name[length] & 0xc0) == 0x80) // cuts between characters of UTF-8
		length--;
	memcpy(mempcpy(offer->name, name, length), ".tar", sizeof(".tar"));
	return use_copy(file, spool_folder(op, whole, file->key));
}

int sent_file_open(struct operation *op, struct sent_file *file, const char *path,
	struct endpoint_offer *offer)
{
	const bool is_input = strcmp(path, "-") == 0;
	const char *shown = is_input ? "standard input" : path;
	int code = BR_OK;
	struct stat stat;

	*file = (struct sent_file){.writes = -1};
	file->fd = is_input ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
			    : open(path, O_RDONLY | O_CLOEXEC);
	if (file->fd < 0 || fstat(file->fd, &stat) != 0)
		return cannot_read(op, shown);
	if (is_input)
		path = "/dev/stdin";
	if (is_input && isatty(file->fd))
		operation_warn(op, REASON(READING_TERMINAL));
	*offer = (struct endpoint_offer){.kind = ENDPOINT_OFFER_FILE};
	snprintf(offer->name, sizeof(offer->name), "%s", basename(path));
	if (S_ISDIR(stat.st_mode))
		code = pack(op, file, path, offer);
	else if (S_ISREG(stat.st_mode) && stat.st_size > 0 && lseek(file->fd, 0, SEEK_CUR) <= 0)
		watch_writes(file, path);
	else if (is_input || S_ISREG(stat.st_mode) || S_ISFIFO(stat.st_mode)) // /proc has no sizes
		code = use_copy(file, spool_stream(op, file->fd, shown, file->key));
	else
		code = operation_fail(op, BR_ERROR, REASON(NOT_A_FILE, shown));
	if (code != BR_OK)
		return code;
	if (fstat(file->fd, &file->was) != 0)
		return cannot_read(op, shown);
	offer->size = (uint64_t)file->was.st_size;
	if (offer->size > ENDPOINT_TRANSFER_SIZE_MAX)
		return operation_fail(op, BR_ERROR, REASON(FILE_TOO_LARGE, shown));
	return BR_OK;
}
