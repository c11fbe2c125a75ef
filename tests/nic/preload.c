// SPDX-License-Identifier: BSD-3-Clause
// Replaces calls of DPDK, so that the dataplane's pci ports are modelled NICs (bus.h). DPDK's null
// device answers all other calls.
#include "tests/nic/bus.h"
#include "tests/nic/rings.h"

#include <rte_errno.h>

#include <sys/ioctl.h>

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#pragma GCC diagnostic ignored "-Wunused-parameter"

// The NIC of the function's argument port_id.
#define CABLE (*bus_cable(port_id))

// Evaluates an expression while the cable's thread keeps off the NIC.
#define LOCKED(expression)                                                                         \
	({                                                                                         \
		pthread_mutex_lock(&CABLE.lock);                                                   \
		__auto_type value = (expression);                                                  \
		pthread_mutex_unlock(&CABLE.lock);                                                 \
		value;                                                                             \
	})

// ---- the device and its queues ----

// mlx5_dev_configure of DPDK 24.11 gives its MTU to the kernel's interface.
static void set_kernel_mtu(const struct cable *cable)
{
	struct ifreq request = {.ifr_mtu = cable->nic.mtu};
	const int fd = socket(AF_INET, SOCK_DGRAM, 0);
	memcpy(request.ifr_name, cable->interface, IF_NAMESIZE);
	ioctl(fd, SIOCSIFMTU, &request);
	close(fd);
}

int rte_eth_dev_info_get(uint16_t port_id, struct rte_eth_dev_info *dev_info)
{
	const int result = REAL(rte_eth_dev_info_get)(port_id, dev_info);
	if (result != 0 || !bus_cable(port_id))
		return result;
	nic_describe(&CABLE.nic, dev_info);
	// mlx5_dev_infos_get. For a merged device, it is not the bond either (mlx5_ifindex).
	dev_info->if_index = CABLE.kernel < 0 ? 0 : if_nametoindex(CABLE.interface);
	return 0;
}

int rte_eth_dev_configure(uint16_t port_id, uint16_t nb_rx_queue, uint16_t nb_tx_queue,
	const struct rte_eth_conf *eth_conf)
{
	static const struct rte_eth_conf plain;
	if (!bus_cable(port_id))
		return REAL(rte_eth_dev_configure)(port_id, nb_rx_queue, nb_tx_queue, eth_conf);
	if (nb_rx_queue > CABLE_QUEUES || nb_tx_queue > CABLE_QUEUES)
		return -EINVAL;
	const int result = LOCKED(nic_configure(&CABLE.nic, nb_rx_queue, eth_conf));
	if (result != 0)
		return result;
	CABLE.reports_removal = eth_conf->intr_conf.rmv;
	if (CABLE.kernel >= 0)
		set_kernel_mtu(&CABLE);
	return REAL(rte_eth_dev_configure)(port_id, nb_rx_queue, nb_tx_queue, &plain);
}

int rte_eth_rx_queue_setup(uint16_t port_id, uint16_t rx_queue_id, uint16_t nb_rx_desc,
	unsigned socket_id, const struct rte_eth_rxconf *rx_conf, struct rte_mempool *mb_pool)
{
	if (bus_cable(port_id)) {
		CABLE.queues[rx_queue_id].pool = mb_pool;
		rings_set_up(&CABLE.queues[rx_queue_id], nb_rx_desc);
	}
	return REAL(rte_eth_rx_queue_setup)(
		port_id, rx_queue_id, nb_rx_desc, socket_id, rx_conf, mb_pool);
}

int rte_eth_dev_start(uint16_t port_id)
{
	const int result = REAL(rte_eth_dev_start)(port_id);
	if (result != 0 || !bus_cable(port_id))
		return result;
	struct rte_eth_fp_ops *bursts = &rte_eth_fp_ops[port_id];
	bursts->rx_pkt_burst = rings_receive;
	bursts->tx_pkt_burst = rings_transmit;
	bursts->rxq.data = bursts->txq.data = CABLE.handles;
	nic_start(&CABLE.nic);
	LOCKED(CABLE.started = true);
	if (CABLE.nic.profile->resetting == NIC_RESET_BY_TIMER)
		keep_alive_start(&CABLE.keep_alive, &CABLE);
	return 0;
}

int rte_eth_link_get_nowait(uint16_t port_id, struct rte_eth_link *link)
{
	const int result = REAL(rte_eth_link_get_nowait)(port_id, link);
	if (result != 0 || !bus_cable(port_id))
		return result;
	const bool unplugged = bus_is(&CABLE, "unplugged");
	CABLE.held = unplugged || bus_is(&CABLE, "paused");
	if (!CABLE.has_hung && (bus_is(&CABLE, "hangs") || bus_is(&CABLE, "stops"))) {
		CABLE.queues[1].hangs = bus_is(&CABLE, "hangs");
		CABLE.queues[1].is_stopped = bus_is(&CABLE, "stops");
		CABLE.has_hung = true;
		fputs("model: a queue has stopped\n", stderr);
	}
	// mlx5_link_update asks the interface of function 0, also for a merged device.
	if (unplugged || (CABLE.second && !cable_has_link(&CABLE)))
		*link = (struct rte_eth_link){0};
	if (!CABLE.started && CABLE.nic.profile->resetting == NIC_RESET_NO_LINK) // ice_link_update
		*link = (struct rte_eth_link){.link_duplex = RTE_ETH_LINK_FULL_DUPLEX};
	return 0;
}

