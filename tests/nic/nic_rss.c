// SPDX-License-Identifier: BSD-3-Clause
// The modelled NIC's queues, hash key and redirection table; see nic.h.
#include "tests/nic/nic.h"

#include <rte_thash.h>

#include <errno.h>
#include <string.h>

enum { GROUP = RTE_ETH_RETA_GROUP_SIZE };

#define HASH_TYPES (RTE_ETH_RSS_IP | RTE_ETH_RSS_UDP | RTE_ETH_RSS_TCP)

void nic_probe(struct nic *nic, const struct nic_profile *profile)
{
	*nic = (struct nic){.profile = profile,
		.entries = profile->entries,
		.stored.types = HASH_TYPES,
		.macs = {{{2, 0, 0, 0, 0, 1}}}};
	// The NIC's own key is noise, and the same in each run.
	uint32_t noise = 1;
	for (unsigned i = 0; i < NIC_KEY_MAX; i++) {
		noise = noise * 1664525 + 1013904223;
		nic->stored.key[i] = (uint8_t)(noise >> 24);
	}
	nic->active = nic->stored;
	memcpy(nic->default_key, nic->stored.key, NIC_KEY_MAX);
}

void nic_describe(const struct nic *nic, struct rte_eth_dev_info *info)
{
	info->driver_name = nic->profile->driver;
	info->max_rx_queues = info->max_tx_queues = nic->profile->reported_queues;
	info->nb_rx_queues = nic->queues;
	info->hash_key_size = nic->profile->key_size;
	info->reta_size = nic->entries;
	info->flow_type_rss_offloads = HASH_TYPES;
	info->max_mtu = nic->profile->mtu_max;
	if (nic->profile->unicast != NIC_UNICAST_FIXED)
		info->rx_offload_capa = RTE_ETH_RX_OFFLOAD_VLAN_FILTER;
}

static void store_hash(struct nic *nic, const struct rte_eth_rss_conf *hash)
{
	if (hash->rss_key)
		memcpy(nic->stored.key, hash->rss_key, nic->profile->key_size);
	nic->stored.types = hash->rss_hf;
}

static void apply_hash(struct nic *nic)
{
	if (!nic->profile->deaf)
		nic->active = nic->stored;
}

static bool has_wrong_key_size(const struct nic *nic, const struct rte_eth_rss_conf *hash)
{
	return hash->rss_key && hash->rss_key_len != nic->profile->key_size;
}

int nic_configure(struct nic *nic, uint16_t queues, const struct rte_eth_conf *configuration)
{
	const struct nic_profile *profile = nic->profile;
	const struct rte_eth_rss_conf *hash = &configuration->rx_adv_conf.rss_conf;
	if (queues > profile->reported_queues || has_wrong_key_size(nic, hash))
		return -EINVAL;
	if (profile->granted_queues && queues > profile->granted_queues)
		return -EPERM; // iavf_dev_configure returns -1
	const uint16_t granted = profile->mtu_granted ? profile->mtu_granted : profile->mtu_max;
	if (configuration->rxmode.mtu > granted)
		return -EINVAL;
	nic->mtu = RTE_ETHER_MTU;
	if (configuration->rxmode.mtu && !profile->mtu_by_call)
		nic->mtu = (uint16_t)configuration->rxmode.mtu;
	if (configuration->rxmode.offloads & RTE_ETH_RX_OFFLOAD_VLAN_FILTER)
		nic->vlan_offloads = RTE_ETH_VLAN_FILTER_OFFLOAD;
	nic->queues = queues;
	if (profile->sizing == NIC_TABLE_GROWS)
		nic->entries = (uint16_t)((queues + GROUP - 1) / GROUP * GROUP);
	if (profile->keying != NIC_KEY_NEVER)
		store_hash(nic, hash);
	return 0;
}

