// SPDX-License-Identifier: BSD-3-Clause
// See program_version.h. Searching for the text of --version also works with earlier releases, and
// with stripped programs.
#include "lib/host/program_version.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
	COMMIT_DIGITS = 7,
	CHUNK = 32 * 1024,
	OVERLAP = 128, // of two chunks; longer than a name and a version
};

static uint32_t own_commit;

// Parses RELEASE+NUMBER.COMMIT.
static uint32_t commit_of(const char *version)
{
	const char *plus = version + strspn(version, "0123456789.");
	if (plus == version || *plus != '+')
		return 0;
	const char *dot = plus + 1 + strspn(plus + 1, "0123456789");
	if (*dot != '.' || strspn(dot + 1, "0123456789abcdef") != COMMIT_DIGITS ||
		dot[1 + COMMIT_DIGITS] != '\0')
		return 0;
	return (uint32_t)strtoul(dot + 1, NULL, 16);
}

void program_version_set(const char *version)
{
	own_commit = commit_of(version);
}

uint32_t program_version_commit(void)
{
	return own_commit;
}

uint32_t program_version_find(const char *name, const void *bytes, size_t size)
{
	const size_t length = strlen(name);
	const char *at = bytes, *end = at + size;
	uint32_t commit = 0;
	while (commit == 0 && (at = memmem(at, (size_t)(end - at), name, length)) != NULL) {
		at += length;
		if (memchr(at, '\0', (size_t)(end - at)) && *at == ' ')
			commit = commit_of(at + 1);
	}
	return commit;
}

uint32_t program_version_read(const char *name, const char *path)
{
	char chunk[CHUNK];
	const int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	uint32_t commit = 0;
	ssize_t size = CHUNK;
	if (fd < 0)
		return 0;
	for (off_t at = 0; commit == 0 && size == CHUNK; at += CHUNK - OVERLAP) {
		size = pread(fd, chunk, sizeof(chunk), at);
		if (size > 0)
			commit = program_version_find(name, chunk, (size_t)size);
	}
	close(fd);
	return commit;
}
