// SPDX-License-Identifier: BSD-3-Clause
// See device.h.

#include "dataplane/port/kinds/device.h"

#include "dataplane/port/kind.h"
#include "dataplane/port/lasting.h"
#include "dataplane/port/port_error.h"
#include "lib/config/footprint.h"
#include "lib/host/interface.h"

#include <rte_dev.h>
#include <rte_ethdev.h>

#include <errno.h>
#include <stdio.h>
#include <string.h>

static_assert(FOOTPRINT_OTHER_QUEUE == 2 * PORT_DESCRIPTORS + 256 &&
		      FOOTPRINT_DEEP_RING == PORT_DESCRIPTORS_DEEP - PORT_DESCRIPTORS,
	"the pool has the buffers that a queue holds");

int device_add(struct port *port, const char *driver, const char *arguments,
	char error[static PORT_ERROR_SIZE])
{
	snprintf(port->device, sizeof(port->device), "%s%u", driver, port->index);
	const int result = rte_eal_hotplug_add("vdev", port->device, arguments);
	return result ? port_fail_device(error, port, result, "making the DPDK device")
		      : device_take(port, nullptr, error);
}

// Takes the MAC that the neighbours know, because a virtual device draws a new one at each start.
static void inherit_mac(struct port *port)
{
	struct interface_facts tap;
	if (lasting_inherited() && !port->kind->on_bus && !port->has_kernel &&
		interface_facts(port->kernel_interface, &tap) == 0)
		memcpy(port->mac, tap.mac, sizeof(port->mac));
}

int device_find(const char *device, uint16_t *id)
{
	const size_t length = strlen(device);
	char name[RTE_ETH_NAME_MAX_LEN];
	for (uint16_t other = 0; other < RTE_MAX_ETHPORTS; other++) {
		if (rte_eth_dev_is_valid_port(other) &&
			rte_eth_dev_get_name_by_port(other, name) == 0 &&
			strncmp(name, device, length) == 0 && name[length] == '_')
			return rte_eth_dev_get_port_by_name(name, id);
	}
	return rte_eth_dev_get_port_by_name(device, id);
}

int device_take(struct port *port,
	void (*limit)(struct port *port, const struct rte_eth_dev_info *info),
	char error[static PORT_ERROR_SIZE])
{
	int result = device_find(port->device, &port->id);
	if (result)
		return port_fail_device(error, port, result, "finding the DPDK device");
	port->made = true;
	struct rte_eth_dev_info info;
	struct rte_ether_addr mac;
	result = rte_eth_dev_info_get(port->id, &info);
	if (result == 0)
		result = rte_eth_macaddr_get(port->id, &mac);
	if (result)
		return port_fail_device(error, port, result, "querying the device");
	if (rte_is_zero_ether_addr(&mac)) // rings
		rte_eth_random_addr(mac.addr_bytes);
	memcpy(port->mac, mac.addr_bytes, sizeof(port->mac));
	inherit_mac(port);
	snprintf(
		port->driver, sizeof(port->driver), "%s", info.driver_name ? info.driver_name : "");
	if (limit)
		limit(port, &info);
	if (port->queues > info.max_rx_queues || port->queues > info.max_tx_queues)
		return port_fail(error, port, -EINVAL, "queues=%u, but the device has %u",
			port->queues, RTE_MIN(info.max_rx_queues, info.max_tx_queues));
	return 0;
}

static unsigned node_of(const struct port *port)
{
	const int socket = rte_eth_dev_socket_id(port->id);
	return socket < 0 ? rte_socket_id() : (unsigned)socket;
}

int device_receive(
	struct port *port, uint16_t queue, uint16_t size, char error[static PORT_ERROR_SIZE])
{
	const int result = rte_eth_rx_queue_setup(
		port->id, queue, size, node_of(port), nullptr, port->pools[queue]);
	return result ? port_fail_device(error, port, result, "setting up a receive queue") : 0;
}

int device_run(struct port *port, uint16_t receive_size, device_receiver *receive,
	char error[static PORT_ERROR_SIZE])
{
	uint16_t transmit_size = PORT_DESCRIPTORS;
	int result = rte_eth_dev_adjust_nb_rx_tx_desc(port->id, &receive_size, &transmit_size);
	if (result)
		return port_fail_device(error, port, result, "choosing ring sizes");
	for (uint16_t q = 0; q < port->queues; q++) {
		result = receive(port, q, receive_size, error);
		if (result)
			return result;
		result = rte_eth_tx_queue_setup(port->id, q, transmit_size, node_of(port), nullptr);
		if (result)
			return port_fail_device(error, port, result, "setting up a transmit queue");
	}
	result = rte_eth_dev_start(port->id);
	port->started = result == 0;
	return result ? port_fail_device(error, port, result, "starting it") : 0;
}

int device_start(struct port *port, uint16_t receive_size, device_receiver *receive,
	char error[static PORT_ERROR_SIZE])
{
	static const struct rte_eth_conf plain;
	const int result = rte_eth_dev_configure(port->id, port->queues, port->queues, &plain);
	return result ? port_fail_device(error, port, result, "configuring its queues")
		      : device_run(port, receive_size, receive, error);
}

void device_remove(struct port *port)
{
	if (port->made)
		rte_eth_dev_close(port->id);
	if (port->device[0])
		rte_eal_hotplug_remove("vdev", port->device);
}

bool device_has_link(const struct port *port)
{
	struct rte_eth_link link;
	return rte_eth_link_get_nowait(port->id, &link) != 0 || link.link_status == RTE_ETH_LINK_UP;
}