void nic_start(struct nic *nic)
{
	apply_hash(nic);
	if (nic->profile->sizing == NIC_TABLE_SHRINKS && rte_is_power_of_2(nic->queues))
		nic->entries = nic->queues;
	for (unsigned i = 0; i < nic->entries; i++)
		nic->table[i] = (uint16_t)(i % nic->queues);
}

int nic_hash_update(struct nic *nic, const struct rte_eth_rss_conf *hash)
{
	if (has_wrong_key_size(nic, hash))
		return -EINVAL;
	// mlx5_dev_ops_isolate has no call for the port's key and table.
	if (nic->profile->keying == NIC_KEY_NEVER || nic->isolated)
		return -ENOTSUP;
	store_hash(nic, hash);
	if (nic->profile->keying == NIC_KEY_AT_ONCE)
		apply_hash(nic);
	return 0;
}

int nic_hash_query(const struct nic *nic, struct rte_eth_rss_conf *hash)
{
	if (hash->rss_key && nic->profile->keying == NIC_KEY_NEVER)
		return -ENOTSUP;
	if (hash->rss_key)
		memcpy(hash->rss_key, nic->stored.key, nic->profile->key_size);
	hash->rss_hf = nic->stored.types;
	return 0;
}

static bool takes_size(const struct nic *nic, uint16_t size)
{
	if (nic->profile->resizing == NIC_SIZE_UP_TO_FIRST)
		return size > 0 && size <= nic->profile->entries;
	if (nic->profile->resizing == NIC_SIZE_128_512_2048)
		return size == 128 || size == 512 || size == 2048;
	return size > 0 && size == nic->entries;
}

static bool is_selected(const struct rte_eth_rss_reta_entry64 *table, unsigned index)
{
	return table[index / GROUP].mask >> index % GROUP & 1;
}

int nic_table_update(struct nic *nic, const struct rte_eth_rss_reta_entry64 *table, uint16_t size)
{
	if (nic->isolated)
		return -ENOTSUP;
	if (!takes_size(nic, size))
		return -EINVAL;
	for (unsigned i = 0; i < size; i++) // eth_check_reta_entry
		if (is_selected(table, i) && table[i / GROUP].reta[i % GROUP] >= nic->queues)
			return -EINVAL;
	for (unsigned i = 0; i < size; i++)
		if (is_selected(table, i))
			nic->table[i] = table[i / GROUP].reta[i % GROUP];
	nic->entries = size;
	apply_hash(nic);
	return 0;
}

int nic_table_query(const struct nic *nic, struct rte_eth_rss_reta_entry64 *table, uint16_t size)
{
	// mlx5_dev_rss_reta_query also returns a part of the table.
	const bool partial = nic->profile->resizing == NIC_SIZE_UP_TO_FIRST && size < nic->entries;
	if ((size != nic->entries && !partial) || table[0].mask == 0) // eth_check_reta_mask
		return -EINVAL;
	for (unsigned i = 0; i < size; i++)
		if (is_selected(table, i))
			table[i / GROUP].reta[i % GROUP] = nic->table[i];
	return 0;
}

uint16_t nic_queue(const struct nic *nic, bool ipv6, bool tcp, uint32_t *words)
{
	const uint32_t count = ipv6 ? 9 : 3;
	static const uint64_t types[2][2] = {
		{RTE_ETH_RSS_NONFRAG_IPV4_UDP, RTE_ETH_RSS_NONFRAG_IPV4_TCP},
		{RTE_ETH_RSS_NONFRAG_IPV6_UDP, RTE_ETH_RSS_NONFRAG_IPV6_TCP}};
	const uint32_t index = rte_softrss(words, count, nic->active.key) % nic->entries;
	if (nic->profile->deaf)
		return (uint16_t)(index % nic->queues);
	const struct nic_rule *rule = nic_rule_match(nic, ipv6, (uint16_t)words[count - 1]);
	if (rule && !tcp)
		return rule->queue;
	return nic->active.types & types[ipv6][tcp] ? nic->table[index] : 0;
}
