// SPDX-License-Identifier: BSD-3-Clause
// Finds out which address a new connection counts as: that of its socket, or the one that a proxy
// names. The main thread does this, because the address chooses the connection's thread.
//
// A named proxy has to send a header. If the header were optional, a proxy that sends none would
// pass on a header that its client has forged.
#include "front/private.h"

#include "edge/blocklist.h"
#include "front/proxy_header.h"
#include "lib/net/special_ranges.h"

#include <sodium.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <errno.h>

static bool is_proxy(const struct front_settings *settings, const struct net_address *address)
{
	for (unsigned i = 0; i < settings->proxy_count; i++)
		if (net_prefix_contains(&settings->proxies[i], address))
			return true;
	return false;
}

// Returns the address for a client on loopback, because the dataplane drops loopback sources:
// 192.0.0.8 (RFC 7600) or 100::1 (RFC 6666). No host has either.
static struct net_address placeholder(unsigned family)
{
	return family == NET_IPV4 ? net_address_v4((const uint8_t[4]){192, 0, 0, 8})
				  : net_address_v6((const uint8_t[16]){1, [15] = 1});
}

// Gives the client a listen address of its own family, as the dataplane demands. Prefers `dialled`,
// then that of the listener. Returns false if there is none.
static bool choose_listen(const struct front_settings *settings, struct client *client,
	const struct net_address *dialled)
{
	const unsigned family = client->address.family;
	for (unsigned i = 0; i < settings->listen_count; i++)
		if (settings->listen[i].family == family &&
			(settings->listen[client->listen].family != family ||
				net_address_equal(&settings->listen[i], dialled)))
			client->listen = (uint8_t)i;
	return settings->listen[client->listen].family == family;
}

static void admit(struct front *front, struct client *client, const struct net_address *dialled)
{
	const struct front_settings *settings = &front->control.settings;
	if (special_range_loopback(&client->address)) {
		// The client keeps its family if the relay listens on that.
		choose_listen(settings, client, dialled);
		client->address = placeholder(settings->listen[client->listen].family);
	}
	if (blocklist_has(&client->address)) {
		close(client->fd);
	} else if (choose_listen(settings, client, dialled)) {
		threads_give(front, client);
	} else {
		count(front, FRONT_COUNT_refused_family);
		close(client->fd);
	}
}

void origin_find(struct front *front, struct client *client, const struct net_address *dialled)
{
	if (is_proxy(&front->control.settings, &client->address)) {
		client->state = CLIENT_PROXY;
		clients_add(front, client);
	} else {
		admit(front, client, dialled);
	}
}

// Moves the socket from the proxy's entry to a new one for its client.
static void adopt(struct front *front, struct client *proxy, const struct proxy_header *header)
{
	struct client client = {
		.fd = proxy->fd,
		.address = header->source.address.family ? header->source.address : proxy->address,
		// Some proxies do not know the port, and the dataplane drops port 0.
		.port = header->source.port ? header->source.port : proxy->port,
		.listen = proxy->listen,
		.way = proxy->way,
		.proxied = true,
	};
	epoll_ctl(front->epoll, EPOLL_CTL_DEL, proxy->fd, NULL);
	proxy->fd = -1;
	clients_end(front, proxy, FRONT_COUNT_proxied);
	admit(front, &client, &header->destination.address);
}

// Takes only the header from the socket, because relay-services needs the rest unread. noinline:
// the caller wipes this function's stack.
__attribute__((noinline)) static void read_header(
	struct front *front, struct client *proxy, bool ended)
{
	uint8_t bytes[PROXY_HEADER_MAX];
	struct proxy_header header;
	const ssize_t length = recv(proxy->fd, bytes, sizeof(bytes), MSG_PEEK | MSG_DONTWAIT);
	if (length < 0 && errno == EAGAIN)
		return;
	const int size = length > 0 ? proxy_header_parse(bytes, (size_t)length, &header) : 0;
	if (size < 0)
		clients_end(front, proxy, FRONT_COUNT_proxy_malformed);
	else if (size > 0 && recv(proxy->fd, bytes, (size_t)size, MSG_DONTWAIT) == size)
		adopt(front, proxy, &header);
	else if (size > 0 || length <= 0 || ended)
		clients_end(front, proxy, FRONT_COUNT_none);
}

void origin_ready(struct front *front, struct client *proxy, bool ended)
{
	read_header(front, proxy, ended);
	sodium_stackzero(2 * (size_t)PROXY_HEADER_MAX);
}
