// SPDX-License-Identifier: BSD-3-Clause
// The client's default storage, which keeps each record (a named byte string) in its own file. Only
// the file's owner can read it. The identity file holds the user's secret keys, and its path
// determines where the other files go:
//
// - With the identity file DIR/identity, the record "letters" is in DIR/letters.
// - With any other file name, such as DIR/work, that record is in DIR/work.letters.
#pragma once

#include "endpoint/account/identity.h"

#include <limits.h>
#include <sys/stat.h>

enum { FILE_STORAGE_WATCHES = 4 };

struct file_storage {
	// The callbacks that read, write and lock records. Their context pointer is this struct,
	// which therefore must not move.
	struct br_storage storage;
	char identity[PATH_MAX];
	const char *problem; // the error message of file_storage_init, or NULL
	// True while the caller has locked the identity record, but its file does not exist yet. A
	// write then creates the file, or fails if another process has created it first.
	bool creating;
	struct file_watch {
		// The name of a record that file_storage_changed watches; NULL: unused entry.
		const char *name;
		// The watched record's open file, or -1 if it could not be opened.
		int fd;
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
// Deletes temporary files that killed processes have left behind, because they contain secret keys.
// A temporary identity file is kept if its keys differ from `identity`, because it may be the only
// copy of those keys.
void file_storage_remove_leftovers(
	const struct file_storage *files, const struct identity *identity);
