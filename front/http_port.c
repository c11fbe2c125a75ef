// SPDX-License-Identifier: BSD-3-Clause
// See http_port.h.
#include "front/http_port.h"

#include "lib/host/clock_ms.h"
#include "lib/log/log.h"
#include "lib/net/address_text.h"

#include <sys/epoll.h>
#include <sys/socket.h>

#include <netinet/in.h>
#include <string.h>
#include <unistd.h>

constexpr uint64_t AGAIN_MS = 1000;
constexpr unsigned SILENT_S = 10;
constexpr unsigned PATIENCE = 3; // attempts, for the front before this one to give the port back
constexpr unsigned RUNS_MAX = 4; // in one turn of the loop

struct MHD_Response *http_port_response(const char *type, const char *text, size_t length)
{
	// It is copied, and not changed.
	struct MHD_Response *response = MHD_create_response_from_buffer(
		length, (void *)(uintptr_t)text, MHD_RESPMEM_MUST_COPY);
	if (!response)
		return nullptr;
	MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, type);
	MHD_add_response_header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
	return response;
}

enum MHD_Result http_port_send(
	struct MHD_Connection *connection, unsigned status, struct MHD_Response *response)
{
	if (!response)
		return MHD_NO;
	const enum MHD_Result result = MHD_queue_response(connection, status, response);
	MHD_destroy_response(response);
	return result;
}

static void note_connection(void *context, struct MHD_Connection *connection, void **,
	enum MHD_ConnectionNotificationCode what)
{
	struct http_port *port = context;
	const int fd =
		MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
	int *sockets = port->sockets;
	if (what == MHD_CONNECTION_NOTIFY_STARTED) {
		if (port->socket_count >= port->connections)
			shutdown(sockets[port->socket_count - port->connections], SHUT_RDWR);
		sockets[port->socket_count++] = fd;
		return;
	}
	unsigned i = 0;
	while (sockets[i] != fd)
		i++;
	port->socket_count--;
	memmove(sockets + i, sockets + i + 1, (port->socket_count - i) * sizeof(*sockets));
}

static void start(struct http_port *port, unsigned flags, const void *address)
{
	struct epoll_event event = {.events = EPOLLIN};

	port->daemon = MHD_start_daemon(MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME | flags,
		port->at.port, nullptr, nullptr, port->answer, port->context, MHD_OPTION_SOCK_ADDR,
		address, MHD_OPTION_CONNECTION_LIMIT, 2 * port->connections,
		MHD_OPTION_CONNECTION_TIMEOUT, SILENT_S, MHD_OPTION_NOTIFY_CONNECTION,
		note_connection, port, MHD_OPTION_NOTIFY_COMPLETED, port->completed, port->context,
		MHD_OPTION_END);
	const union MHD_DaemonInfo *info =
		port->daemon ? MHD_get_daemon_info(port->daemon, MHD_DAEMON_INFO_EPOLL_FD)
			     : nullptr;
	if (info)
		epoll_ctl(port->epoll, EPOLL_CTL_ADD, info->epoll_fd, &event);
}

void http_port_stop(struct http_port *port)
{
	if (port->daemon)
		MHD_stop_daemon(port->daemon);
	port->daemon = nullptr;
}

void http_port_move(struct http_port *port, const struct net_endpoint *at)
{
	if (net_endpoint_equal(&port->at, at))
		return;
	http_port_stop(port);
	port->failures = 0;
	port->at = *at;
}

void http_port_take(struct http_port *port)
{
	struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons(port->at.port)};
	struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = htons(port->at.port)};
	char text[NET_ENDPOINT_TEXT_SIZE];

	if (port->daemon || port->at.port == 0)
		return;
	memcpy(&v4.sin_addr, port->at.address.bytes, sizeof(v4.sin_addr));
	memcpy(&v6.sin6_addr, port->at.address.bytes, sizeof(v6.sin6_addr));
	port->again_ms = clock_ms(CLOCK_MONOTONIC) + AGAIN_MS;
	if (port->at.address.family == NET_IPV6)
		start(port, MHD_USE_IPv6, &v6);
	else
		start(port, 0, &v4);
	if (port->daemon)
		port->failures = 0;
	else if (++port->failures == PATIENCE)
		log_say("relay-front", LOG_WARNING,
			"%s are not served at %s: another program has this port, or the address is "
			"not this machine's; see %s",
			port->what, net_endpoint_format(&port->at, text), port->key);
}

void http_port_tick(struct http_port *port)
{
	if (clock_ms(CLOCK_MONOTONIC) >= port->again_ms)
		http_port_take(port);
}

bool http_port_is_lacking(const struct http_port *port)
{
	return port->failures >= PATIENCE;
}

void http_port_add(struct http_port *port, int fd)
{
	const struct sockaddr unnamed = {.sa_family = AF_UNIX};

	if (!port->daemon)
		start(port, MHD_USE_NO_LISTEN_SOCKET, nullptr);
	if (port->daemon) // closes the socket if it fails
		MHD_add_connection(port->daemon, fd, &unnamed, sizeof(unnamed.sa_family));
	else
		close(fd);
}

void http_port_run(struct http_port *port)
{
	// The library's sockets are edge-triggered, so its descriptor does not show work that is
	// left.
	for (unsigned i = 0; port->daemon && i < RUNS_MAX; i++) {
		MHD_UNSIGNED_LONG_LONG wait_ms = 0;
		MHD_run(port->daemon);
		if (MHD_get_timeout(port->daemon, &wait_ms) != MHD_YES || wait_ms > 0)
			return;
	}
}
