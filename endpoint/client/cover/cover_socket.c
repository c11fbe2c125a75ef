// SPDX-License-Identifier: BSD-3-Clause
// See cover_socket.h.
#include "endpoint/client/cover/cover_socket.h"

#include <sodium.h>

#include <errno.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

enum { FLAGS = SOCK_NONBLOCK | SOCK_CLOEXEC };

static int fail(int fd, int error)
{
	close(fd);
	return -error;
}

static int open_socket(struct operation *op, struct sockaddr_un *name)
{
	struct identity identity;
	uint8_t hash[16];

	if (operation_identity(op, &identity) != BR_OK)
		return -EIO;
	*name = (struct sockaddr_un){.sun_family = AF_UNIX};
	char *text = name->sun_path + 1;
	const int length = snprintf(text, 64, "blindrelay-cover-1-%u-", geteuid());
	crypto_generichash(hash, sizeof(hash), (const uint8_t *)text, (unsigned)length,
		identity.delivery_seed, sizeof(identity.delivery_seed));
	identity_wipe(&identity);
	sodium_bin2hex(text + length, 2 * sizeof(hash) + 1, hash, sizeof(hash));
	const int fd = socket(AF_UNIX, SOCK_SEQPACKET | FLAGS, 0);
	return fd >= 0 ? fd : -errno;
}

static int check_user(int fd)
{
	struct ucred peer;
	socklen_t size = sizeof(peer);

	if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0 || peer.uid != geteuid())
		return fail(fd, EPERM);
	return fd;
}

int cover_socket_listen(struct operation *op)
{
	struct sockaddr_un name;
	const int fd = open_socket(op, &name);

	if (fd >= 0 && (bind(fd, (struct sockaddr *)&name, sizeof(name)) != 0 ||
			       listen(fd, SOMAXCONN) != 0))
		return fail(fd, errno);
	return fd;
}

int cover_socket_accept(int listening)
{
	const int fd = accept4(listening, NULL, NULL, FLAGS);

	return fd >= 0 ? check_user(fd) : -errno;
}

int cover_socket_connect(struct operation *op)
{
	struct sockaddr_un name;
	const int fd = open_socket(op, &name);

	if (fd < 0) // a sandbox without Unix sockets has no such listener
		return fd == -EAFNOSUPPORT ? -ECONNREFUSED : fd;
	return connect(fd, (struct sockaddr *)&name, sizeof(name)) == 0 ? check_user(fd)
									: fail(fd, errno);
}
