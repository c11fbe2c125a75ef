// SPDX-License-Identifier: BSD-3-Clause
// relay-services answers HTTP. It gets such connections over <run>/services.sock, before anything
// of them was read: one message for each, which is the byte 0 with the socket (SCM_RIGHTS). If
// a proxy has named the client, its struct net_address follows the byte. A tunnel has the byte 1,
// and always the address.
#include "front/private.h"

#include "lib/host/descriptors.h"
#include "lib/host/listener.h"

#include <sys/epoll.h>
#include <sys/socket.h>

#include <errno.h>
#include <stdio.h>

static void lose(struct front *front)
{
	if (front->services >= 0)
		close(front->services);
	front->services = -1;
}

static int connect_to(struct front *front)
{
	front->services = listener_connect(front->run, "services.sock");
	if (front->services >= 0)
		return 0;
	lose(front);
	return -ENOTCONN;
}

static int give(int to, const struct client *client, int fd)
{
	const bool is_tunnel = fd != client->fd;
	uint8_t message[1 + sizeof(client->address)] = {is_tunnel};
	memcpy(message + 1, &client->address, sizeof(client->address));
	const int result = descriptors_send(
		to, message, client->proxied || is_tunnel ? sizeof(message) : 1, &fd, 1);
	explicit_bzero(message, sizeof(message));
	return result;
}

int services_give(struct front *front, const struct client *client, int fd)
{
	int result = front->services >= 0 ? give(front->services, client, fd) : -EPIPE;
	if (result == -EPIPE || result == -ECONNRESET) {
		lose(front);
		result = connect_to(front);
		if (result == 0)
			result = give(front->services, client, fd);
	}
	// It stays open there, so epoll would go on to tell of it.
	if (result == 0 && fd == client->fd)
		epoll_ctl(front->epoll, EPOLL_CTL_DEL, client->fd, NULL);
	return result;
}
