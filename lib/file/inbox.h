// SPDX-License-Identifier: BSD-3-Clause
// Stores an incoming file in a folder, and never overwrites an existing file. The data goes into a
// hidden partial file, which is renamed when it is complete.
//
// Also works on limited file systems such as FAT: characters that are not allowed in a name are
// replaced, and neither hard links nor RENAME_NOREPLACE are required.
#pragma once

#include <limits.h>
#include <stddef.h>
#include <stdint.h>

enum { INBOX_NAME_SIZE = 256 };

struct inbox {
	int fd;
	char directory[PATH_MAX];
	char name[INBOX_NAME_SIZE]; // the file's name, adapted to what this file system allows
	char part[PATH_MAX];        // path of the partial file, or empty
	bool stays;          // if set, inbox_close keeps the partial file for a later attempt
	char path[PATH_MAX]; // path of the complete file, set by inbox_keep
};

// Checks that a file of this name and size can be stored, and creates the partial file. Returns 0
// or a negative errno, such as -ENOSPC. -EFBIG means that the file is too large for the file
// system. A failure leaves no file.
[[nodiscard]] int inbox_open(
	struct inbox *inbox, const char *directory, const char *name, uint64_t size);
// Works as inbox_open, but continues the partial file of an earlier attempt, if there is one. `id`
// is the transfer's unique id, as 32 hexadecimal digits. Sets *have to the number of bytes that are
// already stored. Returns -EBUSY if another program is receiving the file.
[[nodiscard]] int inbox_resume(struct inbox *inbox, const char *directory, const char *name,
	uint64_t size, const char *id, uint64_t *have);
// Returns true if a partial file can be read back, which inbox_resume needs to continue it. The npm
// package replaces these functions, and only appends to its files.
bool inbox_is_readable(void);
// Gives the file its final name, and sets inbox->path. Adds a number to the name if it is taken.
// Returns 0 or a negative errno.
[[nodiscard]] int inbox_keep(struct inbox *inbox);
// Closes the file. Removes a partial file unless `stays` is set.
void inbox_close(struct inbox *inbox);

// Removes the partial files that killed processes have left, and those that were not resumed for a
// month. Keeps files that any process is still receiving.
void inbox_sweep(const char *directory);
// Checks that files can be stored in a folder, and removes abandoned partial files there
// (inbox_sweep). Returns 0, -ENOTDIR or another negative errno.
[[nodiscard]] int inbox_prepare(const char *directory);
