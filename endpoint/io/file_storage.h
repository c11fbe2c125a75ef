// SPDX-License-Identifier: BSD-3-Clause
// The default storage: one file for each record, which only its owner can read. The record
// "identity" is the identity file. If that file is called "identity", the record NAME is the file
// NAME beside it. Otherwise it is the identity's path with ".NAME" behind it.
#pragma once

#include "endpoint/account/identity.h"

#include <limits.h>
#include <stdbool.h>
#include <sys/stat.h>

enum { FILE_STORAGE_WATCHES = 4 };

struct file_storage {
	struct br_storage storage; // points to this struct, which must not move
	char identity[PATH_MAX];
	const char *problem; // the error message of file_storage_init, or NULL
	bool creating;       // the identity is locked and has no file yet
	struct file_watch {
		const char *name; // the watched record's name; NULL: this entry is unused
		int fd;           // -1: the file could not be opened
		struct stat status;
	} watches[FILE_STORAGE_WATCHES];
};

// Initializes the storage, and touches no file. identity is a path, or NULL for blindrelay/identity
// below $XDG_CONFIG_HOME or ~/.config. Returns NULL, or a message that says what is wrong. Each
// read then fails with that message.
const char *file_storage_init(struct file_storage *files, const char *identity);
// Writes the path of a record. Returns 0, or -ENAMETOOLONG if the path does not fit.
int file_storage_path(const struct file_storage *files, const char *name, char path[PATH_MAX]);
// Returns true if the file of the record `name` may have changed since the last call
// (record_changed_fn). `context` is the struct file_storage. The checked files stay open until
// file_storage_close.
bool file_storage_changed(void *context, const char *name);
void file_storage_close(struct file_storage *files);
// Removes temporary files with keys that a killed process has left. Removes a copy of the identity
// only if it has the keys of `identity`, so no key is lost.
void file_storage_remove_leftovers(
	const struct file_storage *files, const struct identity *identity);
