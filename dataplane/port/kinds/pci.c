// SPDX-License-Identifier: BSD-3-Clause
// A port on a PCI NIC that DPDK drives; see pci.h.

#include "dataplane/port/kinds/pci.h"

#include "dataplane/port/eal.h"
#include "dataplane/port/kinds/device.h"
#include "dataplane/port/kinds/fallback.h"
#include "dataplane/port/kinds/table.h"
#include "dataplane/port/port_error.h"
#include "dataplane/steering/rss.h"
#include "lib/host/interface.h"
#include "lib/host/interface_link.h"

#include <rte_dev.h>
#include <rte_ethdev.h>
#include <rte_flow.h>

#include <errno.h>
#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

// ---- resets ----

enum health : uint8_t {
	HEALTHY,
	RECOVERING, // the driver is recovering from an error: do not stop the device
	RESET,      // the driver has reported a reset, or the end of a recovery
};

static _Atomic enum health health[RTE_MAX_ETHPORTS]; // drivers' threads: w, main: rw

static int note_event(uint16_t id, enum rte_eth_event_type event, void *context, void *details)
{
	(void)context;
	(void)details;
	// Even a successful recovery replaces the descriptors of the interrupts.
	health[id] = event == RTE_ETH_EVENT_ERR_RECOVERING ? RECOVERING : RESET;
	return 0;
}

// Subscribes to the device's events. DPDK ignores a second subscription.
static int follow_events(uint16_t id)
{
	static const enum rte_eth_event_type events[] = {RTE_ETH_EVENT_INTR_RESET,
		RTE_ETH_EVENT_ERR_RECOVERING, RTE_ETH_EVENT_RECOVERY_SUCCESS,
		RTE_ETH_EVENT_RECOVERY_FAILED, RTE_ETH_EVENT_INTR_RMV};
	int result = 0;
	health[id] = HEALTHY;
	for (size_t i = 0; result == 0 && i < RTE_DIM(events); i++)
		result = rte_eth_dev_callback_register(id, events[i], note_event, NULL);
	return result;
}

bool pci_is_healthy(const struct port *port)
{
	return health[port->id] == HEALTHY;
}

struct port_fault pci_fault(struct port *port, unsigned looks)
{
	static const char *const faults[] = {
		[NIC_STALL_SENDS_NOTHING] =
			"the NIC sends nothing although its link is up; opening it again",
		[NIC_STALL_NO_FIRMWARE] = "the NIC's firmware does not answer; opening it again",
		[NIC_STALL_QUEUE_HANGS] = "a transmit queue of the NIC hangs; opening it again",
		[NIC_STALL_RECEIVE_HANGS] = "a receive queue of the NIC hangs; opening it again",
	};
	struct port_fault fault = {};
	if (health[port->id] == RESET)
		fault.text = "the NIC was reset; opening it again";
	else if (looks & PORT_LOOK_DEVICE && pci_is_healthy(port))
		fault.text = faults[nic_stall_look(&port->nic_stall, port->id, port->driver)];
	fault.degree = fault.text ? LIFE_BROKEN : LIFE_FINE;
	return fault;
}

// ---- the device ----

// Chooses the advice for a failed probe. `words` is DPDK's log.
static const char *advise(const struct port *port, const char *words)
{
	if (port->config->bifurcated)
		return "Install librte-net-mlx5, load the module mlx5_ib, and allow the devices in "
		       "/dev/infiniband";
	if (strstr(words, "DDP"))
		return "Put its DDP package, uncompressed, at "
		       "/lib/firmware/updates/intel/ice/ddp/ice.pkg";
	if (strstr(words, "DMA"))
		return "The IOMMU did not map the relay's memory. Reserve hugepages and grant "
		       "CAP_IPC_LOCK";
	return "Bind its whole IOMMU group to vfio-pci (dpdk-devbind.py -s) and install its "
	       "librte-net package";
}

const char *pci_arguments(const struct config_port *config)
{
	char path[80];
	snprintf(path, sizeof(path), "/sys/bus/pci/drivers/mlx5_core/%.31s", config->target);
	glob_t paths = {0};
	const bool mlx5 = glob(path, 0, NULL, &paths) == 0;
	globfree(&paths);
	// From 8 queues on, mlx5 copies small packets into its send ring, which nothing wipes.
	return mlx5 ? "txq_inline_max=0" : "";
}

