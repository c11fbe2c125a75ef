// SPDX-License-Identifier: BSD-3-Clause
// Reads, replaces and locks small files as a whole.
#pragma once

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

// Reads a file of at most `room` bytes. Returns 0 and sets *size, -EFBIG if the file is larger, or
// another negative errno.
int file_read(const char *path, void *out, size_t room, size_t *size);
// Reads `size` bytes of an open file from offset on. Returns false if the file is too short or
// cannot be read.
bool file_read_at(int fd, uint64_t offset, uint8_t *out, size_t size);
// Writes all bytes to an open file. Returns 0 or a negative errno.
int file_write(int fd, const void *data, size_t size);
// Replaces or creates a file with these bytes and this mode, atomically and durably. Follows
// symbolic links, which stay.
int file_replace(const char *path, const void *data, size_t size, mode_t mode);
// Creates a file as file_replace does. Returns -EEXIST if a file or a link has that path.
int file_create(const char *path, const void *data, size_t size, mode_t mode);
// Removes PATH.~new~, which a killed writer of path may have left. file_replace and file_lock do
// that, too. Call it before you unlink a file with secrets.
void file_remove_unfinished(const char *path);
// Removes PATH.~new~, and each PATH.XXXXXX that starts with `beginning`: the temporary files of
// releases up to 0.2. Keeps a file whose suffix a person may have chosen. Reads the whole folder.
void file_remove_leftovers(const char *path, const char *beginning);
// Removes a file durably, with its PATH.~new~. Returns 0, also if there was none.
int file_remove(const char *path);

// Reads a file that only its owner may access. *text gets the bytes and a final 0;
// file_private_free wipes and frees them. Returns 0; -ENOENT, -EISDIR: not a file; -EPERM: others
// may read or write it; -EFBIG: more than `most` bytes; another negative errno.
int file_private_read(const char *path, size_t most, char **text, size_t *size);
void file_private_free(char *text, size_t size);
// Writes the message for an error that file_private_read has returned.
void file_private_explain(const char *path, int result, char *error, size_t size);

// Locks a file against other processes until file_unlock. A process that changes the file must lock
// it before reading it. If file_replace replaces the file during the wait, the new file is locked.
// make: create an empty file if none exists. Returns a descriptor or a negative errno.
int file_lock(const char *path, bool make);
void file_unlock(int fd);

// Creates a path's parent folders, which only their owner may access. Reports no error: creating
// the file fails instead.
void file_make_folders(const char *path);

// Creates an unnamed, empty file in a folder. The file disappears when it is closed. Returns the
// descriptor or a negative errno.
int file_open_unnamed(const char *folder);
