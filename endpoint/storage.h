// SPDX-License-Identifier: BSD-3-Clause
// The interface to a client's persistent storage, which consists of named byte strings (records).
// They hold the user's identity, contacts and offline messages. By default, each record is a file.
// Records hold secret keys. The callbacks run on the client's thread, and return a negative errno
// if they fail.
#pragma once

#include <stddef.h>

// The callbacks of a storage. A record's name has up to 63 characters of a-z, 0-9, '.' and '-'.
struct br_storage {
	void *context;
	// Reads a whole record into a buffer from malloc, and sets *data and *size. The library
	// wipes and frees the buffer. Returns 0, or -ENOENT if there is no such record.
	int (*read)(void *context, const char *name, void **data, size_t *size);
	// Replaces a record atomically and durably, or removes it if data is NULL. Returns 0.
	int (*write)(void *context, const char *name, const void *data, size_t size);
	// Locks the record `name`, and waits if another client holds the lock. Returns a
	// non-negative handle for `unlock`. `lock` may create a missing record as an empty one, but
	// must not create the record "identity".
	//
	// `lock` and `unlock` may be NULL if only one client uses the storage at a time.
	int (*lock)(void *context, const char *name);
	// Releases a record's lock, given the handle that the callback `lock` returned.
	//
	// It is harmless if replacing the record has already released the lock. The library writes
	// nothing more between replacing a locked record and unlocking it.
	void (*unlock)(void *context, int lock);
	// Writes a string about the record `name` to `text`, for use in error messages. May be
	// NULL.
	//
	// - If `result` is 0, the string is the record's location, such as a path.
	// - If `result` is an error from `read`, the string is a sentence that explains it.
	void (*describe)(void *context, const char *name, int result, char *text, size_t size);
};
