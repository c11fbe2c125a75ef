// SPDX-License-Identifier: BSD-3-Clause
// The flow rules of a modelled ConnectX that end in an RSS action; see nic.h. The comments name
// functions of DPDK's mlx5 driver.
#include "tests/nic/nic.h"

#include <rte_errno.h>
#include <rte_thash.h>

#include <errno.h>
#include <string.h>

// mlx5_flow_isolate
int nic_isolate(struct nic *nic, bool started, bool on)
{
	if (!nic->profile->bifurcated)
		return -ENOSYS;
	if (started)
		return -EBUSY;
	nic->isolated = on;
	return 0;
}

// flow_dv_translate_item_eth compares no VLAN tag unless the item has a type. The items for IPv4
// and IPv6 have one bit for "is a fragment" (flow_dv_translate_item_ipv4, _ipv6).
static void take_items(
	struct nic_fields *out, const void *eth, const void *ip, const void *udp, bool ipv6)
{
	const struct rte_flow_item_ipv4 *v4 = ip;
	const struct rte_flow_item_ipv6 *v6 = ip;
	if (eth)
		memcpy(out->mac, eth, sizeof(out->mac));
	if (ip && ipv6)
		memcpy(out->address, &v6->hdr.dst_addr, 16);
	if (ip && !ipv6)
		memcpy(out->address, &v4->hdr.dst_addr, 4);
	out->fragment = ip && (ipv6 ? v6->has_frag_ext : v4->hdr.fragment_offset != 0);
	if (udp)
		memcpy(out->port, &((const struct rte_flow_item_udp *)udp)->hdr.dst_port, 2);
}

// mlx5_validate_action_rss allows a queue to repeat. mlx5_ind_table_obj_setup gives the table the
// list's length if that is a power of two, and else repeats the list in the largest table.
static int take_action(
	const struct nic *nic, const struct rte_flow_action_rss *rss, struct nic_rss_rule *rule)
{
	if (rss->key ? rss->key_len != nic->profile->key_size : rss->key_len != 0)
		return -ENOTSUP;
	if (rss->queue_num == 0 || rss->queue_num > nic->profile->entries)
		return -EINVAL;
	rule->entries = rte_is_power_of_2(rss->queue_num) ? rss->queue_num : nic->profile->entries;
	for (unsigned i = 0; i < rule->entries; i++) {
		rule->table[i] = rss->queue[i % rss->queue_num];
		if (rule->table[i] >= nic->queues)
			return -EINVAL;
	}
	// A rule without a key gets rss_hash_default_key, and never the port's key.
	const bool own_key = rss->key && !nic->profile->deaf;
	memcpy(rule->hash.key, own_key ? rss->key : nic->default_key, nic->profile->key_size);
	rule->hash.types = rss->types;
	return 0;
}

static int parse(const struct nic *nic, const struct rte_flow_item *pattern,
	const struct rte_flow_action *actions, struct nic_rss_rule *rule)
{
	if (pattern[0].type != RTE_FLOW_ITEM_TYPE_ETH ||
		(pattern[1].type != RTE_FLOW_ITEM_TYPE_IPV4 &&
			pattern[1].type != RTE_FLOW_ITEM_TYPE_IPV6) ||
		pattern[2].type != RTE_FLOW_ITEM_TYPE_UDP)
		return -ENOTSUP; // not modelled
	*rule = (struct nic_rss_rule){
		.used = true, .ipv6 = pattern[1].type == RTE_FLOW_ITEM_TYPE_IPV6};
	take_items(&rule->spec, pattern[0].spec, pattern[1].spec, pattern[2].spec, rule->ipv6);
	take_items(&rule->mask, pattern[0].mask, pattern[1].mask, pattern[2].mask, rule->ipv6);
	return take_action(nic, actions[0].conf, rule);
}

struct rte_flow *nic_rss_rule_create(
	struct nic *nic, const struct rte_flow_item *pattern, const struct rte_flow_action *actions)
{
	struct nic_rss_rule rule;
	const int result = parse(nic, pattern, actions, &rule);
	for (unsigned i = 0; result == 0 && i < NIC_RULES_MAX; i++) {
		if (nic->rss_rules[i].used)
			continue;
		nic->rss_rules[i] = rule;
		return (struct rte_flow *)(void *)&nic->rss_rules[i];
	}
	rte_errno = result ? -result : ENOBUFS;
	return NULL;
}

// Reads a UDP datagram or its first fragment. Returns the words of the hash's input, or 0.
static unsigned read_frame(
	const uint8_t *frame, size_t length, struct nic_fields *out, uint32_t words[static 9])
{
	const size_t tag = (frame[12] << 8 | frame[13]) == RTE_ETHER_TYPE_VLAN ? 4 : 0;
	if (length < RTE_ETHER_HDR_LEN + tag + 28)
		return 0;
	const uint8_t *ip = frame + RTE_ETHER_HDR_LEN + tag;
	const int type = ip[-2] << 8 | ip[-1];
	const bool ipv6 = type == RTE_ETHER_TYPE_IPV6;
	out->fragment = ipv6 ? ip[6] == IPPROTO_FRAGMENT : (ip[6] & 0x3F) || ip[7];
	const uint8_t *udp = ip + (!ipv6 ? 4 * (ip[0] & 15) : out->fragment ? 48 : 40);
	if ((!ipv6 && type != RTE_ETHER_TYPE_IPV4) || udp + 8 > frame + length ||
		ip[!ipv6                ? 9
			: out->fragment ? 40
					: 6] != IPPROTO_UDP)
		return 0;
	if (out->fragment && (ipv6 ? ip[42] || ip[43] & 0xF8 : (ip[6] & 0x1F) || ip[7]))
		return 0;
	const size_t size = ipv6 ? 16 : 4, count = size / 2 + 1;
	memcpy(out->mac, frame, sizeof(out->mac));
	memcpy(out->address, ip + (ipv6 ? 24 : 16), size);
	memcpy(out->port, udp + 2, 2);
	memcpy(words, ip + (ipv6 ? 8 : 12), 2 * size);
	memcpy(words + count - 1, udp, 4);
	for (size_t i = 0; i < count; i++)
		words[i] = rte_be_to_cpu_32(words[i]);
	return (unsigned)count;
}

static bool matches(const struct nic_rss_rule *rule, const struct nic_fields *fields)
{
	const uint8_t *spec = (const uint8_t *)&rule->spec, *mask = (const uint8_t *)&rule->mask;
	for (size_t i = 0; i < sizeof(*fields); i++)
		if ((((const uint8_t *)fields)[i] ^ spec[i]) & mask[i])
			return false;
	return true;
}

int nic_rss_rule_queue(const struct nic *nic, const uint8_t *frame, size_t length)
{
	struct nic_fields fields = {0};
	uint32_t words[9];
	const unsigned count = read_frame(frame, length, &fields, words);
	for (unsigned i = 0; count && i < NIC_RULES_MAX; i++) {
		const struct nic_rss_rule *rule = &nic->rss_rules[i];
		if (!rule->used || rule->ipv6 != (count == 9) || !matches(rule, &fields))
			continue;
		// Without a hash type, flow_dv_hrxq_prepare uses only the first queue.
		const uint64_t type =
			rule->ipv6 ? RTE_ETH_RSS_NONFRAG_IPV6_UDP : RTE_ETH_RSS_NONFRAG_IPV4_UDP;
		const uint32_t hash =
			rule->hash.types & type ? rte_softrss(words, count, rule->hash.key) : 0;
		return rule->table[hash % rule->entries];
	}
	return -1;
}
