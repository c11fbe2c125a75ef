// SPDX-License-Identifier: BSD-3-Clause
// See port_kernel.h.

#include "dataplane/port/kinds/on_interface.h"

#include "dataplane/port/buffer.h"
#include "dataplane/port/interface.h"
#include "dataplane/port/interface_link.h"
#include "dataplane/port/nic_queues.h"
#include "dataplane/port/kinds/port_cause.h"
#include "dataplane/port/port_error.h"
#include "ebpf/load.h"
#include "lib/config/footprint.h"
#include "lib/log/shell_word.h"

#include <rte_ethdev.h>
#include <rte_mempool.h>

#include <linux/if_packet.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/utsname.h>

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

bool port_sits_on_interface(const struct config_port *config)
{
	return config->type == CONFIG_PORT_AF_XDP || config->type == CONFIG_PORT_AF_PACKET;
}

// Reads the interface's facts and has them judged.
static int sit_on(
	struct port *port, struct interface_facts *facts, char error[static PORT_ERROR_SIZE])
{
	bool xdp = port->config->type == CONFIG_PORT_AF_XDP;
	int result = interface_facts(port->config->target, facts);
	if (result == -ENODEV)
		return port_fail(error, port, result,
			"no such interface; \"ip link\" lists the interfaces of this network "
			"namespace");
	if (result)
		return port_fail(error, port, result, "querying the kernel about the interface: %s",
			strerror(-result));
	struct interface_verdict verdict = interface_verdict(
		facts, xdp ? INTERFACE_AF_XDP : INTERFACE_AF_PACKET, port->config->queues);
	if (verdict.judgement == INTERFACE_DOWN)
		return port_fail(error, port, -ENETDOWN, "%s", verdict.text);
	if (verdict.judgement == INTERFACE_REFUSED)
		return port_fail(error, port, -EINVAL, "%s", verdict.text);
	if (verdict.judgement == INTERFACE_WARNING)
		memcpy(port->warning, verdict.text, sizeof(port->warning));
	// The configuration may have an alternative name of it, routes never do.
	memcpy(port->kernel_interface, facts->name, sizeof(port->kernel_interface));
	port->interface_index = facts->index;
	port->has_kernel = true;
	port->card = xdp && interface_is_nic(facts);
	port->mtu = (uint16_t)facts->mtu;
	return 0;
}

int port_kernel_check(struct port *port, char error[static PORT_ERROR_SIZE])
{
	struct interface_facts facts;
	return sit_on(port, &facts, error);
}

static int fail_steer(char error[static PORT_ERROR_SIZE], const struct port *port, int result,
	const char *foreign)
{
	if (result == -EADDRINUSE)
		return port_fail(error, port, result,
			"another relay-dataplane serves this interface; stop it first");
	if (result == -EBUSY)
		return port_fail(error, port, result,
			"%s%.15s%s is attached to the interface, and does not belong "
			"to the relay; remove it (\"ip link set %s xdp off\", the same with "
			"xdpgeneric, or \"tc qdisc del "
			"dev %s clsact\") or choose another port type",
			foreign[0] ? "the program \"" : "a program", foreign,
			foreign[0] ? "\"" : "", SHELL_WORD(port->config->target),
			SHELL_WORD(port->config->target));
	if (result == -EPERM || result == -EACCES)
		return port_fail(error, port, result,
			"the kernel refused to load the steering program: %s; run as root "
			"(CAP_NET_ADMIN, CAP_NET_RAW, CAP_BPF and CAP_SYS_ADMIN)",
			strerror(-result));
	return port_fail(error, port, result, "steering program: %s", strerror(-result));
}

// The port serves each queue that the interface receives on. What comes in on a queue without an
// AF_XDP socket would go to the kernel.
static int choose_queues(struct port *port, char error[static PORT_ERROR_SIZE])
{
	// Read anew, because virtio_net counts the queues of a stale XDP program as channels.
	struct interface_facts facts;
	const int result = sit_on(port, &facts, error);
	if (result)
		return result;
	const unsigned queues = nic_queues_arrange(&facts, port->queues, port->warning);
	if (queues > PORT_QUEUES_MAX)
		return port_fail(error, port, -EINVAL,
			"%s. af_xdp serves up to %d queues; set port = af_packet:%s", port->warning,
			PORT_QUEUES_MAX, facts.name);
	port->queues = (uint16_t)queues;
	return 0;
}

