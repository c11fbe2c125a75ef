// SPDX-License-Identifier: BSD-3-Clause
// Reads, replaces and locks small files as a whole.
#pragma once

#include <limits.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

// Reads a file of at most `room` bytes. Returns 0 and sets *size, -EFBIG if the file is larger, or
// another negative errno.
[[nodiscard]] int file_read(const char *path, void *out, size_t room, size_t *size);
// Reads `size` bytes of an open file from offset on. Returns false if the file is too short or
// cannot be read.
[[nodiscard]] bool file_read_at(int fd, uint64_t offset, uint8_t *out, size_t size);
// Writes all bytes to an open file. Returns 0 or a negative errno.
[[nodiscard]] int file_write(int fd, const void *data, size_t size);
// Replaces or creates a file with these bytes and this mode, atomically and durably. If `path` is a
// symbolic link, the link stays and its target is replaced.
[[nodiscard]] int file_replace(const char *path, const void *data, size_t size, mode_t mode);
// Creates a file as file_replace does. Returns -EEXIST if a file or a link has that path.
[[nodiscard]] int file_create(const char *path, const void *data, size_t size, mode_t mode);
// Removes PATH.~new~, the temporary file that remains if a process is killed while it writes
// `path`. Call it before you unlink a file with secrets, so that no copy of them remains.
// file_replace and file_lock remove the temporary file by themselves.
void file_remove_unfinished(const char *path);
// Removes the temporary files that remain if a process is killed while it writes `path`. These are
// PATH.~new~ and, from releases up to 0.2, PATH.XXXXXX. Scans the whole folder.
//
// A user's backup could also have a name like PATH.XXXXXX. So such a file is removed only if its
// suffix looks random and its contents start with the string `beginning`.
void file_remove_leftovers(const char *path, const char *beginning);
// Removes a file and its temporary file PATH.~new~, durably. Returns 0 also if the file did not
// exist.
int file_remove(const char *path);

// Reads a file that only its owner may access. Sets *text to a buffer with the contents and a
// terminating 0. Release the buffer with file_private_free, which also wipes it. Returns 0 or a
// negative errno. -ENOENT or -EISDIR: the path names no file. -EPERM: other users may read or write
// it. -EFBIG: it has more than `most` bytes.
[[nodiscard]] int file_private_read(const char *path, size_t most, char **text, size_t *size);
void file_private_free(char *text, size_t size);
// Writes the message for an error that file_private_read has returned.
void file_private_explain(const char *path, int result, char *error, size_t size);

// Locks a file against other processes until file_unlock. A process that changes the file must lock
// it before reading it. If another process replaces the file while this function waits for the
// lock, it locks the new file. If `make` is true, a missing file is created empty. Returns a
// descriptor or a negative errno.
[[nodiscard]] int file_lock(const char *path, bool make);
void file_unlock(int fd);

// Creates the missing parent folders of `path`, with access for their owner only. It reports no
// error: the caller notices a failure when it tries to create the file.
void file_make_folders(const char *path);

// Creates an unnamed, empty file in a folder. The file disappears when it is closed. Returns the
// descriptor or a negative errno.
[[nodiscard]] int file_open_unnamed(const char *folder);
