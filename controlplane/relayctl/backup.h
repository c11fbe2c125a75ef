// SPDX-License-Identifier: BSD-3-Clause
// A folder with what brings a relay back: configuration, keys, and what it has to remember. Beside
// these files lies `backup`, the sums of all of them as b2sum(1) writes and checks them. It is
// written last, so a folder without it is no whole backup.
#pragma once

#include "lib/config/config.h"

#include <limits.h>
#include <signal.h>

#define BACKUP_LIST "backup"

enum backup_file {
	BACKUP_KEY,
	BACKUP_CERTIFICATE,
	BACKUP_MESH,
	BACKUP_RULES,
	BACKUP_USERS,
	BACKUP_TOKENS,
	BACKUP_NAMES,
	BACKUP_ACME, // from here on, the files lie in the configuration's folder
	BACKUP_ACME_ACCOUNT,
	BACKUP_ACME_CA,
	BACKUP_CONFIG, // the last one to be restored: without it the relay does not start
	BACKUP_FILES,
};
enum { BACKUP_PATH_SIZE = PATH_MAX, BACKUP_SUM_SIZE = 129 };

extern const struct backup_kind {
	const char *name, *what;
} backup_kinds[BACKUP_FILES];

// Where a file lies on this machine. config_file: of the configuration itself.
void backup_path(enum backup_file file, const struct config *config, const char *config_file,
	char out[static BACKUP_PATH_SIZE]);

// 0 or a negative errno. The text has BACKUP_SUM_SIZE.
int backup_sum(int fd, char *out);
// Copies all of a file to another one, and syncs it. stop: set by a signal; then -EINTR.
int backup_copy(int from, int to, const volatile sig_atomic_t *stop);

// The sums in the folder's list; empty: the file is not part of it. -ENOENT: the backup is not
// whole; -EBADMSG: the list is damaged, or of a later release.
int backup_read_list(int folder, char sums[static BACKUP_FILES][BACKUP_SUM_SIZE]);
int backup_write_list(int folder, char sums[static BACKUP_FILES][BACKUP_SUM_SIZE]);
