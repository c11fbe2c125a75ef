// SPDX-License-Identifier: BSD-3-Clause
// A port of AF_XDP sockets on a kernel interface. An XDP program gives them the relay's packets,
// and leaves all others to the kernel.

#include "dataplane/port/kinds/device.h"
#include "dataplane/port/kinds/on_interface.h"
#include "dataplane/port/kinds/port_calls.h"
#include "dataplane/port/kinds/port_cause.h"
#include "dataplane/port/kinds/port_frames.h"
#include "dataplane/port/kinds/table.h"
#include "dataplane/port/kinds/xdp_hold.h"
#include "dataplane/port/nic_queues.h"
#include "dataplane/port/port_error.h"
#include "lib/config/footprint.h"
#include "lib/host/interface.h"
#include "lib/host/interface_link.h"
#include "lib/net/interface_queues.h"

#include <rte_ethdev.h>
#include <rte_mempool.h>

#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/utsname.h>

#include <errno.h>
#include <stdio.h>
#include <string.h>

static_assert(FOOTPRINT_XDP_QUEUE == PORT_FRAMES + PORT_FRAMES_DRIVER + 512,
	"the pool has the buffers that a queue holds");

static int sit_on(
	struct port *port, struct interface_facts *facts, char error[static PORT_ERROR_SIZE])
{
	const int result = on_interface_check(port, INTERFACE_AF_XDP, facts, error);
	port->card = result == 0 && interface_is_nic(facts);
	if (port->card)
		port->mtu = (uint16_t)interface_xdp_mtu(facts);
	return result;
}

static int check(struct port *port, char error[static PORT_ERROR_SIZE])
{
	struct interface_facts facts;
	return sit_on(port, &facts, error);
}

// Replaces the message of a failure by its cause, if that is known. `pool`: the memory that the
// sockets lock, or nullptr.
static void find_cause(
	const struct port *port, const struct rte_mempool *pool, char error[static PORT_ERROR_SIZE])
{
	char cause[PORT_ERROR_SIZE];
	struct utsname system = {0};
	struct rlimit limit = {.rlim_cur = RLIM_INFINITY};
	uname(&system);
	getrlimit(RLIMIT_MEMLOCK, &limit);
	const struct port_circumstances circumstances = {
		.release = system.release,
		.may_lock = port->may_lock || !pool,
		.lock_limit = limit.rlim_cur == RLIM_INFINITY ? UINT64_MAX : limit.rlim_cur,
		.locked_bytes =
			pool ? (uint64_t)port->queues * STAILQ_FIRST(&pool->mem_list)->len : 0,
	};
	if (port_cause(&circumstances, cause, sizeof(cause)))
		port_fail(error, port, 0, "%s", cause);
}

static int prepare(
	struct port *port, const struct steer_config *steer, char error[static PORT_ERROR_SIZE])
{
	char foreign[STEER_NAME_SIZE];
	int result = steer_load(true, steer, &port->steering, &port->kept);
	if (result == 0)
		result = steer_guard_open(port->kept.program, &port->guard);
	if (result) {
		on_interface_fail(error, port, result, "");
		find_cause(port, nullptr, error);
		return result;
	}
	// Later, the process may not look at a predecessor's program. `make` reports a failure.
	steer_take_over(port->config->target, &port->kept, foreign);
	return 0;
}

// ---- opening ----

// The port serves each queue that the interface receives on. What comes in on a queue without an
// AF_XDP socket would go to the kernel.
static int choose_queues(
	struct port *port, struct interface_facts *facts, char error[static PORT_ERROR_SIZE])
{
	// Under XDP, virtio_net refuses other channels, and counts the program's queues as
	// channels. A change of channels resets other NICs anyway.
	if (interface_queues_plan(facts, port->queues).channels)
		steer_detach(port->config->target, &port->kept);
	const int result = sit_on(port, facts, error);
	if (result)
		return result;
	nic_queues_save(facts);
	const unsigned queues = nic_queues_arrange(facts, port->queues, port->warning);
	if (queues > PORT_QUEUES_MAX)
		return port_fail(error, port, -EINVAL,
			"%s. af_xdp serves up to %d queues; set port = af_packet:%s", port->warning,
			PORT_QUEUES_MAX, facts->name);
	port->queues = (uint16_t)queues;
	return 0;
}

