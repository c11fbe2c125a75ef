// SPDX-License-Identifier: BSD-3-Clause
// Ports: what DPDK device each kind of configured port is, and how it is brought up; see port.h.
//
// No offload is asked for: checksums and lengths are the stages' business, and what one driver
// does not do, none is asked to do.

#include "dataplane/port/port.h"

#include "dataplane/port/descriptors.h"
#include "dataplane/port/interface.h"
#include "dataplane/port/interface_link.h"
#include "dataplane/port/lasting.h"
#include "dataplane/port/memif_ring.h"
#include "dataplane/port/kinds/fanout.h"
#include "dataplane/port/kinds/bifurcated.h"
#include "dataplane/port/kinds/port_calls.h"
#include "dataplane/port/port_error.h"
#include "dataplane/port/kinds/port_frames.h"
#include "dataplane/port/kinds/on_interface.h"
#include "dataplane/port/kinds/pci.h"
#include "dataplane/port/kinds/ring.h"
#include "ebpf/load.h"
#include "lib/config/footprint.h"
#include "lib/host/listener.h"

#include <rte_dev.h>
#include <rte_errno.h>
#include <rte_ethdev.h>
#include <rte_mbuf.h>

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static_assert(FOOTPRINT_XDP_QUEUE == PORT_FRAMES + PORT_FRAMES_DRIVER + 512 &&
		      FOOTPRINT_OTHER_QUEUE == 2 * PORT_DESCRIPTORS + 256 &&
		      FOOTPRINT_DEEP_RING == PORT_DESCRIPTORS_DEEP - PORT_DESCRIPTORS,
	"the pool has the buffers that a queue holds");

static const char *const type_names[] = {
	[CONFIG_PORT_AF_XDP] = "af_xdp",
	[CONFIG_PORT_AF_PACKET] = "af_packet",
	[CONFIG_PORT_TAP] = "tap",
	[CONFIG_PORT_MEMIF] = "memif",
	[CONFIG_PORT_RING] = "ring",
	[CONFIG_PORT_PCI] = "pci",
	[CONFIG_PORT_SOCKET] = "socket",
};

static void wake_by(struct wake *wake, int fd)
{
	*wake = (struct wake){.kind = fd < 0 ? WAKE_NONE : WAKE_DESCRIPTOR, .fd = fd};
}

// ---- what each kind needs ----

static void make_tap(struct port *port, char arguments[static PORT_ARGUMENTS_SIZE])
{
	snprintf(arguments, PORT_ARGUMENTS_SIZE, "iface=%s", port->config->target);
}

static void make_memif(struct port *port, char arguments[static PORT_ARGUMENTS_SIZE])
{
	// DPDK does not replace the socket that a crash has left.
	if (port->config->memif_server && listener_is_stale(port->config->target))
		unlink(port->config->target);
	snprintf(arguments, PORT_ARGUMENTS_SIZE,
		"role=%s,id=%u,socket=%s,socket-abstract=no,bsize=2048,rsize=12",
		port->config->memif_server ? "server" : "client", port->config->memif_id,
		port->config->target);
}

static int make_device(struct port *port, unsigned index, char error[static PORT_ERROR_SIZE])
{
	static const char *const drivers[] = {
		[CONFIG_PORT_AF_XDP] = "net_af_xdp",
		[CONFIG_PORT_AF_PACKET] = "net_af_packet",
		[CONFIG_PORT_TAP] = "net_tap",
		[CONFIG_PORT_MEMIF] = "net_memif",
	};
	char arguments[PORT_ARGUMENTS_SIZE] = "";
	int result = 0;
	switch (port->config->type) {
	case CONFIG_PORT_AF_XDP:
	case CONFIG_PORT_AF_PACKET:
		result = port_kernel_arguments(port, arguments, error);
		break;
	case CONFIG_PORT_TAP:
		make_tap(port, arguments);
		break;
	case CONFIG_PORT_MEMIF:
		make_memif(port, arguments);
		break;
	case CONFIG_PORT_RING:
		if (port->queues > PORT_RINGS_QUEUES_MAX)
			return port_fail(error, port, -EINVAL,
				"queues=%u, but a ring port has at most %d queues", port->queues,
				PORT_RINGS_QUEUES_MAX);
		result = port_rings_make(port->device, index, port->queues);
		return result ? port_fail_device(error, port, result, "making rings") : 0;
	case CONFIG_PORT_PCI:
		return port_pci_probe(port, error);
	case CONFIG_PORT_SOCKET:
		return -ENODEV;
	}
	if (result)
		return result;
	snprintf(port->device, sizeof(port->device), "%s%u", drivers[port->config->type], index);
	struct descriptors before;
	descriptors_note(&before);
	fanout_expect(port->queues);
	port_calls_combine(port->config->type == CONFIG_PORT_AF_XDP);
	result = rte_eal_hotplug_add("vdev", port->device, arguments);
	port_calls_combine(false);
	if (result)
		return port_fail_device(error, port, result, "making the DPDK device");
	// The AF_PACKET driver opens its sockets now, queue by queue.
	int fd = -1;
	if (port->config->type != CONFIG_PORT_AF_PACKET)
		return 0;
	for (uint16_t q = 0; q < port->queues; q++) {
		fd = descriptors_new(&before, DESCRIPTOR_PACKET, fd + 1);
		wake_by(&port->wake[q], fd);
		if (packet_ring_find(&port->packet_ring[q], fd, port->frame_size))
			return port_fail(error, port, -ENOENT,
				"the rings of the AF_PACKET socket were not found, so its frames "
				"could not be wiped; is /proc mounted?");
	}
	return 0;
}

