// SPDX-License-Identifier: BSD-3-Clause
// See place.h.
#include "controlplane/relayctl/place.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

int relayctl_write_whole(int fd, const void *bytes, size_t size)
{
	const char *at = bytes;

	while (size > 0) {
		const ssize_t written = write(fd, at, size);
		if (written < 0 && errno == EINTR)
			continue;
		if (written <= 0)
			return written < 0 ? -errno : -ENOSPC;
		at += written;
		size -= (size_t)written;
	}
	return 0;
}

const char *relayctl_place_of(const char *file, char path[static PATH_MAX])
{
	struct stat there;

	if (stat(file, &there) != 0)
		return file;
	if (!S_ISREG(there.st_mode))
		return NULL;
	return realpath(file, path) != NULL ? path : file;
}

static bool have_same_bytes(const char *one, const char *other)
{
	const int a = open(one, O_RDONLY | O_CLOEXEC),
		  b = open(other, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	char parts[2][4096];
	bool same = a >= 0 && b >= 0;

	for (ssize_t size = 1; same && size > 0;) {
		size = read(a, parts[0], sizeof(parts[0]));
		same = size >= 0 && read(b, parts[1], sizeof(parts[1])) == size &&
		       memcmp(parts[0], parts[1], (size_t)size) == 0;
	}
	explicit_bzero(parts, sizeof(parts));
	if (a >= 0)
		close(a);
	if (b >= 0)
		close(b);
	return same;
}

int relayctl_put_in_place(const char *written, const char *file, bool replace)
{
	char kept[PATH_MAX];

	if (!replace)
		return link(written, file) < 0 ? -errno : 0;
	snprintf(kept, sizeof(kept), "%s.old", file);
	const bool is_repeat = have_same_bytes(written, file); // it must not cost the earlier copy
	if (!is_repeat)
		unlink(kept);
	if (link(file, kept) < 0 && errno != ENOENT && !(is_repeat && errno == EEXIST))
		return -errno;
	return rename(written, file) < 0 ? -errno : 0;
}