// Tells if VLAN interfaces get frames from the interface. Those on a bond may come later.
static bool carries_vlans(const struct interface_facts *facts)
{
	struct interface_filters filters;
	return interface_is_bonded(facts) ||
	       (interface_filters_ask((uint32_t)facts->index, true, &filters) == 0 &&
		       memchr(filters.vlans, 1, sizeof(filters.vlans)));
}

// XDP does not see a tag that the NIC has removed. So an answer in its request's buffer would leave
// without one.
static void keep_tags(struct port *port, const struct interface_facts *facts)
{
	if (!carries_vlans(facts))
		return;
	const int result = interface_keep_vlan_tags(facts->name);
	if (result)
		snprintf(port->warning, sizeof(port->warning),
			"the NIC removes VLAN tags, and switching that off has failed: %s; if "
			"clients come by a VLAN, name that VLAN's interface as the port",
			strerror(-result));
}

static int make(struct port *port, char error[static PORT_ERROR_SIZE])
{
	char foreign[STEER_NAME_SIZE] = "", arguments[DEVICE_ARGUMENTS_SIZE];
	struct interface_facts facts;
	int result = sit_on(port, &facts, error);
	if (result)
		return result;
	result = steer_take_over(port->config->target, &port->kept, foreign);
	if (result)
		return on_interface_fail(error, port, result, foreign);
	result = choose_queues(port, &facts, error);
	if (result)
		return result;
	keep_tags(port, &facts);
	// Busy polling of the socket would move the kernel's share of receiving into our poll at
	// the price of a system call per empty poll; softirq does it for us instead.
	snprintf(arguments, sizeof(arguments),
		"iface=%s,start_queue=0,queue_count=%u,busy_budget=0", port->config->target,
		port->queues);
	port_calls_combine(true);
	result = device_add(port, "net_af_xdp", arguments, error);
	port_calls_combine(false);
	return result;
}

static int attach(struct port *port, char error[static PORT_ERROR_SIZE])
{
	char foreign[STEER_NAME_SIZE];
	struct interface_facts facts;
	const int result = steer_attach(port->config->target, &port->kept, foreign);
	if (result >= 0)
		return 0;
	port->refused = (result == -EINVAL || result == -EOPNOTSUPP || result == -ERANGE) &&
			interface_facts(port->config->target, &facts) == 0;
	if (!port->refused)
		return on_interface_fail(error, port, result, foreign);
	const struct interface_verdict doubt = interface_predict_xdp(&facts);
	if (doubt.judgement == INTERFACE_REFUSED)
		return port_fail(error, port, result, "%s", doubt.text);
	return port_fail(error, port, result, "the driver refuses XDP: %s",
		steer_refusal()[0] ? steer_refusal() : "\"dmesg\" may say why");
}

// The driver opens a queue's socket when the queue is set up, and leaves it open if it fails.
static int receive(
	struct port *port, uint16_t queue, uint16_t size, char error[static PORT_ERROR_SIZE])
{
	struct descriptors before;
	descriptors_note(&before);
	port_frames_add(port->pools[queue]);
	const int result = device_receive(port, queue, size, error);
	port_frames_add(nullptr);
	const int socket = descriptors_new(&before, DESCRIPTOR_XDP, 0);
	port->wake[queue] = wake_by(socket);
	stall_find(&port->stall[queue], socket);
	port->zero_copy |= (uint64_t)xdp_is_zero_copy(socket) << queue;
	if (result == 0 && socket < 0)
		return port_fail(
			error, port, -ENOENT, "the AF_XDP socket was not found; is /proc mounted?");
	if (result)
		find_cause(port, port->pools[queue], error);
	return result;
}

static bool holds(const struct port *port, unsigned mtu)
{
	const struct footprint_port shape = {.type = CONFIG_PORT_AF_XDP, .mtu = mtu};
	return footprint_room(&shape) <= rte_pktmbuf_data_room_size(port->pools[0]);
}