static int probe(struct port *port, char error[static PORT_ERROR_SIZE])
{
	uint16_t id;
	snprintf(port->device, sizeof(port->device), "%.31s", port->config->target);
	if (device_find(port->device, &id) == 0)
		return 0;
	eal_clear_log();
	if (rte_eal_hotplug_add("pci", port->device, pci_arguments(port->config)) == 0)
		return 0;
	char words[640];
	eal_read_log_tail(words, sizeof(words));
	return port_fail(error, port, -ENODEV, "DPDK cannot drive this NIC. %s, or use af_xdp%s%s",
		advise(port, words), words[0] ? "; DPDK says: " : "", words);
}

static bool is_missing(const struct port *port)
{
	char path[64];
	snprintf(path, sizeof(path), "/sys/bus/pci/devices/%.31s", port->config->target);
	return access(path, F_OK) != 0;
}

void pci_close(struct port *port)
{
	if (!port->made)
		return;
	rte_eth_dev_close(port->id);
	rte_eal_hotplug_remove("pci", port->device);
}

// Replaces the device by a fresh one, because drivers do not undo a failed start.
static int probe_again(struct port *port, char error[static PORT_ERROR_SIZE])
{
	pci_close(port);
	int result = probe(port, error);
	if (result == 0)
		result = device_find(port->device, &port->id);
	port->made = result == 0;
	return result;
}

// Recognises the driver of e1000 and e1000e. It reports two queues but receives on one, and it
// delays interrupts by up to 17 ms.
static bool is_e1000(const struct port *port)
{
	return strcmp(port->driver, "net_e1000_em") == 0;
}

static void take_limits(struct port *port, const struct rte_eth_dev_info *info)
{
	uint16_t most = (uint16_t)RTE_MIN(info->max_rx_queues, info->max_tx_queues);
	if (is_e1000(port))
		most = 1;
	// The buffers of e1000 are powers of two, so it would split a jumbo frame.
	port->mtu_max =
		is_e1000(port) ? RTE_ETHER_MTU : (uint16_t)RTE_MIN(info->max_mtu, PORT_MTU_MAX);
	if (port->config->queues == 0 && most > 0 && port->queues > most)
		port->queues = most;
}

int pci_make(struct port *port, char error[static PORT_ERROR_SIZE])
{
	int result = probe(port, error);
	if (result == 0)
		result = device_take(port, take_limits, error);
	// A wire's checksums are whole. A hypervisor may hand over only the pseudo-header's sum.
	port->checksums_whole = !strstr(port->driver, "virtio") && !strstr(port->driver, "vmxnet");
	return result;
}

int pci_check_mtu(const struct port *port, uint16_t mtu, char error[static PORT_ERROR_SIZE])
{
	if (mtu <= port->mtu_max)
		return 0;
	snprintf(error, PORT_ERROR_SIZE, "the NIC takes %u at most", port->mtu_max);
	return -EMSGSIZE;
}

// ---- settings ----

struct settings {
	uint16_t queues, mtu;
	bool interrupts;
	bool planned; // with the RSS key of the steering plan
};

// Recognises the driver that does not pass the configuration's MTU to the NIC. The others do not
// get the call, because vmxnet3 starts the device in it.
static bool needs_mtu_call(const struct port *port)
{
	return strcmp(port->driver, "net_ena") == 0;
}

static bool is_igbvf(const struct port *port)
{
	return strcmp(port->driver, "net_e1000_igb_vf") == 0;
}

// If its host does not answer at the probe, igbvf draws a MAC address and reports a link. Only its
// VLAN call reveals the dead mailbox. Linux confirms the removal of VLAN 0, and ignores it. -EINVAL
// is the host's refusal, and so an answer too.
static bool lacks_host(const struct port *port)
{
	const int result = is_igbvf(port) ? rte_eth_dev_vlan_filter(port->id, 0, 0) : 0;
	return result != 0 && result != -EINVAL;
}

