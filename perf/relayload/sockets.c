// SPDX-License-Identifier: BSD-3-Clause
#include "perf/relayload/sockets.h"

#include "perf/generator/fail.h"
#include "lib/net/socket_endpoint.h"

#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <sys/epoll.h>
#include <unistd.h>

enum { EVENTS = 64, DATAGRAM_SIZE = 2048 };

struct sockets {
	const struct sockets_sources *sources;
	int epoll;
	unsigned count;
	uint64_t dropped; // when sending, and by sockets that are closed
	int fds[] __attribute__((counted_by(count))); // of each end; -1: closed
};

// Opens a socket at an address, and connects it unless `to` is NULL. Returns it, or -errno.
static int open_socket(
	const struct net_endpoint *at, const struct net_endpoint *to, struct net_endpoint *local)
{
	struct sockaddr_storage storage;
	struct sockaddr *address = (struct sockaddr *)&storage;
	socklen_t length = socket_endpoint_write(at, &storage);
	const int fd = socket(storage.ss_family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return -errno;
	if (bind(fd, address, length) ||
		(to && connect(fd, address, socket_endpoint_write(to, &storage))) ||
		getsockname(fd, address, &length)) {
		const int error = -errno;
		close(fd);
		return error;
	}
	socket_endpoint_read(&storage, local);
	return fd;
}

int sockets_bind(const struct net_endpoint *at, struct net_endpoint *local)
{
	return open_socket(at, NULL, local);
}

int sockets_route(struct sockets_sources *sources, const struct net_endpoint *server)
{
	if (sources->count == 0)
		sources->addresses[sources->count++] =
			(struct net_address){.family = server->address.family};
	for (unsigned i = 0; i < sources->count; i++) {
		struct net_endpoint at = {.address = sources->addresses[i]}, local = {0};
		const int fd = open_socket(&at, server, &local);
		if (fd < 0)
			return fd;
		close(fd);
		sources->addresses[i] = local.address;
	}
	return 0;
}

static int open_port(void *context, unsigned end, bool ipv6, struct net_endpoint *local)
{
	struct sockets *sockets = context;
	const struct sockets_sources *sources = &sockets->sources[ipv6];
	struct epoll_event event = {.events = EPOLLIN, .data.u32 = end};
	const struct net_endpoint at = {.address = sources->addresses[end / 2 % sources->count]};
	const int on = 1, fd = sockets_bind(&at, local);
	if (fd < 0)
		return fd;
	// Without RECVERR, the kernel hides that the queue of this machine's NIC has dropped a
	// packet.
	if (setsockopt(fd, ipv6 ? SOL_IPV6 : SOL_IP, ipv6 ? IPV6_RECVERR : IP_RECVERR, &on,
		    sizeof(on)) ||
		epoll_ctl(sockets->epoll, EPOLL_CTL_ADD, fd, &event)) {
		const int error = -errno;
		close(fd);
		return error;
	}
	sockets->fds[end] = fd;
	return 0;
}

static uint32_t count_overflows(int fd)
{
	uint32_t values[SK_MEMINFO_VARS] = {0};
	socklen_t size = sizeof(values);
	return fd >= 0 && getsockopt(fd, SOL_SOCKET, SO_MEMINFO, values, &size) == 0
		       ? values[SK_MEMINFO_DROPS]
		       : 0;
}

static void close_port(void *context, unsigned end)
{
	struct sockets *sockets = context;
	sockets->dropped += count_overflows(sockets->fds[end]);
	close(sockets->fds[end]);
	sockets->fds[end] = -1;
}

static void send_datagram(void *context, unsigned end, const struct net_endpoint *to,
	const uint8_t *data, size_t length)
{
	struct sockets *sockets = context;
	struct sockaddr_storage address;
	const socklen_t size = socket_endpoint_write(to, &address);
	// EPERM is this machine's firewall. Other errors report ICMP messages from the network.
	if (sendto(sockets->fds[end], data, length, 0, (struct sockaddr *)&address, size) < 0)
		sockets->dropped +=
			errno == EAGAIN || errno == ENOBUFS || errno == ENOMEM || errno == EPERM;
}

static bool poll_ports(void *context, struct engine *engine, bool idle)
{
	const struct sockets *sockets = context;
	struct epoll_event events[EVENTS];
	uint8_t datagram[DATAGRAM_SIZE];
	const int count = epoll_wait(sockets->epoll, events, EVENTS, idle ? 1 : 0);
	for (int i = 0; i < count; i++) {
		const unsigned end = events[i].data.u32;
		const int flags = events[i].events & EPOLLERR ? MSG_ERRQUEUE : 0;
		const ssize_t length = recv(sockets->fds[end], datagram, sizeof(datagram), flags);
		if (length > 0 && flags == 0)
			engine_receive(engine, end, datagram, (size_t)length, engine_now());
		else if (length < 0 && flags) // clears an error that found no room in the queue
			(void)recv(sockets->fds[end], datagram, 0, MSG_PEEK);
	}
	return count == EVENTS;
}

static uint64_t count_dropped(void *context)
{
	const struct sockets *sockets = context;
	uint64_t dropped = sockets->dropped;
	for (unsigned end = 0; end < sockets->count; end++)
		dropped += count_overflows(sockets->fds[end]);
	return dropped;
}

struct engine_transport sockets_open(const struct sockets_sources sources[static 2], unsigned room)
{
	struct sockets *sockets = take(1, sizeof(*sockets) + 2 * room * sizeof(int));
	sockets->sources = sources;
	sockets->count = 2 * room;
	for (unsigned end = 0; end < sockets->count; end++)
		sockets->fds[end] = -1;
	sockets->epoll = epoll_create1(EPOLL_CLOEXEC);
	if (sockets->epoll < 0)
		fail("cannot make an epoll instance", strerror(errno));
	return (struct engine_transport){
		sockets, open_port, close_port, send_datagram, poll_ports, count_dropped};
}

void sockets_close(struct engine_transport *transport)
{
	struct sockets *sockets = transport->context;
	close(sockets->epoll);
	free(sockets);
}