// The program comes first, because some drivers give zero copy only to a NIC that has one.
static int start(struct port *port, char error[static PORT_ERROR_SIZE])
{
	int result = attach(port, error);
	if (result == 0)
		result = device_start(port, PORT_FRAMES_DRIVER, receive, error);
	if (result)
		return result;
	on_interface_find_limit(port, holds);
	for (uint16_t q = 0; result == 0 && q < port->queues; q++)
		result = steer_add_socket(&port->kept, q, port->wake[q].fd);
	return result ? on_interface_fail(error, port, result, "") : 0;
}

// ---- closing ----

// The driver of DPDK 22.11 closes the first queue's socket at most, and never unmaps the rings that
// it shares with the kernel. The socket would go on holding the interface's queue.
static void close_sockets(struct port *port)
{
	struct descriptors_socket sockets[PORT_QUEUES_MAX] = {0};
	const uint16_t queues = port->made ? port->queues : 0;
	char name[INTERFACE_NAME_SIZE];
	if (on_interface_is_renamed(port, name))
		steer_detach(name, &port->kept);
	if (port->made)
		port->hold = xdp_hold_of(port);
	for (uint16_t q = 0; q < queues; q++)
		sockets[q] = descriptors_socket(port->wake[q].fd);
	device_remove(port);
	for (uint16_t q = 0; q < queues; q++)
		descriptors_socket_end(&sockets[q]);
}

static bool release(struct port *port)
{
	return xdp_hold_wait(&port->hold);
}

// ---- while it serves ----

// AF_XDP has no getsockname. It refuses a send that may block with EOPNOTSUPP, but first checks
// the binding (xsk_sendmsg). SO_ERROR would tell only the first caller.
static bool is_unbound(int socket)
{
	return sendto(socket, nullptr, 0, 0, nullptr, 0) < 0 && errno == ENXIO;
}

// A NIC's RSS table keeps packets from further queues (nic_queues.h).
static bool has_more_queues(const struct port *port)
{
	struct interface_facts facts;
	return !port->card && interface_facts(port->kernel_interface, &facts) == 0 &&
	       interface_receive_queues(&facts) > port->queues;
}

static struct port_fault find_fault(struct port *port, unsigned looks)
{
	struct port_fault fault = {};
	bool stalls = false;
	for (uint16_t q = 0; looks & PORT_LOOK_RINGS && q < port->queues; q++)
		stalls |= stall_look(&port->stall[q]);
	if (stalls || looks & PORT_LOOK_DEVICE)
		fault = on_interface_fault(port, is_unbound);
	if (fault.degree != LIFE_FINE)
		return fault;
	if (looks & PORT_LOOK_SETTINGS && has_more_queues(port))
		return (struct port_fault){LIFE_IMPAIRED, "its interface has got more queues"};
	if (stalls && interface_has_carrier(port->kernel_interface)) // else opening does not help
		return (struct port_fault){LIFE_STALLED,
			"the kernel no longer accepts packets from this port; opening it again"};
	return fault;
}

static bool follow(struct port *port, unsigned looks, char notice[static PORT_ERROR_SIZE])
{
	char foreign[STEER_NAME_SIZE];
	if (looks & PORT_LOOK_SETTINGS)
		on_interface_tell_attached(
			port, steer_attach(port->config->target, &port->kept, foreign), notice);
	return false;
}

// The port does not follow an MTU that nic_queues_keep_mtu is about to lower.
static int check_mtu(const struct port *port, uint16_t mtu, char error[static PORT_ERROR_SIZE])
{
	struct interface_facts facts;
	if (interface_facts(port->kernel_interface, &facts) == 0 && interface_xdp_mtu(&facts) < mtu)
		return -EAGAIN;
	return on_interface_check_mtu(port, mtu, error);
}

const struct port_kind port_af_xdp = {
	.name = "af_xdp",
	.has_kernel = true,
	.on_interface = true,
	.lends_pool = true,
	.steering = STEERING_BY_ETHTOOL,
	.check = check,
	.is_missing = on_interface_is_missing,
	.prepare = prepare,
	.make = make,
	.start = start,
	.close = close_sockets,
	.release = release,
	.fault = find_fault,
	.follow = follow,
	.check_mtu = check_mtu,
};
