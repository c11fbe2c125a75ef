// SPDX-License-Identifier: BSD-3-Clause
// Replaces calls of DPDK, so that the dataplane's one pci port is a modelled NIC. DPDK's null
// device lies below it and answers all other calls. NIC_PROFILE names the profile, and NIC_CABLE
// is the number of an inherited TAP descriptor. After SIGUSR1, the next probe finds another MAC
// address, as if the host of a virtual function had changed it.
#include "tests/nic/cable.h"

#include <rte_dev.h>
#include <rte_eal.h>

#include <dlfcn.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#pragma GCC diagnostic ignored "-Wunused-parameter"

#define REAL(function) ((__typeof__(&(function)))dlsym(RTLD_NEXT, #function))
#define NULL_DEVICE    "net_null0"

// Evaluates an expression while the cable's thread keeps off the NIC.
#define LOCKED(expression)                                                                         \
	({                                                                                         \
		pthread_mutex_lock(&cable.lock);                                                   \
		__auto_type value = (expression);                                                  \
		pthread_mutex_unlock(&cable.lock);                                                 \
		value;                                                                             \
	})

enum { ARGUMENTS_MAX = 128 };

static struct cable cable;
static const struct nic_profile *profile;
static volatile sig_atomic_t renamed;

static void rename_nic(int number)
{
	renamed = 1;
}

// ---- the bus ----

// Keeps DPDK away from the machine's PCI devices.
int rte_eal_init(int argc, char **argv)
{
	static char no_pci[] = "--no-pci", virtual_addresses[] = "--iova-mode=va";
	static char *kept[ARGUMENTS_MAX];
	const char *name = getenv("NIC_PROFILE"), *tap = getenv("NIC_CABLE");
	profile = name ? nic_profile_find(name) : NULL;
	if (!profile || !tap || argc + 3 > ARGUMENTS_MAX ||
		cable_plug(&cable, (int)strtol(tap, NULL, 10)) != 0) {
		fputs("the modelled NIC cannot start; check NIC_PROFILE and NIC_CABLE\n", stderr);
		abort();
	}
	signal(SIGUSR1, rename_nic);
	int count = 0;
	for (int i = 0; i < argc; i++)
		if (strncmp(argv[i], "-a", 2) != 0)
			kept[count++] = argv[i];
	kept[count++] = no_pci;
	kept[count++] = virtual_addresses;
	return REAL(rte_eal_init)(count, kept);
}

int rte_eal_hotplug_add(const char *busname, const char *devname, const char *drvargs)
{
	nic_probe(&cable.nic, profile);
	cable.nic.macs[0].addr_bytes[4] = (uint8_t)renamed;
	return REAL(rte_eal_hotplug_add)("vdev", NULL_DEVICE, "");
}

int rte_eal_hotplug_remove(const char *busname, const char *devname)
{
	LOCKED(cable.started = false);
	return REAL(rte_eal_hotplug_remove)("vdev", NULL_DEVICE);
}

int rte_eth_dev_get_port_by_name(const char *name, uint16_t *port_id)
{
	return REAL(rte_eth_dev_get_port_by_name)(NULL_DEVICE, port_id);
}

// ---- the device and its queues ----

int rte_eth_dev_info_get(uint16_t port_id, struct rte_eth_dev_info *dev_info)
{
	const int result = REAL(rte_eth_dev_info_get)(port_id, dev_info);
	if (result == 0)
		nic_describe(&cable.nic, dev_info);
	return result;
}

int rte_eth_dev_configure(uint16_t port_id, uint16_t nb_rx_queue, uint16_t nb_tx_queue,
	const struct rte_eth_conf *eth_conf)
{
	static const struct rte_eth_conf plain;
	if (nb_rx_queue > CABLE_QUEUES || nb_tx_queue > CABLE_QUEUES)
		return -EINVAL;
	const int result = LOCKED(nic_configure(&cable.nic, nb_rx_queue, eth_conf));
	if (result != 0)
		return result;
	return REAL(rte_eth_dev_configure)(port_id, nb_rx_queue, nb_tx_queue, &plain);
}

int rte_eth_rx_queue_setup(uint16_t port_id, uint16_t rx_queue_id, uint16_t nb_rx_desc,
	unsigned socket_id, const struct rte_eth_rxconf *rx_conf, struct rte_mempool *mb_pool)
{
	cable.queues[rx_queue_id].pool = mb_pool;
	return REAL(rte_eth_rx_queue_setup)(
		port_id, rx_queue_id, nb_rx_desc, socket_id, rx_conf, mb_pool);
}

