// SPDX-License-Identifier: BSD-3-Clause
// The UDP ports that the kernel uses at the relay's addresses: those of other programs' sockets,
// and those at which its NAT waits for answers. No allocation gets one of them.
//
// Sockets are listed every few seconds. The NAT tells of each new connection at once, and is asked
// for all of them now and then, so that ended ones are forgotten. Its messages name other hosts:
// only the port is kept, and the message is wiped.
//
// The kernel's list has a socket for each allocation, so a thread reads it. With a socket port,
// sockets at the ports that TURN held just before or after count as the relay's own.
#include "controlplane/machine/local_ports.h"
#include "controlplane/machine/sockets.h"
#include "controlplane/service.h"
#include "controlplane/admin/warnings.h"
#include "lib/host/clock_ms.h"
#include "lib/host/conntrack.h"

#include <errno.h>
#include <linux/netfilter/nfnetlink.h>
#include <stdalign.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include <uv.h>

enum { LOOK_MS = 5000, LIST_MS = 30000, RETRY_MS = 20 };
enum { MESSAGE_SIZE = 32768, MESSAGES_AT_ONCE = 64 };
enum { REST_FACTOR = 100 }; // the thread lists sockets for about a hundredth of the time

struct busy {
	struct service_context *context;
	struct port_set nat;    // connections of the last list, and later ones
	struct port_set listed; // those since the list in work was asked for
	uv_poll_t poll;
	int fd; // ctnetlink; -1: there has been no NAT so far
	uint64_t look_ms, list_ms;
	bool listing;       // the thread has the members below
	uv_thread_t thread; // not of the loop's pool, where commits of tokens would wait
	atomic_bool finished;
	uint64_t cost_ms; // CPU time of the last list of sockets
	struct net_address listen[CONFIG_LISTEN_MAX];
	unsigned listen_count;
	struct port_set bound; // by sockets
	struct port_set own;
};

static int open_busy(struct service_context *context, void **self, char error[SERVICE_ERROR_SIZE])
{
	(void)error;
	struct busy *busy = calloc(1, sizeof(*busy));
	if (!busy)
		return -ENOMEM;
	busy->context = context;
	busy->fd = -1;
	*self = busy;
	return 0;
}

static void stop(void *self)
{
	struct busy *busy = self;
	busy->look_ms = UINT64_MAX;
	if (busy->listing)
		uv_thread_join(&busy->thread);
	busy->listing = false;
	if (busy->fd < 0)
		return;
	uv_close((uv_handle_t *)&busy->poll, NULL);
	close(busy->fd);
}

// ---- the NAT ----

static void take(struct busy *busy, const struct nlmsghdr *message)
{
	const struct config *config = busy->context->config;
	struct conntrack_entry entry;

	if (message->nlmsg_type == NLMSG_DONE)
		busy->nat = busy->listed;
	if (!conntrack_parse(message, &entry) || !entry.source_translated ||
		!sockets_meet(
			&entry.answers_to, config->address.listen, config->address.listen_count))
		return;
	const unsigned port = entry.answers_to.port;
	port_set_add(&busy->nat, port, port);
	port_set_add(&busy->listed, port, port);
	port_set_add(&busy->context->busy_ports.used, port, port);
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
	struct busy *busy = poll->data;
	alignas(struct nlmsghdr) uint8_t bytes[MESSAGE_SIZE];
	ssize_t size;

	(void)events;
	// libuv stops watching after an error. It means that events were lost: the next list has
	// them.
	if (status < 0)
		uv_poll_start(poll, UV_READABLE, on_readable);
	for (unsigned n = 0; n < MESSAGES_AT_ONCE &&
			     (size = recv(busy->fd, bytes, sizeof(bytes), MSG_DONTWAIT)) > 0;
		n++) {
		size_t at = 0;
		while (at + sizeof(struct nlmsghdr) <= (size_t)size) {
			const struct nlmsghdr *message = (const void *)(bytes + at);
			if (message->nlmsg_len < sizeof(*message) ||
				message->nlmsg_len > (size_t)size - at)
				break;
			take(busy, message);
			at += NLMSG_ALIGN(message->nlmsg_len);
		}
		explicit_bzero(bytes, (size_t)size);
	}
}

static void listen_to_nat(struct busy *busy)
{
	const struct sockaddr_nl groups = {
		.nl_family = AF_NETLINK, .nl_groups = 1 << (NFNLGRP_CONNTRACK_NEW - 1)};
	const int fd =
		socket(AF_NETLINK, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, NETLINK_NETFILTER);

	if (fd < 0)
		return;
	if (bind(fd, (const struct sockaddr *)&groups, sizeof(groups)) != 0 ||
		uv_poll_init(busy->context->loop, &busy->poll, fd) != 0) {
		close(fd);
		return;
	}
	busy->fd = fd;
	busy->poll.data = busy;
	uv_poll_start(&busy->poll, UV_READABLE, on_readable);
}

