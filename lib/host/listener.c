// SPDX-License-Identifier: BSD-3-Clause
// See listener.h.
#include "lib/host/listener.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

enum { BACKLOG = 64 };

int listener_open(const char *path, mode_t mode)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};

	if (strlen(path) >= sizeof(address.sun_path))
		return -ENAMETOOLONG;
	memcpy(address.sun_path, path, strlen(path));
	const int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return -errno;
	const mode_t mask = umask(0777 & ~mode);
	int result = bind(fd, (const struct sockaddr *)&address, sizeof(address)) ? -errno : 0;
	umask(mask);
	if (result == 0 && listen(fd, BACKLOG) == 0)
		return fd;
	if (result == 0) {
		result = -errno;
		unlink(path);
	}
	close(fd);
	return result;
}

// Returns false if the path is too long.
static bool address_of(const char *folder, const char *name, struct sockaddr_un *out)
{
	*out = (struct sockaddr_un){.sun_family = AF_UNIX};
	return snprintf(out->sun_path, sizeof(out->sun_path), "%s/%s", folder, name) <
	       (int)sizeof(out->sun_path);
}

int listener_replace(const char *folder, const char *name, mode_t mode)
{
	struct sockaddr_un address;
	if (!address_of(folder, name, &address))
		return -ENAMETOOLONG;
	unlink(address.sun_path);
	return listener_open(address.sun_path, mode);
}

void listener_remove(const char *folder, const char *name)
{
	struct sockaddr_un address;
	if (address_of(folder, name, &address))
		unlink(address.sun_path);
}

int listener_connect(const char *folder, const char *name)
{
	struct sockaddr_un address;
	if (!address_of(folder, name, &address))
		return -ENAMETOOLONG;
	const int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return -errno;
	if (connect(fd, (const struct sockaddr *)&address, sizeof(address)) == 0)
		return fd;
	const int error = -errno;
	close(fd);
	return error;
}

bool listener_is_stale(const char *path)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	struct stat file;
	if (strlen(path) >= sizeof(address.sun_path) || lstat(path, &file) != 0 ||
		!S_ISSOCK(file.st_mode))
		return false;
	memcpy(address.sun_path, path, strlen(path) + 1);
	// A living listener refuses this type with EPROTOTYPE.
	const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return false;
	const bool stale = connect(fd, (const struct sockaddr *)&address, sizeof(address)) != 0 &&
			   errno == ECONNREFUSED;
	close(fd);
	return stale;
}

int listener_renew(int fd, mode_t mode)
{
	struct sockaddr_un address = {0};
	socklen_t size = sizeof(address);
	struct stat there;

	if (getsockname(fd, (struct sockaddr *)&address, &size) != 0)
		return -errno;
	if (lstat(address.sun_path, &there) == 0 || errno != ENOENT)
		return 0;
	const int fresh = listener_open(address.sun_path, mode);
	if (fresh < 0)
		return fresh;
	const int result = dup3(fresh, fd, O_CLOEXEC) < 0 ? -errno : 1;
	close(fresh);
	return result;
}
