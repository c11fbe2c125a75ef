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
	// True while the caller holds the lock to create the identity file, which was missing.
	bool creating;
	struct file_watch {
		const char *name; // a record that file_storage_changed tracks; NULL: unused entry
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
// Returns true if the file of the record `name` may have changed since the previous call. `context`
// is the struct file_storage. The file stays open until file_storage_close.
bool file_storage_changed(void *context, const char *name);
void file_storage_close(struct file_storage *files);
// Removes temporary files that a killed process has left behind, because they contain secret keys.
// Keeps a temporary identity file whose keys differ from `identity`, so that no key is lost.
void file_storage_remove_leftovers(
	const struct file_storage *files, const struct identity *identity);
