// SPDX-License-Identifier: BSD-3-Clause
// Reads, writes and locks the named records of a client's storage (storage.h), through the
// storage's callbacks. A record is a sequence of bytes under a name, such as a file. Each function
// that fails returns a negative errno, and writes a message that names the record into `error`.
#pragma once

#include "endpoint/storage.h"

#include <limits.h>

enum { RECORD_ERROR_SIZE = 512 };

// Tells whether a stored record may have changed. Returns false only if the record is certainly
// unchanged since the last call with this name. `context` is the storage's context. The string
// `name` lives as long as the storage, so the callback may keep the pointer.
typedef bool record_changed_fn(void *context, const char *name);

// Reads a record of up to `most` bytes, and appends a terminating 0. -ENOENT: no such record.
int record_read(const struct br_storage *storage, const char *name, size_t most, char **data,
	size_t *size, char error[RECORD_ERROR_SIZE]);
bool record_is_missing(const struct br_storage *storage, const char *name);
// Wipes and frees a record's bytes. Accepts NULL.
void record_free(void *data, size_t size);
// Replaces a record, or removes it if data is NULL.
int record_write(const struct br_storage *storage, const char *name, const void *data, size_t size,
	char error[RECORD_ERROR_SIZE]);
// Locks a record. Returns a non-negative number to pass to record_unlock, even if the storage has
// no `lock` callback.
int record_lock(const struct br_storage *storage, const char *name, char error[RECORD_ERROR_SIZE]);
void record_unlock(const struct br_storage *storage, int lock);
// Writes where a record is stored, such as its file's path, for use in error messages. Returns
// text.
const char *record_location(
	const struct br_storage *storage, const char *name, char text[PATH_MAX]);
