// SPDX-License-Identifier: BSD-3-Clause
// The modelled NIC's flow rules on the UDP destination port; see nic.h.
#include "tests/nic/nic.h"

#include <rte_errno.h>

#include <errno.h>

static int parse(const struct nic *nic, const struct rte_flow_item *pattern,
	const struct rte_flow_action *actions, struct nic_rule *rule)
{
	const struct nic_profile *profile = nic->profile;
	if (profile->masking == NIC_NO_FLOW_API)
		return -ENOSYS; // rte_flow_ops_get
	if (pattern[0].type != RTE_FLOW_ITEM_TYPE_ETH ||
		(pattern[1].type != RTE_FLOW_ITEM_TYPE_IPV4 &&
			pattern[1].type != RTE_FLOW_ITEM_TYPE_IPV6) ||
		pattern[2].type != RTE_FLOW_ITEM_TYPE_UDP || !pattern[2].spec || !pattern[2].mask ||
		actions[0].type != RTE_FLOW_ACTION_TYPE_QUEUE)
		return -ENOTSUP; // not modelled
	const struct rte_flow_item_udp *spec = pattern[2].spec, *mask = pattern[2].mask;
	const struct rte_flow_action_queue *queue = actions[0].conf;
	*rule = (struct nic_rule){.used = true,
		.ipv6 = pattern[1].type == RTE_FLOW_ITEM_TYPE_IPV6,
		.value = rte_be_to_cpu_16(spec->hdr.dst_port),
		.mask = rte_be_to_cpu_16(mask->hdr.dst_port),
		.queue = queue->index};
	const bool partial = rule->mask != UINT16_MAX;
	if (rule->queue >= nic->queues || (rule->queue == 0 && profile->no_rule_to_queue_0) ||
		(partial && profile->masking == NIC_MASK_REFUSED))
		return -EINVAL;
	if (partial && profile->masking == NIC_MASK_MATCHES_ALL)
		rule->mask = 0;
	return 0;
}

int nic_rule_validate(const struct nic *nic, const struct rte_flow_item *pattern,
	const struct rte_flow_action *actions)
{
	struct nic_rule rule;
	return parse(nic, pattern, actions, &rule);
}

// i40e_sw_fdir_filter_insert refuses a duplicate. Its key includes the port that the NIC ignores,
// so rules with different values all get in.
struct rte_flow *nic_rule_create(
	struct nic *nic, const struct rte_flow_item *pattern, const struct rte_flow_action *actions)
{
	struct nic_rule rule;
	const int result = parse(nic, pattern, actions, &rule);
	for (unsigned i = 0; result == 0 && i < NIC_RULES_MAX; i++) {
		if (nic->rules[i].used)
			continue;
		nic->rules[i] = rule;
		return (struct rte_flow *)(void *)&nic->rules[i];
	}
	rte_errno = result ? -result : ENOBUFS;
	return NULL;
}

void nic_rule_destroy(struct rte_flow *flow)
{
	*(bool *)(void *)flow = false; // `used`, in both kinds of rule
}

const struct nic_rule *nic_rule_match(const struct nic *nic, bool ipv6, uint16_t port)
{
	for (const struct nic_rule *rule = nic->rules; rule < nic->rules + NIC_RULES_MAX; rule++)
		if (rule->used && rule->ipv6 == ipv6 && ((port ^ rule->value) & rule->mask) == 0)
			return rule;
	return NULL;
}
