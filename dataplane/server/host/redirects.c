// SPDX-License-Identifier: BSD-3-Clause
// See redirects.h. The kernel answers within the call that asks, so nothing here waits.
#include "dataplane/server/host/redirects.h"

#include "lib/host/conntrack.h"

#include <sys/socket.h>

#include <errno.h>
#include <unistd.h>

enum { LOOK_MS = 100, REFUSED_MS = 60000 };

// Returns 1, 0, or a negative errno if the kernel cannot be asked.
static int ask(int fd, const struct net_endpoint *from, const struct net_endpoint *to)
{
	union {
		struct conntrack_request request;
		struct nlmsghdr header;
		struct {
			struct nlmsghdr header;
			struct nlmsgerr error;
		} refusal;
		uint8_t bytes[2048];
	} message;
	struct conntrack_entry entry;
	int result = -EIO;

	conntrack_ask_one(&message.request, to, from);
	const ssize_t size = send(fd, &message, message.header.nlmsg_len, 0) < 0
				     ? -1
				     : recv(fd, &message, sizeof(message), 0);
	if (size >= (ssize_t)sizeof(message.refusal) && message.header.nlmsg_type == NLMSG_ERROR)
		result = message.refusal.error.error == -ENOENT ? 0 : -EIO;
	else if (size >= (ssize_t)sizeof(message.header) && message.header.nlmsg_len <= size)
		result = conntrack_parse(&message.header, &entry) && entry.destination_translated;
	explicit_bzero(&message, sizeof(message));
	explicit_bzero(&entry, sizeof(entry));
	return result;
}

bool redirects_possible(struct redirects *redirects, uint64_t now_ms)
{
	if (now_ms >= redirects->look_ms) {
		redirects->look_ms = now_ms + LOOK_MS;
		redirects->tracked = conntrack_in_use();
	}
	return redirects->tracked;
}

bool redirects_has(struct redirects *redirects, const struct net_endpoint *from,
	const struct net_endpoint *to, uint64_t now_ms)
{
	if (!redirects_possible(redirects, now_ms))
		return false;
	if (redirects->socket < 0)
		redirects->socket = socket(
			AF_NETLINK, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, NETLINK_NETFILTER);
	const int result = redirects->socket < 0 ? -errno : ask(redirects->socket, from, to);
	if (result < 0) {
		// Each question to a kernel without ctnetlink would start modprobe.
		redirects_close(redirects);
		redirects->tracked = false;
		redirects->look_ms = now_ms + REFUSED_MS;
	}
	return result > 0;
}

void redirects_close(struct redirects *redirects)
{
	if (redirects->socket >= 0)
		close(redirects->socket);
	redirects->socket = -1;
}
