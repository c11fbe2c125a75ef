// SPDX-License-Identifier: BSD-3-Clause
// The client's default storage, which keeps each record (a named byte string) in its own file. Only
// the file's owner can read it. The record "identity" is the identity file, which has the user's
// secret keys. If that file is called "identity", the record NAME is the file NAME in the same
// folder. Otherwise the record's path is the identity file's path followed by ".NAME".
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
	bool creating;       // the record "identity" is locked, and its file does not exist yet
	struct file_watch {
		const char *name; // the watched record's name; NULL: this entry is unused
		int fd;           // -1: the file could not be opened
		struct stat status;
	} watches[FILE_STORAGE_WATCHES];
};

// Initializes the storage, and touches no file. identity is a path, or NULL for blindrelay/identity
// below $XDG_CONFIG_HOME or ~/.config. Returns NULL on success, or else an error message. After an
// error, each read fails with that message.
const char *file_storage_init(struct file_storage *files, const char *identity);
// Writes the path of a record. Returns 0, or -ENAMETOOLONG if the path does not fit.
int file_storage_path(const struct file_storage *files, const char *name, char path[PATH_MAX]);
// Returns true if the file of the record `name` may have changed since the last call
// (record_changed_fn). `context` is the struct file_storage. The checked files stay open until
// file_storage_close.
bool file_storage_changed(void *context, const char *name);
void file_storage_close(struct file_storage *files);
// Removes the temporary files with secret keys that a killed process has left behind. A temporary
// copy of the identity file is removed only if it has the same keys as `identity`. So no key is
// lost.
void file_storage_remove_leftovers(
	const struct file_storage *files, const struct identity *identity);
