// SPDX-License-Identifier: BSD-3-Clause
// Sends and receives messages with file descriptors over UNIX sockets (SOCK_SEQPACKET). No function
// blocks.
#pragma once

#include <sys/socket.h>

#include <errno.h>
#include <string.h>
#include <unistd.h>

enum { DESCRIPTORS_MAX = 160 };

union descriptors_room {
	struct cmsghdr header;
	char bytes[CMSG_SPACE(DESCRIPTORS_MAX * sizeof(int))];
};

static inline void descriptors_close(int *fds, unsigned count)
{
	for (unsigned i = 0; i < count; i++) {
		if (fds[i] >= 0)
			close(fds[i]);
		fds[i] = -1;
	}
}

// Sends a message with copies of the descriptors. Returns 0 or -errno.
static inline int descriptors_send(
	int to, const void *bytes, size_t length, const int *fds, unsigned count)
{
	union descriptors_room control = {0};
	struct iovec part = {(void *)(unsigned long)bytes, length};
	struct msghdr message = {.msg_iov = &part, .msg_iovlen = 1};
	if (count > 0) {
		message.msg_control = &control;
		message.msg_controllen = CMSG_SPACE(count * sizeof(int));
		control.header = (struct cmsghdr){.cmsg_len = CMSG_LEN(count * sizeof(int)),
			.cmsg_level = SOL_SOCKET,
			.cmsg_type = SCM_RIGHTS};
		memcpy(CMSG_DATA(&control.header), fds, count * sizeof(int));
	}
	return sendmsg(to, &message, MSG_DONTWAIT | MSG_NOSIGNAL) < 0 ? -errno : 0;
}

// Receives a message and its descriptors, which the caller then owns. Returns the message's length,
// 0 if the peer has closed, or -errno.
static inline ssize_t descriptors_receive(
	int from, void *bytes, size_t room, int fds[static DESCRIPTORS_MAX], unsigned *count)
{
	union descriptors_room control;
	struct iovec part = {bytes, room};
	struct msghdr message = {.msg_iov = &part,
		.msg_iovlen = 1,
		.msg_control = &control,
		.msg_controllen = sizeof(control)};
	ssize_t length = recvmsg(from, &message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
	*count = 0;
	if (length < 0)
		return -errno;
	const struct cmsghdr *head = CMSG_FIRSTHDR(&message);
	if (head && head->cmsg_level == SOL_SOCKET && head->cmsg_type == SCM_RIGHTS) {
		*count = (unsigned)((head->cmsg_len - CMSG_LEN(0)) / sizeof(int));
		memcpy(fds, CMSG_DATA(head), *count * sizeof(int));
	}
	return length;
}
