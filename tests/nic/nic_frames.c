// SPDX-License-Identifier: BSD-3-Clause
// The modelled NIC's MTU, and its filters for MAC addresses and VLANs; see nic.h.
#include "tests/nic/nic.h"

#include <errno.h>
#include <string.h>

enum { UNTRUSTED_MACS = 4 }; // assumed; the host sets this limit

static const struct rte_ether_addr unused;

static int find_mac(const struct nic *nic, const void *mac)
{
	for (int i = 0; i < NIC_MACS_MAX; i++)
		if (memcmp(&nic->macs[i], mac, RTE_ETHER_ADDR_LEN) == 0)
			return i;
	return -1;
}

// rte_eth_dev_mac_addr_add keeps the list, and iavf_dev_add_mac_addr passes on the host's refusal.
int nic_mac_add(struct nic *nic, const struct rte_ether_addr *mac)
{
	const int place = find_mac(nic, &unused);
	if (nic->profile->unicast == NIC_UNICAST_FIXED)
		return -ENOTSUP;
	if (find_mac(nic, mac) >= 0)
		return 0;
	if (place < 0)
		return -ENOSPC;
	if (nic->profile->unicast == NIC_UNICAST_UNTRUSTED && place >= UNTRUSTED_MACS)
		return -EIO;
	nic->macs[place] = *mac;
	return 0;
}

int nic_mac_remove(struct nic *nic, const struct rte_ether_addr *mac)
{
	const int place = find_mac(nic, mac);
	if (place == 0)
		return -EADDRINUSE;
	if (place > 0)
		nic->macs[place] = unused;
	return 0;
}

int nic_set_promiscuous(struct nic *nic, bool on)
{
	if (nic->profile->unicast == NIC_UNICAST_FIXED)
		return on ? -ENOTSUP : 0;
	nic->promiscuous = on && nic->profile->unicast == NIC_UNICAST_OPEN;
	return 0;
}

// rte_eth_dev_vlan_filter needs the offload.
int nic_vlan_filter(struct nic *nic, uint16_t vlan, bool on)
{
	if (!(nic->vlan_offloads & RTE_ETH_VLAN_FILTER_OFFLOAD))
		return -ENOSYS;
	if (nic->mailbox_dead)
		return -15; // igbvf_set_vfta passes on -E1000_ERR_MBX
	if (nic->vlans[vlan] == on)
		return 0;
	if (on && nic->profile->vlans_max && nic->vlan_count == nic->profile->vlans_max)
		return -EIO;
	nic->vlans[vlan] = on;
	nic->vlan_count = (uint16_t)(nic->vlan_count + (on ? 1 : -1));
	return 0;
}

bool nic_carries(const struct nic *nic, size_t length)
{
	return length <= (size_t)nic->mtu + RTE_ETHER_HDR_LEN + 2 * sizeof(struct rte_vlan_hdr);
}

bool nic_accepts(const struct nic *nic, const uint8_t *frame, size_t length)
{
	if (length < RTE_ETHER_HDR_LEN + 2 || !nic_carries(nic, length))
		return false;
	const bool tagged = (frame[12] << 8 | frame[13]) == RTE_ETHER_TYPE_VLAN,
		   filters = nic->profile->vlans_max ||
			     nic->vlan_offloads & RTE_ETH_VLAN_FILTER_OFFLOAD;
	if (tagged && filters && !nic->vlans[(frame[14] << 8 | frame[15]) & RTE_ETHER_MAX_VLAN_ID])
		return false;
	return frame[0] & RTE_ETHER_GROUP_ADDR || nic->promiscuous || find_mac(nic, frame) >= 0;
}
