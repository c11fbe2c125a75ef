// SPDX-License-Identifier: BSD-3-Clause
// A port of AF_PACKET sockets on a kernel interface. The kernel sees each packet too, and a tc
// program drops its copy of the relay's.

#include "dataplane/port/buffer.h"
#include "dataplane/port/kinds/device.h"
#include "dataplane/port/kinds/fanout.h"
#include "dataplane/port/kinds/on_interface.h"
#include "dataplane/port/kinds/table.h"
#include "dataplane/port/port_error.h"
#include "lib/config/footprint.h"

#include <rte_ethdev.h>

#include <linux/if_packet.h>
#include <sys/socket.h>

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

static int check(struct port *port, char error[static PORT_ERROR_SIZE])
{
	struct interface_facts facts;
	return on_interface_check(port, INTERFACE_AF_PACKET, &facts, error);
}

static int prepare(
	struct port *port, const struct steer_config *steer, char error[static PORT_ERROR_SIZE])
{
	char foreign[STEER_NAME_SIZE];
	steer_detach(port->config->target, &port->kept); // of an af_xdp port that it replaces
	const int result = steer_load(false, steer, &port->steering, &port->kept);
	if (result)
		return on_interface_fail(error, port, result, "");
	// Later, the process may not look at a predecessor's program. `start` reports a failure.
	steer_tc_attach(port->config->target, &port->kept, foreign);
	return 0;
}

// Computes a block of whole pages and whole frames, so that frames follow each other without a gap.
static uint32_t block_size(uint32_t frame_size)
{
	uint32_t size = 32 * frame_size;
	while (size % (uint32_t)getpagesize() != 0)
		size *= 2;
	return size;
}

static int make(struct port *port, char error[static PORT_ERROR_SIZE])
{
	char arguments[DEVICE_ARGUMENTS_SIZE];
	int result = check(port, error);
	if (result)
		return result;
	port->frame_size = footprint_packet_frame(port->mtu);
	port->vlan_reported = true;
	const uint32_t frames = packet_ring_frames(port->frame_size, port->queues);
	if (frames == 0)
		return port_fail(error, port, -ENOMEM,
			"CAP_IPC_LOCK is missing, and the rings exceed RLIMIT_MEMLOCK; add the "
			"capability (docker run --cap-add IPC_LOCK) or raise the limit (--ulimit "
			"memlock=-1)");
	snprintf(arguments, sizeof(arguments),
		"iface=%s,qpairs=%u,framesz=%u,blocksz=%u,framecnt=%u", port->config->target,
		port->queues, port->frame_size, block_size(port->frame_size), frames);
	struct descriptors before;
	descriptors_note(&before);
	fanout_expect(port->queues);
	result = device_add(port, "net_af_packet", arguments, error);
	// The driver has opened its sockets, queue by queue.
	for (int q = 0, fd = -1; result == 0 && q < port->queues; q++) {
		fd = descriptors_new(&before, DESCRIPTOR_PACKET, fd + 1);
		port->wake[q] = wake_by(fd);
		if (packet_ring_find(&port->packet_ring[q], fd, port->frame_size))
			return port_fail(error, port, -ENOENT,
				"the rings of the AF_PACKET socket were not found, so its frames "
				"could not be wiped; is /proc mounted?");
	}
	return result;
}

// The AF_PACKET driver of DPDK 22.11 binds each socket after it has made its ring. Until then, the
// ring gets the frames of all interfaces, and other ports have relayed those already.
static void discard_early_frames(struct port *port)
{
	for (uint16_t q = 0; q < port->queues; q++) {
		struct packet_ring *ring = &port->packet_ring[q];
		struct rte_mbuf *mbuf;
		while (ring->taken < ring->frames && rte_eth_rx_burst(port->id, q, &mbuf, 1) == 1) {
			ring->taken++;
			buffer_wipe(mbuf);
			rte_pktmbuf_free(mbuf);
		}
	}
}

static bool holds(const struct port *port, unsigned mtu)
{
	return footprint_packet_frame(mtu) <= port->frame_size;
}

static int start(struct port *port, char error[static PORT_ERROR_SIZE])
{
	char foreign[STEER_NAME_SIZE] = "";
	int result = device_start(port, PORT_DESCRIPTORS, device_receive, error);
	if (result)
		return result;
	on_interface_find_limit(port, holds);
	if (!port->without_program)
		result = steer_tc_attach(port->config->target, &port->kept, foreign);
	if (port->away) // it is opened beside ports that serve
		discard_early_frames(port);
	return result < 0 ? on_interface_fail(error, port, result, foreign) : 0;
}

static void close_sockets(struct port *port)
{
	char name[INTERFACE_NAME_SIZE];
	if (port->kept.entry >= 0)
		steer_tc_detach(on_interface_is_renamed(port, name) ? name : port->config->target,
			&port->kept);
	device_remove(port);
}

static bool is_unbound(int socket)
{
	struct sockaddr_ll address = {0};
	socklen_t size = sizeof(address);
	return getsockname(socket, (struct sockaddr *)&address, &size) == 0 &&
	       address.sll_ifindex < 0;
}

static struct port_fault find_fault(struct port *port, unsigned looks)
{
	if (looks & PORT_LOOK_DEVICE)
		return on_interface_fault(port, is_unbound);
	return (struct port_fault){};
}

static bool follow(struct port *port, unsigned looks, char notice[static PORT_ERROR_SIZE])
{
	const char *interface = port->config->target;
	char foreign[STEER_NAME_SIZE];
	if (looks & PORT_LOOK_SETTINGS && !port->without_program)
		on_interface_tell_attached(
			port, steer_tc_attach(interface, &port->kept, foreign), notice);
	return false;
}

const struct port_kind port_af_packet = {
	.name = "af_packet",
	.has_kernel = true,
	.on_interface = true,
	.without_bpf = true,
	.steering = STEERING_BY_NOTHING,
	.check = check,
	.is_missing = on_interface_is_missing,
	.prepare = prepare,
	.make = make,
	.start = start,
	.close = close_sockets,
	.fault = find_fault,
	.follow = follow,
	.check_mtu = on_interface_check_mtu,
};
