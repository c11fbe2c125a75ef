// SPDX-License-Identifier: BSD-3-Clause
// Files that relayctl writes where the daemons read them.
#pragma once

#include <limits.h>
#include <stddef.h>

// 0 or a negative errno.
int relayctl_write_whole(int fd, const void *bytes, size_t size);

// Where a file that is named by a user has to be written: behind links, so that they stay. NULL: a
// device, a folder or the like is there, which must not be replaced.
const char *relayctl_place_of(const char *file, char path[static PATH_MAX]);

// Puts a file that is written and synced in its place: a new one never over another (-EEXIST), a
// replacement at once, with the old one kept beside it as FILE.old. `written` lies in the same
// folder, and is still there if it was linked. 0 or a negative errno.
int relayctl_put_in_place(const char *written, const char *file, bool replace);
