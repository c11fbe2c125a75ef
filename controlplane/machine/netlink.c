// SPDX-License-Identifier: BSD-3-Clause
// The socket of netlink.h.
#include "controlplane/machine/netlink.h"

#include <errno.h>
#include <stdalign.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>

enum { ANSWER_SIZE = 32768, ANSWER_S = 2 };

static int ask_once(struct mnl_socket *socket, const struct nlmsghdr *request,
	char answer[static ANSWER_SIZE], mnl_cb_t each, void *context)
{
	bool more = request->nlmsg_flags & NLM_F_DUMP;
	if (mnl_socket_sendto(socket, request, request->nlmsg_len) < 0)
		return -errno;
	do {
		ssize_t length = mnl_socket_recvfrom(socket, answer, ANSWER_SIZE);
		int result = length < 0 ? -1
					: mnl_cb_run(answer, (size_t)length, request->nlmsg_seq, 0,
						  each, context);
		if (result < 0)
			return -errno;
		more = more && result > 0;
	} while (more);
	return 0;
}

int netlink_ask(int protocol, struct nlmsghdr *request, mnl_cb_t each, void *context)
{
	static const struct timeval limit = {.tv_sec = ANSWER_S};
	alignas(NLMSG_ALIGNTO) char answer[ANSWER_SIZE];
	struct mnl_socket *socket = mnl_socket_open2(protocol, SOCK_CLOEXEC);
	if (!socket)
		return -errno;
	setsockopt(mnl_socket_get_fd(socket), SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
	request->nlmsg_seq = 1;
	int result = ask_once(socket, request, answer, each, context);
	explicit_bzero(answer, sizeof(answer)); // some answers name clients
	mnl_socket_close(socket);
	return result;
}
