// SPDX-License-Identifier: BSD-3-Clause
// See sharing.h.
#include "dataplane/server/host/sharing.h"

#include "dataplane/server/dataplane.h"
#include "dataplane/server/host/host.h"
#include "dataplane/table/relay_ports.h"
#include "ebpf/guard_maps.h"
#include "lib/host/conntrack.h"

#include <linux/rtnetlink.h>
#include <sys/socket.h>

#include <errno.h>
#include <unistd.h>

enum steer_unallocated sharing_wanted(const struct config *config)
{
	if (config->guard.unallocated == CONFIG_UNALLOCATED_DROP)
		return STEER_UNALLOCATED_DROP;
	if (config->guard.unallocated == CONFIG_UNALLOCATED_KERNEL)
		return STEER_UNALLOCATED_KERNEL;
	return conntrack_is_forwarding() ? STEER_UNALLOCATED_NAT : STEER_UNALLOCATED_SOCKETS;
}

static void apply(struct dataplane *dataplane)
{
	const enum steer_unallocated wanted = sharing_wanted(dataplane->config);
	for (unsigned i = 0; i <= dataplane->port_count; i++)
		if (host_steering(dataplane, i)->settings >= 0)
			steer_unallocated(host_steering(dataplane, i), wanted);
	atomic_store_explicit(
		&dataplane->relay_ports->unallocated, (uint8_t)wanted, memory_order_relaxed);
}

static int listen_to_kernel(void)
{
	const struct sockaddr_nl groups = {.nl_family = AF_NETLINK,
		.nl_groups = 1u << (RTNLGRP_IPV4_NETCONF - 1) | 1u << (RTNLGRP_IPV6_NETCONF - 1)};
	const int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, NETLINK_ROUTE);
	if (fd < 0)
		return -errno;
	if (bind(fd, (const struct sockaddr *)&groups, sizeof(groups)) == 0)
		return fd;
	const int error = -errno;
	close(fd);
	return error;
}

int sharing_open(struct sharing *sharing, struct dataplane *dataplane)
{
	if (dataplane->config->guard.unallocated == CONFIG_UNALLOCATED_DROP)
		return 0;
	// The guard of an XDP program has the owned ports already.
	for (unsigned i = 0; i <= dataplane->port_count; i++) {
		const struct steer_handles *steering = host_steering(dataplane, i);
		if (steering->ports < 0 ||
			(i < dataplane->port_count && dataplane->ports[i].guard.ports))
			continue;
		_Atomic uint64_t *ports = steer_ports_map(steering->ports);
		if (ports == NULL)
			return -errno;
		sharing->mapped[sharing->mapped_count++] = ports;
		relay_ports_mirror(dataplane->relay_ports, ports);
	}
	if (dataplane->config->guard.unallocated == CONFIG_UNALLOCATED_AUTO) {
		const int events = listen_to_kernel();
		if (events < 0)
			return events;
		sharing->events = events;
	}
	apply(dataplane);
	return 0;
}

void sharing_follow(const struct sharing *sharing, struct dataplane *dataplane)
{
	char unread;
	while (recv(sharing->events, &unread, 1, 0) >= 0 || errno == ENOBUFS)
		continue;
	apply(dataplane);
}

void sharing_close(struct sharing *sharing)
{
	while (sharing->mapped_count > 0)
		steer_ports_unmap(sharing->mapped[--sharing->mapped_count]);
	if (sharing->events >= 0)
		close(sharing->events);
	sharing->events = -1;
}
