// SPDX-License-Identifier: BSD-3-Clause
// Removes the temporary files of releases up to 0.2, which mkostemp has named; see file.h.
#include "lib/file/file.h"

#include <sodium.h>

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define LOWER "abcdefghijklmnopqrstuvwxyz"
#define UPPER "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

enum { SUFFIX_SIZE = 6, LEFTOVER_MAX = 256 << 20 };

// Tells "x7QbK2" from "backup", "BACKUP", "261228" and "MyCopy": it has mixed case, and an inner
// capital that starts no word. One random suffix in six fails the test, and its file stays.
static bool looks_random(const char *suffix)
{
	if (strspn(suffix, LOWER UPPER "0123456789") != SUFFIX_SIZE || suffix[SUFFIX_SIZE] != 0 ||
		strpbrk(suffix, LOWER) == NULL)
		return false;
	for (const char *c = suffix; (c = strpbrk(c + 1, UPPER)) != NULL;)
		if (strspn(c + 1, LOWER) < 2)
			return true;
	return false;
}

static bool starts_with(const char *path, const char *beginning)
{
	const size_t length = strlen(beginning);
	struct stat about;
	char *text;
	size_t size;

	if (lstat(path, &about) != 0 || !S_ISREG(about.st_mode) ||
		file_private_read(path, LEFTOVER_MAX, &text, &size) != 0)
		return false;
	const bool same = size >= length && sodium_memcmp(text, beginning, length) == 0;
	file_private_free(text, size);
	return same;
}

// Removes the copy unless path is locked, because a released program may be writing it then.
static void remove_if_idle(const char *path, const char *copy)
{
	const int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);

	if (fd < 0)
		return;
	if (flock(fd, LOCK_SH | LOCK_NB) == 0)
		unlink(copy);
	close(fd);
}

void file_remove_leftovers(const char *path, const char *beginning)
{
	char folder[PATH_MAX], copy[PATH_MAX];

	file_remove_unfinished(path);
	char *name = realpath(path, folder) != NULL ? strrchr(folder, '/') : NULL;
	if (name == NULL)
		return;
	*name++ = 0;
	const size_t length = strlen(name);
	DIR *entries = opendir(folder[0] != 0 ? folder : "/");
	if (entries == NULL)
		return;
	for (const struct dirent *e; (e = readdir(entries)) != NULL;)
		if (strncmp(e->d_name, name, length) == 0 && e->d_name[length] == '.' &&
			looks_random(e->d_name + length + 1) &&
			snprintf(copy, sizeof(copy), "%s/%s", folder, e->d_name) < PATH_MAX &&
			starts_with(copy, beginning))
			remove_if_idle(path, copy);
	closedir(entries);
}
