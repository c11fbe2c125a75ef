// SPDX-License-Identifier: BSD-3-Clause
// Finding drivers' file descriptors; see descriptors.h.

#include "dataplane/port/descriptors.h"

#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { TUN_MAJOR = 10, TUN_MINOR = 200 }; // misc device net/tun
#define ANY_OFFSET UINT64_MAX

static enum descriptor_kind kind_of(int fd)
{
	struct stat status;
	int domain;
	socklen_t size = sizeof(domain);
	if (fstat(fd, &status) != 0)
		return DESCRIPTOR_OTHER;
	if (S_ISCHR(status.st_mode))
		return status.st_rdev == makedev(TUN_MAJOR, TUN_MINOR) ? DESCRIPTOR_TUN
								       : DESCRIPTOR_OTHER;
	if (!S_ISSOCK(status.st_mode) || getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &domain, &size) != 0)
		return DESCRIPTOR_OTHER;
	return domain == AF_XDP      ? DESCRIPTOR_XDP
	       : domain == AF_PACKET ? DESCRIPTOR_PACKET
				     : DESCRIPTOR_OTHER;
}

static bool was_open(const struct descriptors *descriptors, int fd)
{
	return (descriptors->open[fd / 64] >> (fd % 64)) & 1;
}

void descriptors_note(struct descriptors *descriptors)
{
	memset(descriptors, 0, sizeof(*descriptors));
	for (int fd = 0; fd < DESCRIPTORS_NOTED; fd++)
		if (fcntl(fd, F_GETFD) >= 0 && kind_of(fd) != DESCRIPTOR_OTHER)
			descriptors->open[fd / 64] |= 1ull << (fd % 64);
}

int descriptors_new(const struct descriptors *before, enum descriptor_kind kind, int from)
{
	for (int fd = from; fd < DESCRIPTORS_NOTED; fd++)
		if (!was_open(before, fd) && kind_of(fd) == kind)
			return fd;
	return -1;
}

bool descriptors_is_event(int fd)
{
	char path[32], target[32] = "";
	snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	return readlink(path, target, sizeof(target) - 1) > 0 &&
	       strcmp(target, "anon_inode:[eventfd]") == 0;
}

// The first mapping of a socket: at that offset of it, or any (ANY_OFFSET).
static void *find_mapping(uint64_t socket, uint64_t offset, size_t *length)
{
	char line[512];
	void *found = NULL;
	FILE *maps = fopen("/proc/self/maps", "re");
	if (!maps)
		return NULL;
	while (!found && fgets(line, sizeof(line), maps)) {
		uint64_t start, end, at, inode;
		if (sscanf(line, "%" SCNx64 "-%" SCNx64 " %*s %" SCNx64 " %*s %" SCNu64, &start,
			    &end, &at, &inode) == 4 &&
			inode == socket && (at == offset || offset == ANY_OFFSET) &&
			strstr(line, "socket:[")) {
			found = (void *)(uintptr_t)start;
			*length = end - start;
		}
	}
	fclose(maps);
	return found;
}

void *descriptors_mapping(int socket, uint64_t offset, size_t *length)
{
	struct descriptors_socket known = descriptors_socket(socket);
	return known.inode ? find_mapping(known.inode, offset, length) : NULL;
}

struct descriptors_socket descriptors_socket(int fd)
{
	struct stat status;
	if (fd < 0 || fstat(fd, &status) != 0 || !S_ISSOCK(status.st_mode))
		return (struct descriptors_socket){.fd = -1};
	return (struct descriptors_socket){.fd = fd, .inode = status.st_ino};
}

void descriptors_socket_end(const struct descriptors_socket *socket)
{
	void *mapping;
	size_t length;
	if (socket->inode == 0)
		return;
	while ((mapping = find_mapping(socket->inode, ANY_OFFSET, &length)) != NULL)
		if (munmap(mapping, length) != 0)
			break;
	if (descriptors_socket(socket->fd).inode == socket->inode)
		close(socket->fd);
}