int rte_eth_dev_start(uint16_t port_id)
{
	const int result = REAL(rte_eth_dev_start)(port_id);
	if (result != 0)
		return result;
	struct rte_eth_fp_ops *bursts = &rte_eth_fp_ops[port_id];
	bursts->rx_pkt_burst = cable_receive;
	bursts->tx_pkt_burst = cable_transmit;
	bursts->rxq.data = bursts->txq.data = cable.handles;
	nic_start(&cable.nic);
	LOCKED(cable.started = true);
	return 0;
}

int rte_eth_dev_rx_intr_ctl_q_get_fd(uint16_t port_id, uint16_t queue_id)
{
	return cable.queues[queue_id].interrupt;
}

int rte_eth_dev_rx_intr_enable(uint16_t port_id, uint16_t queue_id)
{
	return 0;
}

int rte_eth_dev_rx_intr_disable(uint16_t port_id, uint16_t queue_id)
{
	return 0;
}

// ---- filters ----

int rte_eth_macaddr_get(uint16_t port_id, struct rte_ether_addr *mac_addr)
{
	*mac_addr = cable.nic.macs[0];
	return 0;
}

int rte_eth_dev_mac_addr_add(uint16_t port_id, struct rte_ether_addr *mac_addr, uint32_t pool)
{
	return LOCKED(nic_mac_add(&cable.nic, mac_addr));
}

int rte_eth_dev_mac_addr_remove(uint16_t port_id, struct rte_ether_addr *mac_addr)
{
	return LOCKED(nic_mac_remove(&cable.nic, mac_addr));
}

int rte_eth_promiscuous_enable(uint16_t port_id)
{
	return LOCKED(nic_set_promiscuous(&cable.nic, true));
}

int rte_eth_promiscuous_disable(uint16_t port_id)
{
	return LOCKED(nic_set_promiscuous(&cable.nic, false));
}

int rte_eth_dev_get_vlan_offload(uint16_t port_id)
{
	return cable.nic.vlan_offloads;
}

int rte_eth_dev_set_vlan_offload(uint16_t port_id, int offload_mask)
{
	LOCKED(cable.nic.vlan_offloads = offload_mask);
	return 0;
}

int rte_eth_dev_vlan_filter(uint16_t port_id, uint16_t vlan_id, int on)
{
	return LOCKED(nic_vlan_filter(&cable.nic, vlan_id, on));
}

// ---- RSS and flow rules ----

int rte_eth_dev_rss_hash_update(uint16_t port_id, struct rte_eth_rss_conf *rss_conf)
{
	return LOCKED(nic_hash_update(&cable.nic, rss_conf));
}

int rte_eth_dev_rss_hash_conf_get(uint16_t port_id, struct rte_eth_rss_conf *rss_conf)
{
	return nic_hash_query(&cable.nic, rss_conf);
}

int rte_eth_dev_rss_reta_update(
	uint16_t port_id, struct rte_eth_rss_reta_entry64 *reta_conf, uint16_t reta_size)
{
	return LOCKED(nic_table_update(&cable.nic, reta_conf, reta_size));
}

int rte_eth_dev_rss_reta_query(
	uint16_t port_id, struct rte_eth_rss_reta_entry64 *reta_conf, uint16_t reta_size)
{
	return nic_table_query(&cable.nic, reta_conf, reta_size);
}

int rte_flow_validate(uint16_t port_id, const struct rte_flow_attr *attr,
	const struct rte_flow_item pattern[], const struct rte_flow_action actions[],
	struct rte_flow_error *error)
{
	return nic_rule_validate(&cable.nic, pattern, actions);
}

struct rte_flow *rte_flow_create(uint16_t port_id, const struct rte_flow_attr *attr,
	const struct rte_flow_item pattern[], const struct rte_flow_action actions[],
	struct rte_flow_error *error)
{
	return LOCKED(nic_rule_create(&cable.nic, pattern, actions));
}

int rte_flow_destroy(uint16_t port_id, struct rte_flow *flow, struct rte_flow_error *error)
{
	pthread_mutex_lock(&cable.lock);
	nic_rule_destroy(flow);
	pthread_mutex_unlock(&cable.lock);
	return 0;
}
