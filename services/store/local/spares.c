// SPDX-License-Identifier: BSD-3-Clause
// See spares.h.
#include "services/store/local/spares.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { FOLDERS = 8, NAME_SIZE = 16, NEW_FILE = O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC };

static const char *name_of(char kind, unsigned number, char out[static NAME_SIZE])
{
	snprintf(out, NAME_SIZE, "%c%u", kind, number);
	return out;
}

void spares_open(struct spares *spares, int store, unsigned files)
{
	if (files == 0)
		return;
	mkdirat(store, "spare", 0700);
	spares->folder = openat(store, "spare", O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
	spares->files = files;
	spares_refill(spares);
}

void spares_refill(struct spares *spares)
{
	char name[NAME_SIZE];
	if (spares->folder < 0)
		return;
	for (unsigned i = 0; i < FOLDERS; i++)
		mkdirat(spares->folder, name_of('d', i, name), 0700);
	for (unsigned i = 0; i < spares->files; i++) {
		const int fd = openat(spares->folder, name_of('f', i, name), NEW_FILE, 0600);
		if (fd >= 0)
			close(fd);
	}
	fsync(spares->folder);
	spares->next_file = 0;
	spares->next_folder = 0;
}

static bool take(
	const struct spares *spares, char kind, atomic_uint *next, int folder, const char *name)
{
	char spare[NAME_SIZE];
	struct stat st;
	if (spares->folder < 0 || fstatat(folder, name, &st, AT_SYMLINK_NOFOLLOW) == 0)
		return false;
	name_of(kind, atomic_fetch_add(next, 1), spare);
	// Without a journal, a power cut may leave a file under both of its names.
	return fstatat(spares->folder, spare, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
	       (S_ISDIR(st.st_mode) || (st.st_size == 0 && st.st_nlink == 1)) &&
	       renameat2(spares->folder, spare, folder, name, RENAME_NOREPLACE) == 0;
}

int spares_make_file(struct spares *spares, int folder, const char *name)
{
	if (take(spares, 'f', &spares->next_file, folder, name))
		return openat(folder, name, O_RDWR | O_CLOEXEC | O_NOFOLLOW);
	return openat(folder, name, NEW_FILE, 0600);
}

int spares_make_folder(struct spares *spares, int folder, const char *name)
{
	return take(spares, 'd', &spares->next_folder, folder, name) ? 0
								     : mkdirat(folder, name, 0700);
}
