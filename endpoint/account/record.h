// SPDX-License-Identifier: BSD-3-Clause
// Calls a storage's callbacks, and explains their failures. Each function that fails returns a
// negative errno, and writes a message that names the record into `error`.
#pragma once

#include "endpoint/storage.h"

#include <limits.h>
#include <stdbool.h>

enum { RECORD_ERROR_SIZE = 512 };

// Returns false only if a record is surely as it was at the last call with its name. Takes the
// storage's context. The name stays valid as long as the storage.
typedef bool record_changed_fn(void *context, const char *name);

// Reads a record of at most `most` bytes, and puts a 0 behind them. -ENOENT: there is none.
int record_read(const struct br_storage *storage, const char *name, size_t most, char **data,
	size_t *size, char error[RECORD_ERROR_SIZE]);
bool record_is_missing(const struct br_storage *storage, const char *name);
// Wipes and frees a record's bytes. Takes NULL.
void record_free(void *data, size_t size);
// Replaces a record, or removes it if data is NULL.
int record_write(const struct br_storage *storage, const char *name, const void *data, size_t size,
	char error[RECORD_ERROR_SIZE]);
// Returns a number from 0 up for record_unlock, also if the storage has no locks.
int record_lock(const struct br_storage *storage, const char *name, char error[RECORD_ERROR_SIZE]);
void record_unlock(const struct br_storage *storage, int lock);
// Writes the record's location for messages, such as its path, and returns text.
const char *record_location(
	const struct br_storage *storage, const char *name, char text[PATH_MAX]);
