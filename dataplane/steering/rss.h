// SPDX-License-Identifier: BSD-3-Clause
// A device's receive side scaling: what can be set of it, and setting it to a plan. Main lcore.
#pragma once

#include "dataplane/steering/rss_plan.h"
#include "dataplane/table/spread_ports.h"

#include <rte_ethdev.h>

// Hash types of whole UDP datagrams.
static inline uint64_t rss_udp_type(enum net_family family)
{
	return family == NET_IPV4 ? RTE_ETH_RSS_NONFRAG_IPV4_UDP : RTE_ETH_RSS_NONFRAG_IPV6_UDP;
}

// Hash types of plain RSS, which a device has without a plan.
static inline uint64_t rss_plain_types(const struct rte_eth_dev_info *info)
{
	return (RTE_ETH_RSS_IP | RTE_ETH_RSS_UDP | RTE_ETH_RSS_TCP) & info->flow_type_rss_offloads;
}

// Entries of the device's redirection table if its hash can be predicted for UDP of that family:
// it hashes ports, and key and table can be set; 0: not.
unsigned rss_table_size(const struct rte_eth_dev_info *info, enum net_family family);

// Puts key and hash types into the configuration. Only UDP and TCP are hashed: fragments, which
// carry no ports, and other protocols come by the table's first entry. The other family is hashed
// as well, by a key that is not for it; that spreads it, and no more.
void rss_configure(struct rte_eth_conf *configuration, struct rss_plan *plan,
	const struct rte_eth_dev_info *info);

// Lists the TCP ports whose connections a device with these hash types spreads over its queues.
// `plan` is NULL for plain RSS.
void rss_list_spread_ports(struct spread_ports *out, uint64_t types, const struct rss_plan *plan);

// Sets key and table of a started port and looks whether they are in force. queue_of: the queue of
// this port for a worker and the n-th entry. The table gets the plan's size. Returns 0, or a
// negative errno after it has set the port back to plain RSS over all its queues.
int rss_program(uint16_t port, struct rss_plan *plan, const struct rte_eth_dev_info *info,
	uint16_t (*queue_of)(const void *context, unsigned worker, unsigned n),
	const void *context);

// Replaces whatever the device has taken of a plan by plain RSS. The table gets the size in `info`.
void rss_make_plain(uint16_t port, const struct rte_eth_dev_info *info);
