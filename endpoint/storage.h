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
	// non-negative handle for `unlock`. `lock` and `unlock` may be NULL if only one client uses
	// the storage at a time.
	//
	// If the record is missing, `lock` may create it empty, except for the record "identity".
	// The lock may end early, as soon as `write` has replaced the locked record. The library
	// writes nothing more before it calls `unlock`.
	int (*lock)(void *context, const char *name);
	void (*unlock)(void *context, int lock);
	// Helps the library to word its error messages about the record `name`. May be NULL.
	//
	// - If `result` is 0, writes the record's location, such as a path, to `text`.
	// - If `result` is an error from `read`, writes a sentence that explains the error.
	void (*describe)(void *context, const char *name, int result, char *text, size_t size);
};
