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
	// Takes the lock of the record `name`, and waits while another client holds it. Returns a
	// non-negative number for `unlock`. `lock` and `unlock` may be NULL if only one client uses
	// the storage at a time. Locking may create an empty record, except the one named
	// "identity". An implementation may release the lock when the locked record is written. So
	// the library writes that record last, and only once.
	int (*lock)(void *context, const char *name);
	void (*unlock)(void *context, int lock);
	// Writes text for error messages. If `result` is 0, writes where the record is stored.
	// Otherwise writes a sentence that explains why `read` has failed with that result. May be
	// NULL.
	void (*describe)(void *context, const char *name, int result, char *text, size_t size);
};
