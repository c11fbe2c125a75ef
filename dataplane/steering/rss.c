// SPDX-License-Identifier: BSD-3-Clause
// Key and redirection table of a device; see rss.h.
#include "dataplane/steering/rss.h"

#include <errno.h>
#include <string.h>

enum { TABLE_GROUPS = RSS_TABLE_MAX / RTE_ETH_RETA_GROUP_SIZE };

#define TCP_TYPES (RTE_ETH_RSS_NONFRAG_IPV4_TCP | RTE_ETH_RSS_NONFRAG_IPV6_TCP)

// Returns the entries that the table will have. A BCM575xx reports none until it is configured, and
// then 64 for up to 64 queues (bnxt_rss_hash_tbl_size).
static unsigned entries_of(const struct rte_eth_dev_info *info)
{
	if (info->reta_size == 0 && info->driver_name && strcmp(info->driver_name, "net_bnxt") == 0)
		return 64;
	return info->reta_size;
}

unsigned rss_table_size(const struct rte_eth_dev_info *info, enum net_family family)
{
	const unsigned size = entries_of(info);
	if (!(info->flow_type_rss_offloads & rss_udp_type(family)) ||
		info->hash_key_size < RSS_KEY_MIN || info->hash_key_size > RSS_KEY_MAX ||
		size < RTE_ETH_RETA_GROUP_SIZE || size > RSS_TABLE_MAX || (size & (size - 1)))
		return 0;
	return size;
}

static struct rte_eth_rss_conf hash_of(struct rss_plan *plan, const struct rte_eth_dev_info *info)
{
	return (struct rte_eth_rss_conf){
		.rss_key = plan->key,
		.rss_key_len = info->hash_key_size,
		.rss_hf =
			(RTE_ETH_RSS_NONFRAG_IPV4_UDP | RTE_ETH_RSS_NONFRAG_IPV6_UDP | TCP_TYPES) &
			info->flow_type_rss_offloads,
	};
}

void rss_configure(struct rte_eth_conf *configuration, struct rss_plan *plan,
	const struct rte_eth_dev_info *info)
{
	configuration->rxmode.mq_mode = RTE_ETH_MQ_RX_RSS;
	configuration->rx_adv_conf.rss_conf = hash_of(plan, info);
}

void rss_list_spread_ports(struct spread_ports *out, uint64_t types, const struct rss_plan *plan)
{
	*out = (struct spread_ports){0};
	if ((types & TCP_TYPES) != TCP_TYPES)
		return;
	// The key for one family may put all clients of the other into one row.
	out->ipv4 = !plan || plan->family == NET_IPV4;
	out->ipv6 = !plan || plan->family == NET_IPV6;
	for (unsigned port = 0; port <= UINT16_MAX; port++)
		if (!plan || rss_plan_home(plan, (uint16_t)port) == RSS_NOBODY)
			spread_ports_add(out, (uint16_t)port);
}

// Sets key and hash types, and reads them back. A driver may lack one of the two calls: some take
// the key only with the configuration, and some cannot tell it. An ENA with a fixed key refuses
// both, and has silently ignored the configuration's key (ena_rss_hash_set).
static int set_hash(uint16_t port, struct rte_eth_rss_conf *want)
{
	const int updated = rte_eth_dev_rss_hash_update(port, want);
	if (updated != 0 && updated != -ENOTSUP)
		return updated;
	uint8_t key[RSS_KEY_MAX] = {0};
	struct rte_eth_rss_conf have = {.rss_key = key, .rss_key_len = want->rss_key_len};
	int result = rte_eth_dev_rss_hash_conf_get(port, &have);
	if (result == -ENOTSUP)
		return updated;
	if (result < 0)
		return result;
	return (have.rss_hf & want->rss_hf) == want->rss_hf &&
			       memcmp(key, want->rss_key, want->rss_key_len) == 0
		       ? 0
		       : -EIO;
}

