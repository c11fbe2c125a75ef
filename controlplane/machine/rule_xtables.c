// SPDX-License-Identifier: BSD-3-Clause
// The matches and targets of iptables, which it stores in nf_tables as structs of the older xtables
// interface; see rule.h.
#include "controlplane/machine/rule.h"

#include <netinet/in.h>

#include <linux/netfilter/nf_nat.h>
#include <linux/netfilter/nf_tables_compat.h>
#include <linux/netfilter/xt_addrtype.h>
#include <linux/netfilter/xt_conntrack.h>
#include <linux/netfilter/xt_iprange.h>
#include <linux/netfilter/xt_mark.h>
#include <linux/netfilter/xt_multiport.h>
#include <linux/netfilter/xt_owner.h>
#include <linux/netfilter/xt_set.h>
#include <linux/netfilter/xt_tcpudp.h>

// Each is the revision that iptables has used since 1.8, or begins like it.
union info {
	struct xt_udp udp;
	struct xt_multiport_v1 multiport;
	struct xt_conntrack_mtinfo2 conntrack;
	struct xt_addrtype_info_v1 addrtype;
	struct xt_owner_match_info owner;
	struct xt_iprange_mtinfo iprange;
	struct xt_mark_mtinfo1 mark;
	struct xt_set_info set;
	struct nf_nat_range nat;
	struct nf_nat_ipv4_multi_range_compat old_nat; // revision 0
};

static_assert((int)NFTA_MATCH_INFO == (int)NFTA_TARGET_INFO);

static union info info_of(struct attribute data)
{
	const struct attribute given = attribute_find(data, NFTA_MATCH_INFO);
	union info info;

	memset(&info, 0, sizeof(info));
	if (given.length)
		memcpy(&info, given.data,
			given.length < sizeof(info) ? given.length : sizeof(info));
	return info;
}

static bool within(uint32_t value, uint32_t first, uint32_t last)
{
	return value >= first && value <= last;
}

static enum rule_match match_udp(const union info *info, const struct rule_packet *packet)
{
	const struct xt_udp *udp = &info->udp;
	return rule_if(within(rule_port(packet, true), udp->spts[0], udp->spts[1]) ==
			       !(udp->invflags & XT_UDP_INV_SRCPT) &&
		       within(rule_port(packet, false), udp->dpts[0], udp->dpts[1]) ==
			       !(udp->invflags & XT_UDP_INV_DSTPT));
}

static enum rule_match match_multiport(const union info *info, const struct rule_packet *packet)
{
	const struct xt_multiport_v1 *list = &info->multiport;
	bool found = false;

	for (unsigned i = 0; i < list->count && i < XT_MULTI_PORTS; i++) {
		const uint16_t first = list->ports[i];
		i += list->pflags[i] && i + 1 < XT_MULTI_PORTS; // a range takes two places
		found |= (list->flags != XT_MULTIPORT_DESTINATION &&
				 within(rule_port(packet, true), first, list->ports[i])) ||
			 (list->flags != XT_MULTIPORT_SOURCE &&
				 within(rule_port(packet, false), first, list->ports[i]));
	}
	return rule_if(found == !list->invert);
}

static enum rule_match match_conntrack(const union info *info, const struct rule_packet *packet)
{
	constexpr unsigned addresses = XT_CONNTRACK_ORIGSRC | XT_CONNTRACK_ORIGDST |
				       XT_CONNTRACK_REPLSRC | XT_CONNTRACK_REPLDST;
	constexpr unsigned states = XT_CONNTRACK_STATE | XT_CONNTRACK_STATE_ALIAS;
	const struct xt_conntrack_mtinfo2 *wanted = &info->conntrack;
	const bool has_state = wanted->state_mask & rule_state(packet);

	if (wanted->match_flags & XT_CONNTRACK_STATE &&
		has_state != !(wanted->invert_flags & XT_CONNTRACK_STATE))
		return RULE_NEVER;
	if (wanted->match_flags & addresses)
		return RULE_BY_ADDRESS;
	return wanted->match_flags & ~states ? RULE_PERHAPS : RULE_ALWAYS;
}

static enum rule_match match_addrtype(const union info *info, const struct rule_packet *packet)
{
	const struct xt_addrtype_info_v1 *wanted = &info->addrtype;
	const bool source =
		wanted->source & (packet->inbound ? XT_ADDRTYPE_UNICAST : XT_ADDRTYPE_LOCAL);
	const bool destination =
		wanted->dest & (packet->inbound ? XT_ADDRTYPE_LOCAL : XT_ADDRTYPE_UNICAST);