static void name_port(struct port *port)
{
	snprintf(port->name, sizeof(port->name), "%s%s%.50s", type_names[port->config->type],
		port->config->target[0] ? ":" : "", port->config->target);
}

int port_check(const struct config_port *config, char error[static PORT_ERROR_SIZE])
{
	struct port port = {.config = config};
	name_port(&port);
	if (config->bifurcated)
		return port_bifurcated_check(&port, error);
	return port_sits_on_interface(config) ? port_kernel_check(&port, error) : 0;
}

bool port_may_come(int result)
{
	return result == -ENODEV || result == -ENETDOWN;
}

void port_forget_program(struct port *port)
{
	port->steering = STEER_HANDLES_NONE;
	port->guard = steer_guard_none();
	port->kept = STEER_KEPT_NONE;
}

// Takes the MAC that the neighbours know, because a virtual device draws a new one at each start.
static void inherit_mac(struct port *port)
{
	struct interface_facts tap;
	if (lasting_inherited() && port->config->type != CONFIG_PORT_PCI &&
		!port_sits_on_interface(port->config) &&
		interface_facts(port->kernel_interface, &tap) == 0)
		memcpy(port->mac, tap.mac, sizeof(port->mac));
}

int port_make(struct port *port, const struct config_port *config, unsigned index, unsigned workers,
	char error[static PORT_ERROR_SIZE])
{
	port->config = config;
	port->index = (uint16_t)index;
	port->queues = (uint16_t)(config->queues ? config->queues : workers);
	port->mtu = RTE_ETHER_MTU;
	port->mtu_max = PORT_MTU_MAX;
	port->program_file = -1;
	for (unsigned q = 0; q < PORT_QUEUES_MAX; q++)
		wake_by(&port->wake[q], -1);
	if (!port->inherits)
		port_forget_program(port);
	name_port(port);
	if (config->type == CONFIG_PORT_SOCKET) { // no device: server/host/socket_port.h
		port->has_kernel = true;
		strcpy(port->driver, "socket");
		return 0;
	}
	if (!port_sits_on_interface(config) && !port->tap_index) {
		if (config->kernel[0])
			memcpy(port->kernel_interface, config->kernel,
				sizeof(port->kernel_interface));
		else
			snprintf(port->kernel_interface, sizeof(port->kernel_interface), "relay%u",
				index);
	}
	int result = config->bifurcated ? port_bifurcated_check(port, error) : 0;
	if (result || port->away)
		return result;
	result = make_device(port, index, error);
	if (result)
		return result;
	result = rte_eth_dev_get_port_by_name(port->device, &port->id);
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
	// A wire's checksums are whole, and memif and rings carry no word about one that is not.
	// What a kernel or a hypervisor hands over may still have only the pseudo-header's sum.
	port->checksums_whole =
		config->type == CONFIG_PORT_MEMIF || config->type == CONFIG_PORT_RING ||
		(config->type == CONFIG_PORT_PCI && strstr(port->driver, "virtio") == NULL &&
			strstr(port->driver, "vmxnet") == NULL);
	if (config->type == CONFIG_PORT_PCI)
		port_pci_take_limits(port, &info);
	if (port->queues > info.max_rx_queues || port->queues > info.max_tx_queues)
		return port_fail(error, port, -EINVAL, "queues=%u, but the device has %u",
			port->queues, RTE_MIN(info.max_rx_queues, info.max_tx_queues));
	return 0;
}