static int configure(
	struct port *port, const struct settings *settings, char error[static PORT_ERROR_SIZE])
{
	struct rte_eth_conf configuration = {.rxmode.mtu = settings->mtu,
		.intr_conf = {.rxq = settings->interrupts, .rmv = port->config->bifurcated}};
	struct rte_eth_dev_info info;
	eal_clear_log();
	int result = rte_eth_dev_info_get(port->id, &info);
	if (result)
		return port_fail_device(error, port, result, "querying the device");
	// Without isolated mode, the start would take all of the interface's traffic, also SSH.
	if (info.if_index && !port->config->bifurcated)
		return port_fail(error, port, -EBUSY,
			"the NIC has got a kernel interface since the start; restart "
			"relay-dataplane");
	struct rte_flow_error details;
	result = port->config->bifurcated ? rte_flow_isolate(port->id, 1, &details) : 0;
	if (result)
		return port_fail_device(error, port, result, "leaving other traffic to the kernel");
	port->queues = settings->queues;
	port->mtu = settings->mtu;
	port->ways.planned = settings->planned;
	// This driver cannot switch its VLAN filter on later, and DPDK adds no VLAN without that.
	// With the first VLAN, its host begins to strip tags (igb_set_vf_vlan_msg in Linux).
	if (is_igbvf(port)) {
		configuration.rxmode.offloads |= RTE_ETH_RX_OFFLOAD_VLAN_FILTER;
		port->vlan_reported = true;
	}
	// virtio without RSS refuses that mode. Its host spreads the packets.
	const uint64_t hashes = rss_plain_types(&info);
	if (settings->planned) {
		rss_configure(&configuration, &port->ways.plan, &info);
	} else if (port->queues > 1 && hashes) {
		configuration.rxmode.mq_mode = RTE_ETH_MQ_RX_RSS;
		configuration.rx_adv_conf.rss_conf.rss_hf = hashes;
	}
	rss_list_spread_ports(&port->ways.tcp, configuration.rx_adv_conf.rss_conf.rss_hf,
		settings->planned ? &port->ways.plan : NULL);
	result = rte_eth_dev_configure(port->id, port->queues, port->queues, &configuration);
	if (result == 0 && port->mtu != RTE_ETHER_MTU && needs_mtu_call(port))
		result = rte_eth_dev_set_mtu(port->id, port->mtu);
	if (result == 0 && lacks_host(port))
		return port_fail(error, port, -EHOSTDOWN,
			"the virtual function's host does not answer; set the physical function "
			"up");
	// Earlier events do not count: iavf gets more queues by a reset, and reports that too.
	if (result == 0)
		result = follow_events(port->id);
	return result ? port_fail_device(error, port, result, "configuring its queues") : 0;
}

// Steps to the next best settings. Returns false if none are left.
static bool lower(
	struct settings *settings, const struct settings *wanted, const struct config_port *config)
{
	if (settings->interrupts) {
		settings->interrupts = false;
		return true;
	}
	settings->interrupts = wanted->interrupts;
	if (settings->planned) {
		settings->planned = false;
		return true;
	}
	if (config->queues == 0 && settings->queues > 1) {
		// ixgbevf and vmxnet3 accept only powers of two.
		settings->queues = (uint16_t)rte_align32prevpow2(settings->queues - 1u);
		return true;
	}
	// mlx5 of DPDK 24.11 would give the lower MTU to the kernel's interface.
	if (settings->mtu == RTE_ETHER_MTU || config->bifurcated)
		return false;
	// ixgbevf reports jumbo frames, and does not start if its host has none.
	*settings = *wanted;
	settings->mtu = RTE_ETHER_MTU;
	return true;
}

// Finds each queue's interrupt. A shared one is of no use, because one worker would switch it off
// while another sleeps.
static void find_interrupts(struct port *port)
{
	struct wake found[PORT_QUEUES_MAX];
	for (uint16_t q = 0; q < port->queues; q++) {
		found[q] = port->wake[q];
		wake_find_interrupt(&found[q], port->id, q);
	}
	for (uint16_t q = 0; q < port->queues; q++) {
		unsigned users = 0;
		for (uint16_t other = 0; other < port->queues; other++)
			users += found[other].fd == found[q].fd;
		if (users == 1)
			port->wake[q] = found[q];
	}
}