	return rule_if(
		(!wanted->source || source == !(wanted->flags & XT_ADDRTYPE_INVERT_SOURCE)) &&
		(!wanted->dest || destination == !(wanted->flags & XT_ADDRTYPE_INVERT_DEST)));
}

static enum rule_match match_owner(const union info *info, const struct rule_packet *packet)
{
	const struct xt_owner_match_info *owner = &info->owner;

	if (owner->match & XT_OWNER_UID && within(packet->user, owner->uid_min, owner->uid_max) !=
						   !(owner->invert & XT_OWNER_UID))
		return RULE_NEVER;
	return owner->match == XT_OWNER_UID ? RULE_ALWAYS : RULE_PERHAPS;
}

static enum rule_match match_iprange(const union info *info, const struct rule_packet *packet)
{
	const struct xt_iprange_mtinfo *range = &info->iprange;
	const bool in = packet->inbound;
	const size_t size = rule_address_size(packet);
	const bool has_local =
		memcmp(packet->local.bytes, in ? &range->dst_min : &range->src_min, size) >= 0 &&
		memcmp(packet->local.bytes, in ? &range->dst_max : &range->src_max, size) <= 0;

	if (range->flags & (in ? IPRANGE_DST : IPRANGE_SRC) &&
		has_local != !(range->flags & (in ? IPRANGE_DST_INV : IPRANGE_SRC_INV)))
		return RULE_NEVER;
	return range->flags & (in ? IPRANGE_SRC : IPRANGE_DST) ? RULE_BY_ADDRESS : RULE_ALWAYS;
}

// The relay's packets have no mark.
static enum rule_match match_mark(const union info *info, const struct rule_packet *)
{
	return rule_if((info->mark.mark == 0) == !info->mark.invert);
}

// The kernel keeps ipsets elsewhere, so only the side that is looked up is known.
static enum rule_match match_set(const union info *info, const struct rule_packet *packet)
{
	const bool by_source = info->set.flags & IPSET_DIM_ONE_SRC;
	return by_source == packet->inbound ? RULE_BY_ADDRESS : RULE_PERHAPS;
}

enum rule_match rule_xtables_match(struct attribute data, const struct rule_packet *packet)
{
	static const struct {
		const char *name;
		enum rule_match (*match)(const union info *info, const struct rule_packet *packet);
		enum rule_match fixed; // without a function
	} kinds[] = {
		{.name = "udp", .match = match_udp},
		{.name = "multiport", .match = match_multiport},
		{.name = "conntrack", .match = match_conntrack},
		{.name = "addrtype", .match = match_addrtype},
		{.name = "owner", .match = match_owner},
		{.name = "iprange", .match = match_iprange},
		{.name = "mark", .match = match_mark},
		{.name = "set", .match = match_set},
		{.name = "comment", .fixed = RULE_ALWAYS},
		{.name = "recent", .fixed = RULE_BY_ADDRESS},
		{.name = "hashlimit", .fixed = RULE_BY_ADDRESS},
		{.name = "connlimit", .fixed = RULE_BY_ADDRESS},
		{.name = "geoip", .fixed = RULE_BY_ADDRESS},
	};
	const struct attribute name = attribute_find(data, NFTA_MATCH_NAME);
	const union info info = info_of(data);

	for (size_t i = 0; i < sizeof(kinds) / sizeof(*kinds); i++)
		if (ruleset_is(name, kinds[i].name))
			return kinds[i].match ? kinds[i].match(&info, packet) : kinds[i].fixed;
	return RULE_PERHAPS;
}

enum rule_action rule_xtables_target(struct attribute data, const struct rule_packet *packet)
{
	const struct attribute name = attribute_find(data, NFTA_TARGET_NAME);
	const union info info = info_of(data);

	if (ruleset_is(name, "REJECT"))
		return RULE_DROP;
	if (ruleset_is(name, "MASQUERADE"))
		return rule_source_nat(packet, nullptr);
	if (ruleset_is(name, "SNAT"))
		return rule_source_nat(packet, ruleset_number(data, NFTA_TARGET_REV) == 0
						       ? (const void *)&info.old_nat.range[0].min_ip
						       : &info.nat.min_addr);
	return ruleset_is(name, "DNAT") || ruleset_is(name, "REDIRECT") ||
			       ruleset_is(name, "NETMAP")
		       ? RULE_REWRITE
		       : RULE_CONTINUE;
}
