// SPDX-License-Identifier: BSD-3-Clause
// See lan_sockets.h.
#include "endpoint/lan/lan_sockets.h"

#include "endpoint/core/transport.h"

#include <netinet/in.h>

#include <errno.h>

// Multicast takes much airtime on Wi-Fi. One flooding host cannot use up this limit.
enum { COPY_RATE = 4 * LAN_HOST_RATE, COPY_BURST = 4 * LAN_HOST_BURST };

static const struct endpoint_transport group4 = {
	.family = 4, .port = LAN_PORT, .address = {239, 255, 177, 29}};
static const struct endpoint_transport group6 = {
	.family = 6, .port = LAN_PORT, .address = {0xff, 0x12, [14] = 0xb1, 0x1d}};

static struct endpoint_transport group_of(const struct lan_link *link)
{
	return link->address.family == 4 ? group4 : transport_with_zone(&group6, link->interface);
}

static int set(int fd, int level, int name, const void *value, socklen_t size)
{
	return setsockopt(fd, level, name, value, size) == 0 ? 0 : -errno;
}

int lan_sockets_stay_on_link(int fd)
{
	return set(fd, SOL_SOCKET, SO_DONTROUTE, &(int){1}, sizeof(int));
}

// Returns the descriptor or a negative errno.
static int open_at(struct core_io *io, unsigned number, struct endpoint_transport at)
{
	const struct udp_socket_options options = {
		.family = at.family, .from = at, .shared = at.port != 0};
	const int result = core_io_open(io, (int)number, &options);

	return result < 0 ? result : core_io_descriptor(io, number);
}

static int open_own(struct core_io *io, unsigned number, const struct lan_link *link)
{
	const struct ip_mreqn way = {.imr_ifindex = (int)link->interface};
	const int fd = open_at(io, number, link->address);

	if (fd < 0)
		return fd;
	if (link->address.family == 6)
		return 0; // the zone has bound it to the interface
	const int result = lan_sockets_stay_on_link(fd);
	return result != 0 ? result : set(fd, IPPROTO_IP, IP_MULTICAST_IF, &way, sizeof(way));
}

static int open_group(struct core_io *io, unsigned number, const struct lan_link *link)
{
	struct ip_mreqn v4 = {.imr_ifindex = (int)link->interface};
	struct ipv6_mreq v6 = {.ipv6mr_interface = link->interface};
	const int fd = open_at(io, number, group_of(link));

	if (fd < 0)
		return fd;
	memcpy(&v4.imr_multiaddr, group4.address, sizeof(v4.imr_multiaddr));
	memcpy(&v6.ipv6mr_multiaddr, group6.address, sizeof(v6.ipv6mr_multiaddr));
	if (link->address.family == 6)
		return set(fd, IPPROTO_IPV6, IPV6_JOIN_GROUP, &v6, sizeof(v6));
	// Otherwise the socket gets the group's datagrams of all interfaces.
	const int result = set(fd, IPPROTO_IP, IP_MULTICAST_ALL, &(int){0}, sizeof(int));
	return result != 0 ? result : set(fd, IPPROTO_IP, IP_ADD_MEMBERSHIP, &v4, sizeof(v4));
}

static void close_link(struct lan_sockets *sockets, unsigned n)
{
	core_io_close_socket(sockets->io, 2 * n);
	core_io_close_socket(sockets->io, 2 * n + 1);
	sockets->links[n] = (struct lan_link){0};
	sockets->count--;
}

static int open_link(struct lan_sockets *sockets, const struct lan_link *link, bool listens)
{
	unsigned n = 0;

	while (n < LAN_LINKS_MAX && sockets->links[n].address.family != 0)
		n++;
	if (n == LAN_LINKS_MAX)
		return -EMFILE;
	int result = open_own(sockets->io, 2 * n, link);
	const int joined = result == 0 ? open_group(sockets->io, 2 * n + 1, link) : result;
	if (listens) // a seeker needs the group only behind a firewall
		result = joined;
	sockets->links[n] = *link;
	sockets->links[n].address.port = core_io_port(sockets->io, 2 * n);
	sockets->count++;
	if (result != 0)
		close_link(sockets, n);
	return result;
}

static bool is_among(const struct lan_link *link, const struct lan_link *all, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (all[i].interface == link->interface &&
			transport_same_host(&all[i].address, &link->address))
			return true;
	return false;
}

int lan_sockets_set(
	struct lan_sockets *sockets, const struct lan_link *wanted, size_t count, bool listens)
{
	int failure = 0;

	for (unsigned n = 0; n < LAN_LINKS_MAX; n++)
		if (sockets->links[n].address.family != 0 &&
			!is_among(&sockets->links[n], wanted, count))
			close_link(sockets, n);
	for (size_t i = 0; i < count; i++) {
		if (is_among(&wanted[i], sockets->links, LAN_LINKS_MAX))
			continue;
		const int result = open_link(sockets, &wanted[i], listens);
		failure = result != 0 ? result : failure;
	}
	return failure;
}

static bool takes_copy(struct lan_sockets *sockets, const uint8_t *data, size_t size)
{
	struct lan_message message;

	return lan_parse(data, size, &message) && message.type == LAN_HERE &&
	       token_bucket_take_one(&sockets->copies, core_io_now().monotonic_ms,
		       1000000 / COPY_RATE, COPY_BURST);
}

void lan_sockets_send(
	struct lan_sockets *sockets, const struct lan_path *path, const uint8_t *data, size_t size)
{
	for (unsigned n = 0; n < LAN_LINKS_MAX; n++) {
		if (!transport_same(&sockets->links[n].address, &path->local))
			continue;
		const struct endpoint_transport group = group_of(&sockets->links[n]);
		const struct endpoint_transport *to =
			path->remote.family != 0 ? &path->remote : &group;
		// A seeker to which we have no route must not find us by the copy.
		if (core_io_send(sockets->io, 2 * n, to, data, size, 1) == 0 &&
			takes_copy(sockets, data, size))
			(void)core_io_send(sockets->io, 2 * n, &group, data, size, 1);
	}
}

void lan_sockets_deliver(const struct lan_sockets *sockets, struct lan *lan, unsigned socket,
	const struct endpoint_transport *source, const uint8_t *data, size_t size)
{
	const struct lan_path path = {sockets->links[socket / 2].address, *source};

	// The kernel would send an answer for 0.0.0.0 to this host's own services.
	if (source->address[0] != 0)
		lan_receive(lan, &path, socket % 2 == 1, data, size, core_io_now().monotonic_ms);
}