static void look_at_nat(struct busy *busy, uint64_t now_ms)
{
	struct conntrack_request request;

	if (busy->fd < 0 && conntrack_is_forwarding() && conntrack_in_use())
		listen_to_nat(busy);
	if (busy->fd < 0 || now_ms < busy->list_ms)
		return;
	busy->list_ms = now_ms + LIST_MS;
	busy->listed = (struct port_set){0};
	conntrack_ask_translated(&request);
	send(busy->fd, &request, request.header.nlmsg_len, MSG_DONTWAIT);
}

// ---- together ----

static void update_avoided(struct busy_ports *ports)
{
	struct port_set avoided = ports->used;
	struct local_ports local;

	if (local_ports_read(&local) == 0)
		for (unsigned port = local.first; port <= local.last; port++)
			if (!port_set_has(&local.reserved, port))
				port_set_add(&avoided, port, port);
	ports->version += memcmp(&avoided, &ports->avoided, sizeof(avoided)) != 0;
	ports->avoided = avoided;
}

static void list_sockets(void *self)
{
	struct busy *busy = self;
	const uint64_t began_ms = clock_ms(CLOCK_THREAD_CPUTIME_ID);
	struct net_endpoint *sockets;
	size_t count;

	busy->bound = (struct port_set){0};
	sockets_read(true, &sockets, &count);
	for (size_t i = 0; i < count; i++)
		if (sockets_meet(&sockets[i], busy->listen, busy->listen_count))
			port_set_add(&busy->bound, sockets[i].port, sockets[i].port);
	free(sockets);
	busy->cost_ms = clock_ms(CLOCK_THREAD_CPUTIME_ID) - began_ms;
	busy->finished = true;
}

static void publish(const struct busy *busy)
{
	struct busy_ports *ports = &busy->context->busy_ports;

	for (size_t i = 0; i < PORT_SET_PORTS / 64; i++)
		ports->used.words[i] = busy->nat.words[i] | busy->bound.words[i];
	update_avoided(ports);
}

// Returns false if TURN does not know its ports yet.
static bool add_own_ports(struct busy *busy)
{
	const struct service_context *context = busy->context;

	return context->config->dataplane.ports[0].type != CONFIG_PORT_SOCKET ||
	       context->add_held_ports(context->turn, &busy->own);
}

static void finish_listing(struct busy *busy)
{
	busy->listing = false;
	uv_thread_join(&busy->thread);
	if (!add_own_ports(busy))
		return;
	busy->look_ms += REST_FACTOR * busy->cost_ms;
	port_set_remove(&busy->bound, &busy->own);
	publish(busy);
}

static uint64_t tick(void *self)
{
	struct busy *busy = self;
	const struct service_context *context = busy->context;
	const struct config *config = context->config;
	const uint64_t now_ms = uv_now(context->loop);

	if (busy->listing && !busy->finished)
		return RETRY_MS;
	if (busy->listing)
		finish_listing(busy);
	if (now_ms < busy->look_ms)
		return busy->look_ms - now_ms < LOOK_MS ? busy->look_ms - now_ms : LOOK_MS;
	busy->own = (struct port_set){0};
	if (!add_own_ports(busy))
		return RETRY_MS;
	busy->look_ms = now_ms + LOOK_MS;
	look_at_nat(busy, now_ms);
	memcpy(busy->listen, config->address.listen, sizeof(busy->listen));
	busy->listen_count = config->address.listen_count;
	busy->finished = false;
	busy->listing = uv_thread_create(&busy->thread, list_sockets, busy) == 0;
	return RETRY_MS;
}

static void warn(const void *self, struct warnings *warnings)
{
	const struct busy *busy = self;
	const struct config *config = busy->context->config;
	const unsigned first = config->address.relay_first, last = config->address.relay_last;
	const unsigned left = port_set_lacking(&busy->context->busy_ports.used, first, last);

	if (config->turn.enabled && 2 * left < last - first + 1)
		status_warn(warnings, "other programs or the kernel's NAT use more than half of "
				      "the relayed ports: find the programs with \"ss -aunp\", or "
				      "change [address] relay-ports");
}

const struct service busy_ports_service = {
	.name = "busy",
	.what = "the list of UDP ports that the kernel uses",
	.open = open_busy,
	.stop = stop,
	.free = free,
	.tick = tick,
	.warn = warn,
};