static int af_xdp_arguments(struct port *port, char arguments[static PORT_ARGUMENTS_SIZE],
	char error[static PORT_ERROR_SIZE])
{
	char foreign[STEER_NAME_SIZE] = "";
	steer_detach_kept(port->config->target, &port->kept);
	int result = steer_detach_stale(port->config->target, foreign);
	if (result == -EPERM && port->inherits) // the process may no longer ask for its name
		result = -EBUSY;
	if (result < 0)
		return fail_steer(error, port, result, foreign);
	result = choose_queues(port, error);
	if (result)
		return result;
	// The program file is opened by the driver when queues are set up; /proc/self/fd names it.
	result =
		port->inherits ? steer_pass_file(port->program) : steer_program_file(port->program);
	if (result < 0)
		return fail_steer(error, port, result, "");
	port->program_file = result;
	// Busy polling of the socket would move the kernel's share of receiving into our poll at
	// the price of a system call per empty poll; softirq does it for us instead.
	snprintf(arguments, PORT_ARGUMENTS_SIZE,
		"iface=%s,start_queue=0,queue_count=%u,xdp_prog=%s,busy_budget=0",
		port->config->target, port->queues, port->program);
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

static int af_packet_arguments(struct port *port, char arguments[static PORT_ARGUMENTS_SIZE],
	char error[static PORT_ERROR_SIZE])
{
	port->frame_size = footprint_packet_frame(port->mtu);
	port->vlan_reported = true;
	const uint32_t frames = packet_ring_frames(port->frame_size, port->queues);
	if (frames == 0)
		return port_fail(error, port, -ENOMEM,
			"CAP_IPC_LOCK is missing, and the rings exceed RLIMIT_MEMLOCK; add the "
			"capability (docker run --cap-add IPC_LOCK) or raise the limit (--ulimit "
			"memlock=-1)");
	snprintf(arguments, PORT_ARGUMENTS_SIZE,
		"iface=%s,qpairs=%u,framesz=%u,blocksz=%u,framecnt=%u", port->config->target,
		port->queues, port->frame_size, block_size(port->frame_size), frames);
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
	nic_queues_save(facts);
	const int result = interface_keep_vlan_tags(facts->name);
	if (result)
		snprintf(port->warning, sizeof(port->warning),
			"the NIC removes VLAN tags, and switching that off has failed: %s; if "
			"clients come by a VLAN, name that VLAN's interface as the port",
			strerror(-result));
}

int port_kernel_arguments(struct port *port, char arguments[static PORT_ARGUMENTS_SIZE],
	char error[static PORT_ERROR_SIZE])
{
	struct interface_facts facts;
	int result = sit_on(port, &facts, error);
	if (result)
		return result;
	if (port->config->type != CONFIG_PORT_AF_XDP)
		return af_packet_arguments(port, arguments, error);
	result = af_xdp_arguments(port, arguments, error);
	if (result == 0)
		keep_tags(port, &facts);
	return result;
}

static int steer_again(const struct port *port)
{
	int sockets[PORT_QUEUES_MAX];
	if (port->config->type == CONFIG_PORT_AF_PACKET)
		return steer_tc_attach_kept(port->config->target, &port->kept);
	for (uint16_t q = 0; q < port->queues; q++)
		sockets[q] = port->wake[q].fd;
	return steer_attach_kept(port->config->target, &port->kept, sockets, port->queues);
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

int port_kernel_steer(
	struct port *port, const struct steer_config *config, char error[static PORT_ERROR_SIZE])
{
	char foreign[STEER_NAME_SIZE] = "";
	int result;
	if (port->inherits && port->config->type == CONFIG_PORT_AF_PACKET)
		discard_early_frames(port);
	if (port->without_program)
		return 0;
	if (port->inherits) {
		result = steer_again(port);
		return result < 0 ? fail_steer(error, port, result, foreign) : 0;
	}
	if (port->config->type == CONFIG_PORT_AF_XDP)
		result = steer_configure(port->config->target, config, &port->steering);
	else
		result = steer_tc_attach(port->config->target, config, &port->steering, foreign);
	if (result == 0 && port->config->type == CONFIG_PORT_AF_XDP)
		result = steer_guard_open(port->config->target, &port->guard);
	if (result == 0)
		result = port->config->type == CONFIG_PORT_AF_XDP
				 ? steer_keep(port->config->target, &port->kept)
				 : steer_tc_keep(port->config->target, &port->kept);
	return result < 0 ? fail_steer(error, port, result, foreign) : 0;
}

bool port_kernel_has_changed(const struct port *port, bool queues)
{
	struct interface_facts facts;
	if (!port->interface_index)
		return false;
	if (interface_index(port->kernel_interface) != port->interface_index)
		return true;
	// A NIC's RSS table keeps packets from further queues (nic_queues.h).
	return queues && port->config->type == CONFIG_PORT_AF_XDP && !port->card &&
	       interface_facts(port->kernel_interface, &facts) == 0 &&
	       interface_receive_queues(&facts) > port->queues;
}

// AF_XDP has no getsockname. It refuses a send that may block with EOPNOTSUPP, but first checks
// the binding (xsk_sendmsg). SO_ERROR would tell only the first caller.
static bool is_unbound(enum config_port_type type, int fd)
{
	struct sockaddr_ll address = {0};
	socklen_t size = sizeof(address);
	if (type == CONFIG_PORT_AF_XDP)
		return sendto(fd, NULL, 0, 0, NULL, 0) < 0 && errno == ENXIO;
	return getsockname(fd, (struct sockaddr *)&address, &size) == 0 && address.sll_ifindex < 0;
}

bool port_kernel_is_unbound(const struct port *port)
{
	if (!port->started || !port_sits_on_interface(port->config))
		return false;
	for (uint16_t q = 0; q < port->queues; q++)
		if (is_unbound(port->config->type, port->wake[q].fd))
			return true;
	return false;
}

int port_kernel_keep_program(const struct port *port)
{
	const bool xdp = port->config->type == CONFIG_PORT_AF_XDP;
	if (port->kept.program < 0 ||
		!(xdp ? steer_is_missing : steer_tc_is_missing)(port->config->target))
		return 0;
	const int result = steer_again(port);
	return result ? result : 1;
}

int port_kernel_prepare(
	struct port *port, const struct steer_config *config, char error[static PORT_ERROR_SIZE])
{
	if (port->without_program || port->inherits)
		return 0;
	char foreign[STEER_NAME_SIZE];
	// Later, the process may not look at a program that a crash has left.
	if (port->config->type == CONFIG_PORT_AF_XDP)
		steer_detach_stale(port->config->target, foreign);
	const int result = port_load_spare(port, port->config->type, config);
	return result ? fail_steer(error, port, result, "") : 0;
}

int port_load_spare(
	struct port *port, enum config_port_type type, const struct steer_config *config)
{
	const bool xdp = type == CONFIG_PORT_AF_XDP;
	int result = steer_load_spare(xdp, config, &port->steering, &port->kept);
	if (result == 0 && xdp)
		result = steer_guard_open_program(port->kept.program, &port->guard);
	if (result)
		steer_kept_close(&port->kept);
	return result;
}

int port_kernel_explain(const struct port *port, const struct rte_mempool *pool, int result,
	char error[static PORT_ERROR_SIZE])
{
	char cause[PORT_ERROR_SIZE];
	struct utsname system = {0};
	struct rlimit limit = {.rlim_cur = RLIM_INFINITY};
	uname(&system);
	getrlimit(RLIMIT_MEMLOCK, &limit);
	const struct port_circumstances circumstances = {
		.release = system.release,
		.may_lock = port->may_lock,
		.lock_limit = limit.rlim_cur == RLIM_INFINITY ? UINT64_MAX : limit.rlim_cur,
		.locked_bytes = (uint64_t)port->queues * STAILQ_FIRST(&pool->mem_list)->len,
	};
	if (port->config->type != CONFIG_PORT_AF_XDP)
		return port_fail_device(error, port, result, "setting up a receive queue");
	struct interface_facts facts;
	if (interface_facts(port->config->target, &facts) == 0) {
		const struct interface_verdict doubt = interface_predict_xdp(&facts);
		if (doubt.judgement == INTERFACE_REFUSED)
			return port_fail(error, port, result, "%s", doubt.text);
	}
	if (port_cause(&circumstances, cause, sizeof(cause)))
		return port_fail(error, port, result, "%s", cause);
	snprintf(cause, sizeof(cause),
		"the kernel or the driver refuses XDP here, and \"dmesg\" may say why; set port = "
		"af_packet:%.15s. Setting up a receive queue",
		port->config->target);
	return port_fail_device(error, port, result, cause);
}
