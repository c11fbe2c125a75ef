// SPDX-License-Identifier: BSD-3-Clause
// See nic_filters.h.

#include "dataplane/port/nic_filters.h"

#include <rte_ethdev.h>

#include <errno.h>
#include <string.h>

bool nic_filters_need_vlans(const char *driver)
{
	return strcmp(driver, "net_virtio") == 0 || strcmp(driver, "net_iavf") == 0 ||
	       strcmp(driver, "net_ixgbe_vf") == 0 || strcmp(driver, "net_e1000_igb_vf") == 0;
}

// ---- MAC addresses ----

static unsigned count_macs(const struct interface_filters *filters)
{
	return RTE_MIN(filters->mac_count, (uint32_t)INTERFACE_MACS_MAX);
}

// Returns the address's position, or -1.
static int find_mac(const struct interface_filters *filters, const uint8_t mac[static 6])
{
	for (unsigned i = 0; i < count_macs(filters); i++)
		if (memcmp(filters->macs[i], mac, RTE_ETHER_ADDR_LEN) == 0)
			return (int)i;
	return -1;
}

static int set_mac(uint16_t port, const uint8_t own[static 6], const uint8_t mac[static 6], bool on)
{
	struct rte_ether_addr address;
	if (memcmp(mac, own, RTE_ETHER_ADDR_LEN) == 0)
		return 0;
	memcpy(address.addr_bytes, mac, RTE_ETHER_ADDR_LEN);
	return on ? rte_eth_dev_mac_addr_add(port, &address, 0)
		  : rte_eth_dev_mac_addr_remove(port, &address);
}

static void follow_macs(struct nic_filters *filters, uint16_t port, const uint8_t own[static 6],
	const struct interface_filters *wanted)
{
	const struct interface_filters *offered = &filters->offered;
	int results[INTERFACE_MACS_MAX] = {0};
	bool no_room = wanted->mac_count > INTERFACE_MACS_MAX, forbidden = false;
	for (unsigned i = 0; i < count_macs(offered); i++)
		if (filters->mac_results[i] == 0 && find_mac(wanted, offered->macs[i]) < 0)
			set_mac(port, own, offered->macs[i], false);
	for (unsigned i = 0; i < count_macs(wanted); i++) {
		const int before = find_mac(offered, wanted->macs[i]);
		results[i] = before >= 0 ? filters->mac_results[before]
					 : set_mac(port, own, wanted->macs[i], true);
		if (results[i] == -ENOTSUP || results[i] == -ENOSPC)
			no_room = true;
		else if (results[i] != 0)
			forbidden = true;
	}
	memcpy(filters->mac_results, results, sizeof(results));
	const bool promiscuous = wanted->promiscuous || no_room;
	if (promiscuous != filters->promiscuous)
		filters->promiscuous_result = promiscuous ? rte_eth_promiscuous_enable(port)
							  : rte_eth_promiscuous_disable(port);
	filters->promiscuous = promiscuous;
	filters->lacks_macs = forbidden || (no_room && filters->promiscuous_result != 0);
}

// ---- VLANs ----

// Switches the filter on only for the first VLAN, because iavf starts with a slower receive
// function if it is on.
static int add_vlan(uint16_t port, uint16_t vlan)
{
	struct rte_eth_dev_info info;
	int result = rte_eth_dev_info_get(port, &info);
	if (result != 0 || !(info.rx_offload_capa & RTE_ETH_RX_OFFLOAD_VLAN_FILTER))
		return result; // a virtio host without a filter passes all VLANs
	result = rte_eth_dev_get_vlan_offload(port);
	if (result >= 0)
		result = rte_eth_dev_set_vlan_offload(port, result | RTE_ETH_VLAN_FILTER_OFFLOAD);
	return result != 0 ? result : rte_eth_dev_vlan_filter(port, vlan, 1);
}

static void follow_vlans(
	struct nic_filters *filters, uint16_t port, const struct interface_filters *wanted)
{
	filters->lacks_vlans = false;
	for (uint16_t vlan = 1; vlan < (uint16_t)INTERFACE_VLANS; vlan++) {
		bool *refused = &filters->vlans_refused[vlan];
		if (wanted->vlans[vlan] && !filters->offered.vlans[vlan])
			*refused = add_vlan(port, vlan) != 0;
		else if (!wanted->vlans[vlan] && filters->offered.vlans[vlan] && !*refused)
			rte_eth_dev_vlan_filter(port, vlan, 0);
		filters->lacks_vlans |= wanted->vlans[vlan] && *refused;
	}
}

void nic_filters_follow(struct nic_filters *filters, uint16_t port, const uint8_t own[static 6],
	const struct interface_filters *wanted)
{
	follow_macs(filters, port, own, wanted);
	follow_vlans(filters, port, wanted);
	filters->offered = *wanted;
}
