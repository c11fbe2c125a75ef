// SPDX-License-Identifier: BSD-3-Clause
// See socket_port.h.
#include "dataplane/server/host/socket_port.h"

#include "dataplane/port/kernel_socket.h"
#include "dataplane/server/host/host.h"
#include "dataplane/server/host/listen_ports.h"
#include "dataplane/server/mesh/site_settings.h"
#include "dataplane/table/next_hops.h"
#include "dataplane/worker/sockets.h"
#include "lib/host/descriptor_limit.h"

#include <rte_common.h>

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

// Descriptors that allocations leave to the connections of the control plane and the fronts.
enum { SPARE = 128, SPARE_OF_WORKER = 4 };

// The descriptors that were in use when there last was no allocation; 0: not port = socket.
static int fixed_descriptors;

static int equip(struct dataplane *dataplane, struct worker *worker)
{
	const unsigned addresses = worker->addresses->listen_count;
	const int epoll = epoll_create1(EPOLL_CLOEXEC);

	if (epoll < 0)
		return -errno;
	struct worker_sockets *sockets =
		sockets_create(worker, epoll, addresses, host_buffers(dataplane->host));
	if (!sockets)
		return -ENOMEM;
	sockets->fd_limit =
		getdtablesize() - SPARE - SPARE_OF_WORKER * (int)dataplane->worker_count;
	descriptor_table_grow((int)(addresses << 16));
	return 0;
}

static int listen_at(struct dataplane *dataplane, unsigned own, const struct net_endpoint *at)
{
	const unsigned shared = dataplane->worker_count > 1 ? KERNEL_SOCKET_SHARED : 0;
	int result = 0;

	for (unsigned w = 0; result == 0 && w < dataplane->worker_count; w++)
		result = sockets_bind(
			dataplane->workers[w], own, at->port, KERNEL_SOCKET_BUSY | shared);
	return result;
}

int socket_port_open(struct dataplane *dataplane, char error[static DATAPLANE_ERROR_SIZE])
{
	const struct node_addresses *addresses = &publish_current(dataplane)->addresses;

	dataplane->next_hops->by_sockets = true;
	for (unsigned w = 0; w < dataplane->worker_count; w++) {
		const int result = equip(dataplane, dataplane->workers[w]);
		if (result) {
			snprintf(error, DATAPLANE_ERROR_SIZE, "port socket: %s", strerror(-result));
			return result;
		}
	}
	for (uint16_t port = UINT16_MAX; port > 0; port--)
		for (unsigned own = 0;
			own < addresses->listen_count && own_port_listens(addresses, port); own++) {
			const struct net_endpoint at = {
				.address = addresses->listen[own], .port = port};
			const int result = listen_at(dataplane, own, &at);
			if (result)
				return listen_ports_explain(&at, result, error);
		}
	site_settings_prepare_sockets(dataplane);
	fixed_descriptors = descriptor_lowest_free();
	return 0;
}

uint64_t socket_port_capacity(const struct dataplane *dataplane)
{
	uint64_t allocations = 0;

	if (fixed_descriptors == 0)
		return UINT64_MAX;
	for (unsigned w = 0; w < dataplane->worker_count; w++) {
		struct mappings_usage usage;
		mappings_usage(dataplane->workers[w]->mappings, &usage);
		allocations += usage.allocations;
	}
	const int limit = dataplane->workers[0]->machine->sockets->fd_limit;
	const int next = descriptor_lowest_free();
	if (allocations == 0)
		fixed_descriptors = next;
	if (next >= limit)
		return allocations;
	return RTE_MAX(allocations + 1, (uint64_t)RTE_MAX(limit - fixed_descriptors, 0));
}

void socket_port_count(const struct dataplane *dataplane, struct api_port *out)
{
	for (unsigned w = 0; w < dataplane->worker_count; w++) {
		const struct worker *worker = dataplane->workers[w];
		const struct worker_sockets *sockets = worker->machine->sockets;
		out->rx_packets += sockets->packets;
		out->rx_bytes += sockets->bytes;
		out->rx_missed += worker->stats.drop[DROP_socket_receive];
		out->tx_packets += sockets->writer.packets;
		out->tx_bytes += sockets->writer.bytes;
		out->tx_errors += sockets->writer.failed;
	}
}
