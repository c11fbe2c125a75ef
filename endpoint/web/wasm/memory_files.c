// SPDX-License-Identifier: BSD-3-Clause
// The files of src/files.ts, behind the functions that the client uses for files on disk. The
// path of a sent or received file is HANDLE/NAME. The file of tokens is a record.
#include "endpoint/client/base/operation.h"
#include "endpoint/client/store/sent_file.h"
#include "endpoint/io/file_storage.h"
#include "endpoint/web/wasm/imports.h"
#include "lib/file/file.h"
#include "lib/file/inbox.h"

#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

bool file_read_at(int fd, uint64_t offset, uint8_t *out, size_t size)
{
	return host_file_read(fd, (double)offset, out, size);
}

// ---- sent ----

int sent_file_open(struct operation *op, struct sent_file *file, const char *path,
	struct endpoint_offer *offer)
{
	char *slash;

	*file = (struct sent_file){.fd = (int)strtol(path, &slash, 10)};
	// An upload resumes with its key if these are the same. No two contents may share a key.
	randombytes_buf(&file->was, sizeof(file->was));
	*offer = (struct endpoint_offer){
		.kind = ENDPOINT_OFFER_FILE, .size = (uint64_t)host_file_size(file->fd)};
	if (snprintf(offer->name, sizeof(offer->name), "%s", slash + 1) > ENDPOINT_OFFER_NAME_MAX)
		return operation_fail(op, BR_INVALID,
			REASON(FILE_NAME_TOO_LONG, REASON_NUMBER(ENDPOINT_OFFER_NAME_MAX)));
	return BR_OK;
}

bool sent_file_read(struct sent_file *file, uint64_t offset, uint8_t *out, size_t size)
{
	return file_read_at(file->fd, offset, out, size);
}

struct reason sent_file_trouble(const struct sent_file *file)
{
	(void)file;
	return REASON(FILE_READ_FAILED);
}

void sent_file_close(struct sent_file *file)
{
	host_file_drop(file->fd);
}

// ---- received ----

int inbox_prepare(const char *directory)
{
	(void)directory;
	return 0;
}

bool inbox_is_readable(void)
{
	return false;
}

int inbox_resume(struct inbox *inbox, const char *directory, const char *name, uint64_t size,
	const char *id, uint64_t *have)
{
	(void)directory, (void)id;
	*inbox = (struct inbox){.fd = host_file_open((double)size)};
	if (inbox->fd < 0)
		return -ENOMEM;
	snprintf(inbox->path, sizeof(inbox->path), "%d/%s", inbox->fd, name);
	*have = 0;
	return 0;
}

ssize_t pwrite(int fd, const void *data, size_t size, off_t offset)
{
	errno = EFBIG;
	return host_file_write(fd, (double)offset, data, size) ? (ssize_t)size : -1;
}

// Leaves the storing to JavaScript, which gets BR_FILE next.
int inbox_keep(struct inbox *inbox)
{
	(void)inbox;
	return 0;
}

void inbox_close(struct inbox *inbox)
{
	host_file_drop(inbox->fd);
}

// ---- records ----

int file_read(const char *path, void *out, size_t room, size_t *size)
{
	const int found = host_record_read(path, out, room);

	*size = (size_t)found;
	return found < 0 ? -ENOENT : *size > room ? -EFBIG : 0;
}

int file_replace(const char *path, const void *data, size_t size, mode_t mode)
{
	(void)mode;
	host_record_write(path, data, size);
	return 0;
}

void file_storage_remove_leftovers(
	const struct file_storage *files, const struct identity *identity)
{
	(void)files, (void)identity;
}
