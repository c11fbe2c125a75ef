// SPDX-License-Identifier: BSD-3-Clause
// See acceptor.h.
#include "services/acceptor.h"

#include <uv.h>

#include <errno.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <unistd.h>

enum { AT_ONCE = 16, PAUSE_MS = 100, STUCK_MS = 30000 };

struct acceptor {
	uv_poll_t poll;
	uv_timer_t pause;
	unsigned handles; // that are open
	int fd;
	void (*take)(void *context, int fd);
	void *context;
};

static void watch(uv_timer_t *pause);

static void on_clients(uv_poll_t *poll, int status, int events)
{
	struct acceptor *acceptor = poll->data;
	int fd = 0;
	(void)status, (void)events;
	for (unsigned i = 0; i < AT_ONCE && fd >= 0; i++) {
		fd = accept4(acceptor->fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
		if (fd >= 0)
			acceptor->take(acceptor->context, fd);
	}
	// Without descriptors or memory, the listener stays readable.
	if (fd < 0 && errno != EAGAIN && errno != ECONNABORTED) {
		uv_poll_stop(poll);
		uv_timer_start(&acceptor->pause, watch, PAUSE_MS, 0);
	}
}

static void watch(uv_timer_t *pause)
{
	struct acceptor *acceptor = pause->data;
	uv_poll_start(&acceptor->poll, UV_READABLE, on_clients);
}

static int listen_at(int fd, const struct sockaddr_storage *address)
{
	const int on = 1, stuck_ms = STUCK_MS;
	// Accepted sockets inherit this. It also ends a closed socket whose client has vanished.
	setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &stuck_ms, sizeof(stuck_ms));
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
	if (address->ss_family == AF_INET6)
		setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof(on));
	if (bind(fd, (const struct sockaddr *)address, sizeof(*address)) != 0)
		return -errno;
	return listen(fd, SOMAXCONN) == 0 ? 0 : -errno;
}

int acceptor_open(struct uv_loop_s *loop, const struct sockaddr_storage *address,
	void (*take)(void *context, int fd), void *context, struct acceptor **out)
{
	const int fd = socket(address->ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return -errno;
	struct acceptor *acceptor = malloc(sizeof(*acceptor));
	int result = acceptor ? listen_at(fd, address) : -ENOMEM;
	if (result == 0) {
		*acceptor =
			(struct acceptor){.handles = 2, .fd = fd, .take = take, .context = context};
		result = uv_poll_init(loop, &acceptor->poll, fd);
	}
	if (result != 0) {
		free(acceptor);
		close(fd);
		return result;
	}
	uv_timer_init(loop, &acceptor->pause);
	acceptor->poll.data = acceptor->pause.data = acceptor;
	watch(&acceptor->pause);
	*out = acceptor;
	return 0;
}

static void on_closed(uv_handle_t *handle)
{
	struct acceptor *acceptor = handle->data;
	if (--acceptor->handles == 0)
		free(acceptor);
}

void acceptor_close(struct acceptor *acceptor)
{
	if (!acceptor)
		return;
	uv_close((uv_handle_t *)&acceptor->poll, on_closed);
	uv_close((uv_handle_t *)&acceptor->pause, on_closed);
	close(acceptor->fd);
}
