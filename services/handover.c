// SPDX-License-Identifier: BSD-3-Clause
// See handover.h.
#include "services/handover.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

ssize_t handover_receive(int fd, void *out, size_t room, int *passed)
{
	union {
		struct cmsghdr header;
		uint8_t bytes[CMSG_SPACE(sizeof(int))];
	} control;
	struct iovec part = {.iov_base = out, .iov_len = room};
	struct msghdr message = {.msg_iov = &part,
		.msg_iovlen = 1,
		.msg_control = &control,
		.msg_controllen = sizeof(control)};
	*passed = -1;
	ssize_t size = recvmsg(fd, &message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
	if (size < 0)
		return -errno;
	const struct cmsghdr *found = CMSG_FIRSTHDR(&message);
	if (found && found->cmsg_level == SOL_SOCKET && found->cmsg_type == SCM_RIGHTS &&
		found->cmsg_len == CMSG_LEN(sizeof(int)))
		memcpy(passed, CMSG_DATA(found), sizeof(int));
	return size;
}

static void on_closed(uv_handle_t *handle)
{
	struct handover_socket *socket = handle->data;
	struct handover *handover = socket->owner;
	close(socket->fd);
	socket->used = false;
	handover->handles--;
	if (socket == &handover->listener && handover->next >= 0) {
		const int next = handover->next;
		handover->next = -1;
		handover_listen(handover, next, handover->uid);
	}
}

static void end(struct handover_socket *socket)
{
	if (socket->used && !uv_is_closing((uv_handle_t *)&socket->poll))
		uv_close((uv_handle_t *)&socket->poll, on_closed);
}

// Takes the descriptor.
static void begin(
	struct handover *handover, struct handover_socket *socket, int fd, uv_poll_cb ready)
{
	if (uv_poll_init(handover->loop, &socket->poll, fd) != 0) {
		close(fd);
		return;
	}
	socket->owner = handover;
	socket->poll.data = socket;
	socket->fd = fd;
	socket->used = true;
	handover->handles++;
	uv_poll_start(&socket->poll, UV_READABLE, ready);
}

static void on_connection(uv_poll_t *poll, int status, int events)
{
	struct handover_socket *socket = poll->data;
	struct net_address client;
	uint8_t message[1 + sizeof(client)] = {0};
	int passed;
	(void)events;
	ssize_t size =
		status < 0 ? 0 : handover_receive(socket->fd, message, sizeof(message), &passed);
	if (size == -EAGAIN)
		return;
	memcpy(&client, message + 1, sizeof(client));
	if (size > 0 && passed >= 0)
		socket->owner->take(socket->owner->context, passed, &client, message[0] == 1);
	else
		end(socket);
	explicit_bzero(message, sizeof(message));
	explicit_bzero(&client, sizeof(client));
}

static void on_front(uv_poll_t *poll, int status, int events)
{
	struct handover_socket *listener = poll->data;
	struct handover *handover = listener->owner;
	struct handover_socket *free_one = NULL;
	struct ucred peer;
	socklen_t size = sizeof(peer);
	(void)status, (void)events;
	int fd = accept4(listener->fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
	if (fd < 0)
		return;
	for (unsigned i = 0; i < HANDOVER_FRONTS; i++)
		if (!handover->fronts[i].used)
			free_one = &handover->fronts[i];
	if (free_one && getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 &&
		(peer.uid == handover->uid || peer.uid == 0 || peer.uid == geteuid()))
		begin(handover, free_one, fd, on_connection);
	else
		close(fd);
}

void handover_open(struct handover *handover, uv_loop_t *loop, handover_take *take, void *context)
{
	*handover = (struct handover){.loop = loop, .take = take, .context = context, .next = -1};
}

void handover_listen(struct handover *handover, int listener, uint32_t uid)
{
	handover->uid = uid;
	if (!handover->listener.used) {
		begin(handover, &handover->listener, listener, on_front);
		return;
	}
	if (handover->next >= 0)
		close(handover->next);
	handover->next = listener;
	end(&handover->listener);
}

void handover_close(struct handover *handover)
{
	if (handover->next >= 0)
		close(handover->next);
	handover->next = -1;
	end(&handover->listener);
	for (unsigned i = 0; i < HANDOVER_FRONTS; i++)
		end(&handover->fronts[i]);
}
