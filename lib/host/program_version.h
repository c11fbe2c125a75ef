// SPDX-License-Identifier: BSD-3-Clause
// The commit from which a program was built, for the running one and for a program's file. Both
// come from the version that --version prints, such as "0.5.0+812.5f20467". A commit is the value
// of the last seven hexadecimal digits, and 0 stands for an unknown one.
#pragma once

#include <stddef.h>
#include <stdint.h>

// Sets the version of this program. main calls it before it starts a thread.
void program_version_set(const char *version);
// Returns the commit of this program. Any thread.
uint32_t program_version_commit(void);

// Looks for "NAME VERSION" with a zero byte behind it, and returns that version's commit.
uint32_t program_version_find(const char *name, const void *bytes, size_t size);
// Does the same in the file at `path`, without running it. Blocks until it has read that far.
uint32_t program_version_read(const char *name, const char *path);
