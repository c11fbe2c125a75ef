// SPDX-License-Identifier: BSD-3-Clause
// Receives a file into a folder. The file has a hidden name until it is complete. There are
// fallbacks for file systems that lack RENAME_NOREPLACE, hard links or some characters. No existing
// file is overwritten.
#pragma once

#include <limits.h>
#include <stdbool.h>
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
int inbox_open(struct inbox *inbox, const char *directory, const char *name, uint64_t size);
// Works as inbox_open, for a transfer that can be resumed. `id` names the transfer by 32
// hexadecimal digits that no other file has. Sets *have to the number of bytes that earlier
// attempts have stored. Returns -EBUSY if another program is receiving the file.
int inbox_resume(struct inbox *inbox, const char *directory, const char *name, uint64_t size,
	const char *id, uint64_t *have);
// Gives the file its final name, and sets inbox->path. Adds a number to the name if it is taken.
// Returns 0 or a negative errno.
int inbox_keep(struct inbox *inbox);
// Closes the file. Removes a partial file unless `stays` is set.
void inbox_close(struct inbox *inbox);

// Removes the partial files that killed processes have left, and those that were not resumed for a
// month. Keeps files that any process is still receiving.
void inbox_sweep(const char *directory);
// Checks that files can be stored in a folder, and removes abandoned partial files there
// (inbox_sweep). Returns 0, -ENOTDIR or another negative errno.
int inbox_prepare(const char *directory);
