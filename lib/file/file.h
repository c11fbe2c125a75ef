// SPDX-License-Identifier: BSD-3-Clause
// Small files, whole.
#pragma once

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

// Reads a file of at most `room` bytes. 0 and *size; -EFBIG; a negative errno.
int file_read(const char *path, void *out, size_t room, size_t *size);
// Reads `size` bytes of an open file from offset on. False: it is shorter, or cannot be read.
bool file_read_at(int fd, uint64_t offset, uint8_t *out, size_t size);
// Writes all bytes to an open file. Returns 0 or a negative errno.
int file_write(int fd, const void *data, size_t size);
// Replaces a file, or makes it, with these bytes and the mode: whole and on the disk, or not at
// all. Follows symbolic links, which stay.
int file_replace(const char *path, const void *data, size_t size, mode_t mode);
// The same, but never in the place of another file, or of a link: -EEXIST.
int file_create(const char *path, const void *data, size_t size, mode_t mode);
// Removes PATH.~new~, which a killed writer of path may have left. file_replace and file_lock do
// that, too. Call it before you unlink a file with secrets.
void file_remove_unfinished(const char *path);
// Does the same, and removes each PATH.XXXXXX that starts with `beginning`: the temporary files of
// releases up to 0.2. Keeps a file whose suffix a person may have chosen. Reads the whole folder.
void file_remove_leftovers(const char *path, const char *beginning);
// Removes a file durably, with its PATH.~new~. Returns 0, also if there was none.
int file_remove(const char *path);

// A file that is nobody's business but its owner's: *text gets its bytes and a 0 behind them, until
// file_private_free, which wipes them. -ENOENT, -EISDIR: not a file; -EPERM: others may read or
// write it; -EFBIG: more than `most` bytes; another negative errno.
int file_private_read(const char *path, size_t most, char **text, size_t *size);
void file_private_free(char *text, size_t size);
// What is wrong with a private file, after such a result.
void file_private_explain(const char *path, int result, char *error, size_t size);

// Keeps other processes out until file_unlock: everybody who changes the file takes its lock before
// reading it. The file itself is locked, even when file_replace has put another one in its place
// meanwhile; `make` makes it, empty, where there is none. A file descriptor, or a negative errno.
int file_lock(const char *path, bool make);
void file_unlock(int fd);

// Makes the folders above a path, for their owner alone. Errors show when the file is made.
void file_make_folders(const char *path);

// Opens an empty file in a folder, which has no name and goes with its descriptor. Returns the
// descriptor or a negative errno.
int file_open_unnamed(const char *folder);