// Writes the port's warning. `refusal` is the message of the first attempt; "": that one worked.
static void warn(struct port *port, const char *refusal)
{
	unsigned interrupts = 0;
	for (uint16_t q = 0; q < port->queues; q++)
		interrupts += port->wake[q].kind == WAKE_INTERRUPT;
	const char *reason = strstr(refusal, ": "); // behind the port's name
	const bool naps = port->sleeps && interrupts < port->queues;
	if (reason || naps)
		snprintf(port->warning, sizeof(port->warning),
			"the NIC runs with queues=%u%s%s%.240s", port->queues,
			naps ? " and lacks an interrupt for each queue, so idle workers poll with "
			       "pauses"
			     : "",
			reason ? ". It refused better settings" : "", reason ? reason : "");
}

static uint16_t receive_size(const struct port *port)
{
	const uint16_t size = port->deep_rings ? PORT_DESCRIPTORS_DEEP : PORT_DESCRIPTORS;
	return strcmp(port->driver, "net_vmxnet3") == 0 ? size / 2 : size; // it fills two rings
}

int pci_start(struct port *port, char error[static PORT_ERROR_SIZE])
{
	const struct settings wanted = {
		port->queues, port->mtu, port->sleeps && !is_e1000(port), port->ways.planned};
	struct settings settings = wanted;
	char refusal[PORT_ERROR_SIZE] = "";
	for (;;) {
		int result = configure(port, &settings, error);
		if (result == 0)
			result = device_run(port, receive_size(port), device_receive, error);
		if (result == 0)
			break;
		if (!refusal[0])
			snprintf(refusal, sizeof(refusal), "%s", error);
		if (result == -EHOSTDOWN || !lower(&settings, &wanted, port->config) ||
			probe_again(port, error) != 0) {
			port->mtu = wanted.mtu; // for a later attempt
			return result;
		}
	}
	error[0] = '\0';
	port->mtu_limit = port->mtu;
	if (settings.interrupts)
		find_interrupts(port);
	warn(port, refusal);
	nic_stall_begin(&port->nic_stall, port->id, port->driver, port->queues);
	if (!port->config->bifurcated)
		multicast_begin(&port->multicast, port->id);
	return 0;
}

// ---- a NIC that the relay has alone ----

// The kind of a missing NIC is unknown, so its port begins as one for vfio. DPDK must not probe a
// bifurcated NIC for such a port.
static int check(struct port *port, char error[static PORT_ERROR_SIZE])
{
	if (!fallback_is_bifurcated(port->config->target))
		return 0;
	return port_fail(error, port, -ERESTART, "its NIC has come with a driver of the kernel");
}

static void tell_refused(const struct port *port, const char *what, const char *effect,
	char notice[static PORT_ERROR_SIZE])
{
	snprintf(notice, PORT_ERROR_SIZE,
		"the NIC did not take %s of %s, so %s. If it is a virtual function, set \"trust "
		"on\" "
		"for it on the host",
		what, port->kernel_interface, effect);
}

// Gives the NIC the multicast groups, further MAC addresses and VLANs of its TAP.
static bool follow(struct port *port, unsigned, char notice[static PORT_ERROR_SIZE])
{
	struct nic_filters *filters = &port->filters;
	const bool lacked_macs = filters->lacks_macs, lacked_vlans = filters->lacks_vlans;
	const int index = interface_index(port->kernel_interface);
	struct interface_filters wanted;
	if (multicast_follow(&port->multicast, port->id, port->kernel_interface) != 0)
		tell_refused(port, "all multicast groups", "IPv6 may be unreachable", notice);
	if (index <= 0 || interface_filters_ask((uint32_t)index,
				  nic_filters_need_vlans(port->driver), &wanted) != 0)
		return false;
	nic_filters_follow(filters, port->id, port->mac, &wanted);
	// The status warns of these two as well, so the notice of the multicast groups goes first.
	if (!notice[0] && filters->lacks_macs && !lacked_macs)
		tell_refused(port, "all MAC addresses", "some are unreachable", notice);
	if (!notice[0] && filters->lacks_vlans && !lacked_vlans)
		tell_refused(port, "all VLANs", "some are unreachable", notice);
	return false;
}

const struct port_kind port_pci = {
	.name = "pci",
	.on_bus = true,
	.check = check,
	.is_missing = is_missing,
	.make = pci_make,
	.start = pci_start,
	.close = pci_close,
	.fault = pci_fault,
	.is_healthy = pci_is_healthy,
	.has_link = device_has_link,
	.follow = follow,
	.check_mtu = pci_check_mtu,
	.bus_arguments = pci_arguments,
};