// Reads the table back. The device must also use no more entries than these.
static int check_table(uint16_t port, const struct rte_eth_rss_reta_entry64 *want, uint16_t size)
{
	struct rte_eth_rss_reta_entry64 have[TABLE_GROUPS] = {0};
	struct rte_eth_dev_info info;
	int result = rte_eth_dev_info_get(port, &info);
	if (result < 0)
		return result;
	if (info.reta_size != size)
		return -EIO;
	for (unsigned g = 0; g < size / RTE_ETH_RETA_GROUP_SIZE; g++)
		have[g].mask = UINT64_MAX;
	result = rte_eth_dev_rss_reta_query(port, have, size);
	if (result == -ENOTSUP)
		return 0;
	if (result < 0)
		return result;
	for (unsigned g = 0; g < size / RTE_ETH_RETA_GROUP_SIZE; g++)
		if (memcmp(have[g].reta, want[g].reta, sizeof(want[g].reta)) != 0)
			return -EIO;
	return 0;
}

static void set_entry(struct rte_eth_rss_reta_entry64 *table, unsigned index, uint16_t queue)
{
	struct rte_eth_rss_reta_entry64 *group = &table[index / RTE_ETH_RETA_GROUP_SIZE];
	group->mask |= UINT64_C(1) << index % RTE_ETH_RETA_GROUP_SIZE;
	group->reta[index % RTE_ETH_RETA_GROUP_SIZE] = queue;
}

// The device may refuse either step, and the other one still helps.
void rss_make_plain(uint16_t port, const struct rte_eth_dev_info *info)
{
	// The driver's own key is lost, because the port was configured with the plan's. This is
	// the usual default. No input reaches beyond its 40 bytes.
	static _Alignas(4) uint8_t key[RSS_KEY_MAX] = {0x6d, 0x5a, 0x56, 0xda, 0x25, 0x5b, 0x0e,
		0xc2, 0x41, 0x67, 0x25, 0x3d, 0x43, 0xa3, 0x8f, 0xb0, 0xd0, 0xca, 0x2b, 0xcb, 0xae,
		0x7b, 0x30, 0xb4, 0x77, 0xcb, 0x2d, 0xa3, 0x80, 0x30, 0xf2, 0x0c, 0x6a, 0x42, 0xb7,
		0x3b, 0xbe, 0xac, 0x01, 0xfa};
	struct rte_eth_rss_conf hash = {.rss_key = key,
		.rss_key_len = info->hash_key_size,
		.rss_hf = rss_plain_types(info)};
	struct rte_eth_rss_reta_entry64 table[TABLE_GROUPS] = {0};
	const uint16_t size = info->reta_size < RSS_TABLE_MAX ? info->reta_size : RSS_TABLE_MAX;
	for (unsigned i = 0; i < size; i++)
		set_entry(table, i, (uint16_t)(i % info->nb_rx_queues));
	// The key goes first, because mlx5 gives it to the NIC only with the next table.
	rte_eth_dev_rss_hash_update(port, &hash);
	rte_eth_dev_rss_reta_update(port, table, size);
}

int rss_program(uint16_t port, struct rss_plan *plan, const struct rte_eth_dev_info *info,
	uint16_t (*queue_of)(const void *context, unsigned worker, unsigned n), const void *context)
{
	struct rte_eth_rss_reta_entry64 table[TABLE_GROUPS] = {0};
	struct rte_eth_rss_conf hash = hash_of(plan, info);
	// Not info->reta_size: if the number of queues is a power of two, mlx5 shrinks its table to
	// that number at the start. An update gives the table the size of the update.
	const uint16_t size = (uint16_t)(1u << (plan->class_bits + plan->spread_bits));
	for (unsigned i = 0; i < size; i++)
		set_entry(table, i, queue_of(context, rss_plan_entry(plan, i), i));
	int result = set_hash(port, &hash);
	if (result == 0)
		result = rte_eth_dev_rss_reta_update(port, table, size);
	if (result == 0)
		result = check_table(port, table, size);
	if (result != 0)
		rss_make_plain(port, info);
	return result;
}
