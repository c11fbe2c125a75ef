// SPDX-License-Identifier: BSD-3-Clause
// A port made of plain rings, for tests inside one process. The rings of the port with index I are
// called "relayI_rxQ" (a test enqueues mbufs there as if they had arrived) and "relayI_txQ" (and
// takes from there what the relay has sent); rte_ring_lookup finds them.

#include "dataplane/port/kinds/device.h"
#include "dataplane/port/kinds/table.h"
#include "dataplane/port/port_error.h"

#include <rte_errno.h>
#include <rte_eth_ring.h>
#include <rte_ethdev.h>
#include <rte_ring.h>

#include <errno.h>
#include <stdio.h>

enum {
	RING_SIZE = 1024,
	QUEUES_MAX = 16, // of DPDK's ring driver
};

static struct rte_ring *ring_make(unsigned index, const char *direction, unsigned queue)
{
	char name[32];
	snprintf(name, sizeof(name), "relay%u_%s%u", index, direction, queue);
	return rte_ring_create(name, RING_SIZE, SOCKET_ID_ANY, RING_F_SP_ENQ | RING_F_SC_DEQ);
}

static int make(struct port *port, char error[static PORT_ERROR_SIZE])
{
	struct rte_ring *receive[QUEUES_MAX], *transmit[QUEUES_MAX];
	if (port->queues > QUEUES_MAX)
		return port_fail(error, port, -EINVAL,
			"queues=%u, but a ring port has at most %d queues", port->queues,
			QUEUES_MAX);
	for (unsigned q = 0; q < port->queues; q++) {
		receive[q] = ring_make(port->index, "rx", q);
		transmit[q] = ring_make(port->index, "tx", q);
		if (!receive[q] || !transmit[q])
			return port_fail_device(error, port, -ENOMEM, "making rings");
	}
	char name[32];
	snprintf(name, sizeof(name), "relay%u", port->index);
	if (rte_eth_from_rings(name, receive, port->queues, transmit, port->queues, 0) < 0)
		return port_fail_device(
			error, port, rte_errno > 0 ? -rte_errno : -EIO, "making rings");
	snprintf(port->device, sizeof(port->device), "net_ring_relay%u", port->index);
	port->checksums_whole = true;
	return device_take(port, nullptr, error);
}

static int start(struct port *port, char error[static PORT_ERROR_SIZE])
{
	return device_start(port, PORT_DESCRIPTORS, device_receive, error);
}

static void close_rings(struct port *port)
{
	char name[32];
	device_remove(port);
	for (unsigned q = 0; q < QUEUES_MAX; q++) {
		snprintf(name, sizeof(name), "relay%u_rx%u", port->index, q);
		rte_ring_free(rte_ring_lookup(name));
		snprintf(name, sizeof(name), "relay%u_tx%u", port->index, q);
		rte_ring_free(rte_ring_lookup(name));
	}
}

const struct port_kind port_ring = {
	.name = "ring",
	.make = make,
	.start = start,
	.close = close_rings,
};