// ---- bringing up ----

// The AF_XDP and TAP drivers open a queue's descriptor when it is set up.
static void find_descriptor(struct port *port, uint16_t queue, const struct descriptors *before)
{
	if (port->config->type == CONFIG_PORT_TAP)
		wake_by(&port->wake[queue], descriptors_new(before, DESCRIPTOR_TUN, 0));
	if (port->config->type != CONFIG_PORT_AF_XDP)
		return;
	int socket = descriptors_new(before, DESCRIPTOR_XDP, 0);
	wake_by(&port->wake[queue], socket);
	stall_find(&port->stall[queue], socket);
}

static int set_up_queues(struct port *port, char error[static PORT_ERROR_SIZE])
{
	const bool af_xdp = port->config->type == CONFIG_PORT_AF_XDP;
	uint16_t receive = af_xdp ? PORT_FRAMES_DRIVER : PORT_DESCRIPTORS;
	uint16_t transmit = PORT_DESCRIPTORS;
	if (port->deep_rings)
		receive = PORT_DESCRIPTORS_DEEP;
	if (strcmp(port->driver, "net_vmxnet3") == 0)
		receive /= 2; // it fills two rings of this size
	int result = rte_eth_dev_adjust_nb_rx_tx_desc(port->id, &receive, &transmit);
	if (result)
		return port_fail_device(error, port, result, "choosing ring sizes");
	int socket = rte_eth_dev_socket_id(port->id);
	unsigned node = socket < 0 ? rte_socket_id() : (unsigned)socket;
	for (uint16_t q = 0; q < port->queues; q++) {
		struct rte_mempool *pool = port->pools[q];
		struct descriptors before;
		descriptors_note(&before);
		port_frames_add(af_xdp ? pool : NULL);
		result = rte_eth_rx_queue_setup(port->id, q, receive, node, NULL, pool);
		port_frames_add(NULL);
		find_descriptor(port, q, &before); // the AF_XDP driver leaves it open if it fails
		if (result)
			return port_kernel_explain(port, pool, result, error);
		if (af_xdp && port->wake[q].fd < 0)
			return port_fail(error, port, -ENOENT,
				"the AF_XDP socket was not found; is /proc mounted?");
		result = rte_eth_tx_queue_setup(port->id, q, transmit, node, NULL);
		if (result)
			return port_fail_device(error, port, result, "setting up a transmit queue");
	}
	return 0;
}

// Both ends of net_tap's interface are born with one MAC. The kernel's end is the wire's far side
// here, possibly a bridge's port, which would take frames for its own MAC as its own.
static int part_tap_mac(const struct port *port)
{
	uint8_t mac[6];
	memcpy(mac, port->mac, sizeof(mac));
	mac[5] ^= 1;
	return interface_set_mac(port->config->target, mac);
}

// Returns how many frames the NIC of a kernel interface has missed since the last call. Some
// drivers set their counter back when they reset the NIC.
static uint64_t count_nic_missed(struct port *port)
{
	struct interface_facts facts = {0};
	uint32_t master;
	if (!port_sits_on_interface(port->config) ||
		interface_link_ask(port->config->target, 0, &facts, &master))
		return 0;
	const uint64_t before = facts.rx_missed < port->nic_missed ? 0 : port->nic_missed;
	port->nic_missed = facts.rx_missed;
	return facts.rx_missed - before;
}

// Sets up the queues of a configured device, and starts it.
static int start_device(struct port *port, char error[static PORT_ERROR_SIZE])
{
	descriptors_note(&port->before);
	int result = set_up_queues(port, error);
	descriptors_note(&port->after);
	if (port->program_file >= 0) {
		close(port->program_file);
		port->program_file = -1;
	}
	if (result)
		return result;
	result = rte_eth_dev_start(port->id);
	if (result)
		return port_fail_device(error, port, result, "starting it");
	port->started = true;
	count_nic_missed(port);
	return 0;
}

