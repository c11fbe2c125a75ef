// SPDX-License-Identifier: BSD-3-Clause
// See port_pci.h.

#include "dataplane/port/kinds/pci.h"

#include "dataplane/port/eal.h"
#include "dataplane/port/kinds/bifurcated.h"
#include "dataplane/port/port_error.h"
#include "dataplane/steering/rss.h"

#include <rte_dev.h>
#include <rte_ethdev.h>

#include <errno.h>
#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

// ---- resets ----

static _Atomic enum port_health health[RTE_MAX_ETHPORTS]; // drivers' threads: w, main: rw

static int note_event(uint16_t id, enum rte_eth_event_type event, void *context, void *details)
{
	(void)context;
	(void)details;
	// Even a successful recovery replaces the descriptors of the interrupts.
	health[id] = event == RTE_ETH_EVENT_ERR_RECOVERING ? PORT_RECOVERING : PORT_RESET;
	return 0;
}

// Subscribes to the device's events. DPDK ignores a second subscription.
static int follow_events(uint16_t id)
{
	static const enum rte_eth_event_type events[] = {RTE_ETH_EVENT_INTR_RESET,
		RTE_ETH_EVENT_ERR_RECOVERING, RTE_ETH_EVENT_RECOVERY_SUCCESS,
		RTE_ETH_EVENT_RECOVERY_FAILED, RTE_ETH_EVENT_INTR_RMV};
	int result = 0;
	health[id] = PORT_HEALTHY;
	for (size_t i = 0; result == 0 && i < RTE_DIM(events); i++)
		result = rte_eth_dev_callback_register(id, events[i], note_event, NULL);
	return result;
}

enum port_health port_pci_health(const struct port *port)
{
	if (port->away)
		return PORT_AWAY;
	return port->config->type == CONFIG_PORT_PCI ? health[port->id] : PORT_HEALTHY;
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

const char *port_pci_arguments(const struct config_port *config)
{
	char path[80];
	snprintf(path, sizeof(path), "/sys/bus/pci/drivers/mlx5_core/%.31s", config->target);
	glob_t paths = {0};
	const bool mlx5 = glob(path, 0, NULL, &paths) == 0;
	globfree(&paths);
	// From 8 queues on, mlx5 copies small packets into its send ring, which nothing wipes.
	return mlx5 ? "txq_inline_max=0" : "";
}

int port_pci_probe(struct port *port, char error[static PORT_ERROR_SIZE])
{
	uint16_t id;
	snprintf(port->device, sizeof(port->device), "%.31s", port->config->target);
	if (rte_eth_dev_get_port_by_name(port->device, &id) == 0)
		return 0;
	eal_clear_log();
	if (rte_eal_hotplug_add("pci", port->device, port_pci_arguments(port->config)) == 0)
		return 0;
	char words[640];
	eal_read_log_tail(words, sizeof(words));
	return port_fail(error, port, -ENODEV, "DPDK cannot drive this NIC. %s, or use af_xdp%s%s",
		advise(port, words), words[0] ? "; DPDK says: " : "", words);
}

bool port_pci_is_missing(const struct port *port)
{
	char path[64];
	snprintf(path, sizeof(path), "/sys/bus/pci/devices/%.31s", port->config->target);
	return access(path, F_OK) != 0;
}

// Replaces the device by a fresh one, because drivers do not undo a failed start.
static int probe_again(struct port *port, char error[static PORT_ERROR_SIZE])
{
	rte_eth_dev_close(port->id);
	rte_eal_hotplug_remove("pci", port->device);
	int result = port_pci_probe(port, error);
	if (result == 0)
		result = rte_eth_dev_get_port_by_name(port->device, &port->id);
	port->made = result == 0;
	return result;
}

// Recognises the driver of e1000 and e1000e. It reports two queues but receives on one, and it
// delays interrupts by up to 17 ms.
static bool is_e1000(const struct port *port)
{
	return strcmp(port->driver, "net_e1000_em") == 0;
}

void port_pci_take_limits(struct port *port, const struct rte_eth_dev_info *info)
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
	result = port->config->bifurcated ? port_bifurcated_isolate(port, error) : 0;
	if (result)
		return result;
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

int port_pci_start(struct port *port, int (*start)(struct port *, char[static PORT_ERROR_SIZE]),
	char error[static PORT_ERROR_SIZE])
{
	const struct settings wanted = {
		port->queues, port->mtu, port->sleeps && !is_e1000(port), port->ways.planned};
	struct settings settings = wanted;
	char refusal[PORT_ERROR_SIZE] = "";
	for (;;) {
		int result = configure(port, &settings, error);
		if (result == 0)
			result = start(port, error);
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
	if (settings.interrupts)
		find_interrupts(port);
	warn(port, refusal);
	nic_stall_begin(&port->nic_stall, port->id, port->driver, port->queues);
	if (!port->config->bifurcated)
		multicast_begin(&port->multicast, port->id);
	return 0;
}
