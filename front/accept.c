// SPDX-License-Identifier: BSD-3-Clause
// Listening sockets: one for each listen address and port, and those of [front] listen. They are
// open as long as there are settings and a dataplane. Otherwise clients are refused at once and can
// try another relay.
#include "front/private.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <errno.h>
#include <syslog.h>

enum {
	AGAIN_MS = 1000,
	WARN_MS = 60000,
	BACKLOG = 1024,
	BATCH = 64,
	UNSENT = 16 * 1024, // bytes of HTTP that wait in the kernel; datagrams have unsent.h
};

static socklen_t write_address(
	struct sockaddr_in6 *out, const struct net_address *address, uint16_t port)
{
	struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons(port)};
	*out = (struct sockaddr_in6){.sin6_family = AF_INET6, .sin6_port = htons(port)};
	memcpy(&out->sin6_addr, address->bytes, 16);
	if (address->family != NET_IPV4)
		return sizeof(*out);
	memcpy(&v4.sin_addr, address->bytes, 4);
	memcpy(out, &v4, sizeof(v4));
	return sizeof(v4);
}

static int option(int fd, int level, int name, int value)
{
	return setsockopt(fd, level, name, &value, sizeof(value));
}

// Accepted sockets inherit all of it. An address that is not here yet may be listened on.
static int open_one(const struct net_address *address, uint16_t port)
{
	struct sockaddr_in6 at;
	const socklen_t size = write_address(&at, address, port);
	const bool v6 = address->family == NET_IPV6;
	int fd = socket(v6 ? AF_INET6 : AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return -errno;
	if (option(fd, SOL_SOCKET, SO_REUSEADDR, 1) == 0 &&
		(!v6 || option(fd, IPPROTO_IPV6, IPV6_V6ONLY, 1) == 0) &&
		option(fd, v6 ? IPPROTO_IPV6 : IPPROTO_IP, v6 ? IPV6_FREEBIND : IP_FREEBIND, 1) ==
			0 &&
		option(fd, IPPROTO_TCP, TCP_NODELAY, 1) == 0 &&
		option(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, UNSENT) == 0 &&
		option(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, STUCK_MS) == 0 &&
		bind(fd, (const struct sockaddr *)&at, size) == 0 && listen(fd, BACKLOG) == 0)
		return fd;
	int result = -errno;
	close(fd);
	return result;
}

// Returns where the listener at this place listens. Port 0: the place is not in use.
static struct net_endpoint endpoint_at(const struct front_settings *settings, unsigned place)
{
	const unsigned listen = place / FRONT_PORTS_MAX, port = place % FRONT_PORTS_MAX;
	if (place >= LISTENERS_OF_PORTS && place - LISTENERS_OF_PORTS < settings->extra_count)
		return settings->extra[place - LISTENERS_OF_PORTS];
	if (listen >= settings->listen_count || port >= settings->port_count ||
		settings->listen[listen].family == NET_UNSPECIFIED)
		return (struct net_endpoint){0};
	return (struct net_endpoint){
		.address = settings->listen[listen], .port = settings->ports[port]};
}

// Returns the first place for an endpoint, or LISTENERS_MAX. [front] listen may repeat an endpoint
// of [front] port.
static unsigned place_of(const struct front_settings *settings, const struct net_endpoint *at)
{
	for (unsigned place = 0; at->port != 0 && place < LISTENERS_MAX; place++) {
		const struct net_endpoint other = endpoint_at(settings, place);
		if (net_endpoint_equal(at, &other))
			return place;
	}
	return LISTENERS_MAX;
}

static void use(struct front *front, unsigned place, int fd)
{
	front->listeners[place] = (struct listener){
		.fd = fd,
		.listen = (uint8_t)(place < LISTENERS_OF_PORTS ? place / FRONT_PORTS_MAX : 0),
		.way = (uint8_t)(front->links.ways + place % FRONT_PORTS_MAX + 1),
	};
	front_watch(front, fd, TAG_LISTENERS + place, EPOLLIN, true);
}

// Logs a new error, because relayctl status shows only those of the front that serves.
static void note_error(int *noted, int error, unsigned port)
{
	if (error && error != *noted)
		front_say(LOG_WARNING, "cannot listen on TCP port %u: %s", port, strerror(error));
	*noted = error;
}

static void open_missing(struct front *front)
{
	const struct front_settings *settings = &front->control.settings;
	int port_errors[FRONT_PORTS_MAX] = {0}, extra_errors[FRONT_EXTRA_MAX] = {0};
	for (unsigned place = 0; place < LISTENERS_MAX; place++) {
		const struct net_endpoint at = endpoint_at(settings, place);
		if (front->listeners[place].fd >= 0 || place_of(settings, &at) != place)
			continue;
		const int fd = open_one(&at.address, at.port);
		if (fd >= 0)
			use(front, place, fd);
		else if (place < LISTENERS_OF_PORTS)
			port_errors[place % FRONT_PORTS_MAX] = -fd;
		else
			extra_errors[place - LISTENERS_OF_PORTS] = -fd;
	}
	for (unsigned i = 0; i < FRONT_PORTS_MAX; i++)
		note_error(&front->port_errors[i], port_errors[i], settings->ports[i]);
	for (unsigned i = 0; i < FRONT_EXTRA_MAX; i++)
		note_error(&front->extra_errors[i], extra_errors[i], settings->extra[i].port);
}

// Stops watching a listener whose client cannot be accepted, because epoll would report it again at
// once. The client waits in the backlog.
static void pause_listener(struct front *front, unsigned place, int error)
{
	front->listeners[place].paused = true;
	front_watch(front, front->listeners[place].fd, TAG_LISTENERS + place, 0, false);
	if (front->now_ms < front->warn_again_ms)
		return;
	front->warn_again_ms = front->now_ms + WARN_MS;
	front_say(LOG_WARNING,
		"new connections have to wait: %s; raise that limit, or lower [front] connections",
		strerror(error));
}

static void resume_listeners(struct front *front)
{
	for (unsigned i = 0; i < sizeof(front->listeners) / sizeof(*front->listeners); i++) {
		struct listener *listener = &front->listeners[i];
		if (listener->fd >= 0 && listener->paused)
			front_watch(front, listener->fd, TAG_LISTENERS + i, EPOLLIN, false);
		listener->paused = false;
	}
}

void accept_tick(struct front *front)
{
	if (!front->control.whole || !links_accept(front)) {
		accept_close(front);
		return;
	}
	resume_listeners(front);
	// While one front replaces the other, the sockets are only handed on.
	if (front->now_ms < front->listen_again_ms ||
		(front->handover.state != HANDOVER_NONE && front->handover.state != HANDOVER_GIVES))
		return;
	front->listen_again_ms = front->now_ms + AGAIN_MS;
	open_missing(front);
}

void accept_close(struct front *front)
{
	for (unsigned i = 0; i < sizeof(front->listeners) / sizeof(*front->listeners); i++) {
		const int fd = front->listeners[i].fd;
		if (fd < 0)
			continue;
		// Another front may have it open, too, so epoll would go on to tell of it.
		epoll_ctl(front->epoll, EPOLL_CTL_DEL, fd, NULL);
		close(fd);
		front->listeners[i].fd = -1;
	}
	front->listen_again_ms = 0;
}

unsigned accept_list(const struct front *front, int out[static LISTENERS_MAX])
{
	unsigned count = 0;
	for (unsigned i = 0; i < sizeof(front->listeners) / sizeof(*front->listeners); i++)
		if (front->listeners[i].fd >= 0)
			out[count++] = front->listeners[i].fd;
	return count;
}

static struct net_address read_address(const struct sockaddr_in6 *in, uint16_t *port)
{
	struct sockaddr_in v4;
	memcpy(&v4, in, sizeof(v4));
	*port = ntohs(in->sin6_port); // at the same place in both
	return in->sin6_family == AF_INET6 ? net_address_v6(&in->sin6_addr)
					   : net_address_v4(&v4.sin_addr);
}

void accept_adopt(struct front *front, int fd)
{
	const struct front_settings *settings = &front->control.settings;
	struct sockaddr_in6 at = {0};
	socklen_t size = sizeof(at);
	struct net_endpoint bound = {0};
	getsockname(fd, (struct sockaddr *)&at, &size);
	bound.address = read_address(&at, &bound.port);
	const unsigned place = place_of(settings, &bound);
	if (place < LISTENERS_MAX && front->listeners[place].fd < 0)
		use(front, place, fd);
	else
		close(fd);
}

void accept_ready(struct front *front, unsigned number)
{
	const struct listener *listener = &front->listeners[number];
	const struct net_endpoint at = endpoint_at(&front->control.settings, number);
	for (unsigned i = 0; i < BATCH && listener->fd >= 0 && links_accept(front); i++) {
		struct sockaddr_in6 from = {0};
		socklen_t size = sizeof(from);
		int fd = accept4(listener->fd, (struct sockaddr *)&from, &size,
			SOCK_NONBLOCK | SOCK_CLOEXEC);
		// accept4 also fails like this without a client. Only the first try surely has one.
		if (fd < 0 && i == 0 && (errno == EMFILE || errno == ENFILE))
			count(front, FRONT_COUNT_no_descriptor);
		if (fd < 0 && (errno == EMFILE || errno == ENFILE || errno == ENOMEM))
			pause_listener(front, number, errno);
		if (fd < 0)
			return;
		struct client client = {.fd = fd, .listen = listener->listen, .way = listener->way};
		client.address = read_address(&from, &client.port);
		origin_find(front, &client, &at.address);
	}
}