int port_start(
	struct port *port, const struct steer_config *config, char error[static PORT_ERROR_SIZE])
{
	static const struct rte_eth_conf plain;
	if (port->config->type == CONFIG_PORT_SOCKET)
		return 0;
	if (port->config->type == CONFIG_PORT_PCI)
		return port_pci_start(port, start_device, error);
	int result = rte_eth_dev_configure(port->id, port->queues, port->queues, &plain);
	if (result)
		return port_fail_device(error, port, result, "configuring its queues");
	result = start_device(port, error);
	if (result)
		return result;
	port->memif = port->config->type == CONFIG_PORT_MEMIF;
	for (uint16_t q = 0; port->memif && q < port->queues; q++)
		port->memif = memif_ring_known(port->id, q, port->pools[q]);
	for (uint16_t q = 0; port->memif && port->sleeps && q < port->queues; q++)
		port->wake[q] = (struct wake){.kind = WAKE_MEMIF, .fd = -1};
	if (port->config->type == CONFIG_PORT_TAP) {
		lasting_add(port->wake[0].fd); // so the interface stays in its bridge
		result = part_tap_mac(port);
		if (result)
			return port_fail(error, port, result,
				"setting the MAC of its kernel side: %s", strerror(-result));
	}
	return port_sits_on_interface(port->config) ? port_kernel_steer(port, config, error) : 0;
}

uint64_t port_ring_drops(struct port *port)
{
	for (uint16_t q = 0; port->started && q < port->queues; q++)
		if (port->packet_ring[q].receive)
			port->ring_drops += packet_ring_count_drops(port->wake[q].fd);
	if (port->started)
		port->ring_drops += count_nic_missed(port);
	return port->ring_drops;
}

// The AF_XDP driver of DPDK 22.11 closes the first queue's socket at most, and never unmaps the
// rings that it shares with the kernel. The socket would go on holding the interface's queue.
static void close_device(struct port *port)
{
	struct descriptors_socket sockets[PORT_QUEUES_MAX] = {0};
	bool xdp = port->config->type == CONFIG_PORT_AF_XDP;
	for (uint16_t q = 0; xdp && q < port->queues; q++)
		sockets[q] = descriptors_socket(port->wake[q].fd);
	rte_eth_dev_close(port->id);
	for (uint16_t q = 0; xdp && q < port->queues; q++)
		descriptors_socket_end(&sockets[q]);
	if (xdp)
		descriptors_close_new(&port->before, &port->after, DESCRIPTOR_BPF);
	// So that a device of the same name can be made again.
	if (port_sits_on_interface(port->config))
		rte_eal_hotplug_remove("vdev", port->device);
	else if (port->config->type == CONFIG_PORT_PCI)
		rte_eal_hotplug_remove("pci", port->device);
}

void port_close(struct port *port)
{
	if (!port->config)
		return;
	steering_leave(&port->ways);
	isolated_rules_destroy(&port->ways.isolated);
	if (port->config->type == CONFIG_PORT_AF_PACKET && port->steering.settings >= 0)
		steer_tc_detach(port->config->target);
	steer_handles_close(&port->steering);
	if (port->guard.settings)
		steer_guard_close(&port->guard);
	steer_kept_close(&port->kept);
	if (port->program_file >= 0)
		close(port->program_file);
	port->program_file = -1;
	if (port->started)
		rte_eth_dev_stop(port->id);
	port->started = false;
	if (port->made)
		close_device(port);
	else if (port->device[0] && port_sits_on_interface(port->config))
		rte_eal_hotplug_remove("vdev", port->device); // it may be half made
	port->made = false;
	if (port->config->type == CONFIG_PORT_RING)
		port_rings_free(port->device);
	port->device[0] = '\0';
}

void port_put_away(struct port *port)
{
	const struct steer_handles steering = port->steering;
	const struct steer_guard guard = port->guard;
	const struct steer_kept kept = port->kept;
	port_forget_program(port);
	port_close(port);
	port->steering = steering;
	port->guard = guard;
	port->kept = kept;
	port->away = true;
	if (!port_sits_on_interface(port->config))
		return;
	for (unsigned q = 0; q < PORT_QUEUES_MAX; q++) {
		wake_by(&port->wake[q], -1);
		port->stall[q] = (struct stall){0};
		port->packet_ring[q] = (struct packet_ring){0};
	}
	port->has_kernel = true;
	port->interface_index = 0;
	if (!port->kernel_interface[0])
		snprintf(port->kernel_interface, sizeof(port->kernel_interface), "%.15s",
			port->config->target);
}

void port_inherit(struct port *port, struct port *before)
{
	port->inherits = true;
	port->steering = before->steering;
	port->guard = before->guard;
	port->kept = before->kept;
	port->stalls = before->stalls;
	port->nic_stall.history = before->nic_stall.history;
	port->mtu_tried = before->mtu_tried;
	port->mtu_fault = before->mtu_fault;
	port->tap_index = before->tap_index;
	if (port->tap_index)
		memcpy(port->kernel_interface, before->kernel_interface,
			sizeof(port->kernel_interface));
	port_forget_program(before);
}