// If it may wait, i40e_dev_link_update asks the firmware. update_link_aq leaves the link down if
// that fails.
int rte_eth_link_get(uint16_t port_id, struct rte_eth_link *link)
{
	const int result = rte_eth_link_get_nowait(port_id, link);
	if (result == 0 && bus_cable(port_id) && (!CABLE.started || bus_is(&CABLE, "phyless")))
		*link = (struct rte_eth_link){.link_duplex = RTE_ETH_LINK_FULL_DUPLEX};
	return result;
}

// i40e_dev_stats_get and ice_stats_get report what the MAC has sent, and what found no ring.
int rte_eth_stats_get(uint16_t port_id, struct rte_eth_stats *stats)
{
	const int result = REAL(rte_eth_stats_get)(port_id, stats);
	if (result != 0 || !bus_cable(port_id) || bus_is(&CABLE, "uncounted"))
		return result;
	for (unsigned q = 0; q < CABLE_QUEUES; q++)
		stats->opackets += CABLE.queues[q].sent;
	CABLE.of_bmc += bus_is(&CABLE, "bmc");
	stats->opackets += CABLE.of_bmc;
	stats->imissed = CABLE.missed;
	return 0;
}

int rte_eth_dev_rx_intr_ctl_q_get_fd(uint16_t port_id, uint16_t queue_id)
{
	return CABLE.queues[queue_id].interrupt;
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
	if (!bus_cable(port_id))
		return REAL(rte_eth_macaddr_get)(port_id, mac_addr);
	*mac_addr = CABLE.nic.macs[0];
	return 0;
}

int rte_eth_dev_set_mtu(uint16_t port_id, uint16_t mtu)
{
	LOCKED(CABLE.nic.mtu = mtu);
	return 0;
}

int rte_eth_dev_mac_addr_add(uint16_t port_id, struct rte_ether_addr *mac_addr, uint32_t pool)
{
	return LOCKED(nic_mac_add(&CABLE.nic, mac_addr));
}

int rte_eth_dev_mac_addr_remove(uint16_t port_id, struct rte_ether_addr *mac_addr)
{
	return LOCKED(nic_mac_remove(&CABLE.nic, mac_addr));
}

int rte_eth_promiscuous_enable(uint16_t port_id)
{
	return LOCKED(nic_set_promiscuous(&CABLE.nic, true));
}

int rte_eth_promiscuous_disable(uint16_t port_id)
{
	return LOCKED(nic_set_promiscuous(&CABLE.nic, false));
}

int rte_eth_dev_get_vlan_offload(uint16_t port_id)
{
	return CABLE.nic.vlan_offloads;
}

int rte_eth_dev_set_vlan_offload(uint16_t port_id, int offload_mask)
{
	LOCKED(CABLE.nic.vlan_offloads = offload_mask);
	return 0;
}

int rte_eth_dev_vlan_filter(uint16_t port_id, uint16_t vlan_id, int on)
{
	return LOCKED(nic_vlan_filter(&CABLE.nic, vlan_id, on));
}

// ---- RSS and flow rules ----

int rte_eth_dev_rss_hash_update(uint16_t port_id, struct rte_eth_rss_conf *rss_conf)
{
	return LOCKED(nic_hash_update(&CABLE.nic, rss_conf));
}

int rte_eth_dev_rss_hash_conf_get(uint16_t port_id, struct rte_eth_rss_conf *rss_conf)
{
	return nic_hash_query(&CABLE.nic, rss_conf);
}

int rte_eth_dev_rss_reta_update(
	uint16_t port_id, struct rte_eth_rss_reta_entry64 *reta_conf, uint16_t reta_size)
{
	return LOCKED(nic_table_update(&CABLE.nic, reta_conf, reta_size));
}

int rte_eth_dev_rss_reta_query(
	uint16_t port_id, struct rte_eth_rss_reta_entry64 *reta_conf, uint16_t reta_size)
{
	return nic_table_query(&CABLE.nic, reta_conf, reta_size);
}

int rte_flow_validate(uint16_t port_id, const struct rte_flow_attr *attr,
	const struct rte_flow_item pattern[], const struct rte_flow_action actions[],
	struct rte_flow_error *error)
{
	if (!bus_cable(port_id))
		return -ENOSYS;
	return nic_rule_validate(&CABLE.nic, pattern, actions);
}

struct rte_flow *rte_flow_create(uint16_t port_id, const struct rte_flow_attr *attr,
	const struct rte_flow_item pattern[], const struct rte_flow_action actions[],
	struct rte_flow_error *error)
{
	if (bus_is(&CABLE, "refuses")) {
		rte_errno = ENOMEM;
		return NULL;
	}
	if (CABLE.nic.profile->bifurcated && actions[0].type == RTE_FLOW_ACTION_TYPE_RSS)
		return LOCKED(nic_rss_rule_create(&CABLE.nic, pattern, actions));
	return LOCKED(nic_rule_create(&CABLE.nic, pattern, actions));
}

int rte_flow_isolate(uint16_t port_id, int set, struct rte_flow_error *error)
{
	return LOCKED(nic_isolate(&CABLE.nic, CABLE.started, set));
}

int rte_flow_destroy(uint16_t port_id, struct rte_flow *flow, struct rte_flow_error *error)
{
	pthread_mutex_lock(&CABLE.lock);
	nic_rule_destroy(flow);
	pthread_mutex_unlock(&CABLE.lock);
	return 0;
}
