// SPDX-License-Identifier: BSD-3-Clause
// Keeps the users of [turn] user-file current. A thread of its own looks at the file each second,
// builds a new table, and frees the old one. It holds the lock only to swap them, so no request
// waits for the file. The event loop's thread calls all functions.
//
// Only a whole file replaces users. Until the first whole one, the longest half-written one counts.
#pragma once

#include "controlplane/admin/warnings.h"
#include "lib/config/user_file.h"

struct file_users;

// Reads the file at once, because a client that gets a 401 ends its call. NULL: out of memory.
struct file_users *file_users_open(const char *path);
void file_users_close(struct file_users *users);
// Sets the path, and starts the thread if it is needed. Call it inside the sandbox, because an
// earlier thread would lose the right to read other users' files.
void file_users_follow(struct file_users *users, const char *path);
// Takes over the users that a reload has removed from the configuration, and empties *dropped. They
// count until the thread has looked at the file again, because they may have moved there. Call it
// after file_users_follow.
void file_users_bridge(struct file_users *users, struct user_table *dropped);

// Copies the user's key. Returns false if there is no such user.
bool file_users_find(struct file_users *users, const char *name, size_t length,
	uint8_t key[static USER_KEY_SIZE]);
size_t file_users_count(struct file_users *users);
void file_users_warn(struct file_users *users, struct warnings *warnings);
