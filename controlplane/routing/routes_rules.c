// SPDX-License-Identifier: BSD-3-Clause
// The rules of routes_rules.h. A selector holds for all of our packets, for none, or for some.
#include "controlplane/routing/private.h"

#include <errno.h>
#include <linux/fib_rules.h>
#include <linux/rtnetlink.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

enum { NO_SUPPRESSION = -1 };

enum holds { FOR_NONE, FOR_SOME, FOR_ALL };

struct parts {
	struct routes_rule *rule;
	uint8_t source_length;
	uint32_t mark, mask;
	bool masked;
	enum holds holds;
	bool suppresses;
};

static void narrow(struct parts *parts, enum holds holds)
{
	if (holds < parts->holds)
		parts->holds = holds;
}

static bool take_source(const struct nlattr *attribute, struct parts *parts)
{
	struct net_prefix *source = &parts->rule->source;
	uint8_t family = source->address.family;
	struct net_address address;
	if (!attribute_address(attribute, family, &address) ||
		parts->source_length > (family == NET_IPV4 ? 32 : 128))
		return false;
	*source = net_prefix_of(&address, parts->source_length);
	return true;
}

static bool take_number(const struct nlattr *attribute, struct parts *parts)
{
	uint32_t value;
	if (!attribute_copy(attribute, &value, sizeof(value)))
		return false;
	switch (mnl_attr_get_type(attribute)) {
	case FRA_PRIORITY:
		parts->rule->priority = value;
		break;
	case FRA_TABLE:
		parts->rule->table = value;
		break;
	case FRA_FWMARK:
		parts->mark = value;
		break;
	case FRA_FWMASK:
		parts->mask = value;
		parts->masked = true;
		break;
	default: // FRA_SUPPRESS_PREFIXLEN, FRA_SUPPRESS_IFGROUP
		parts->suppresses |= (int32_t)value != NO_SUPPRESSION;
		break;
	}
	return true;
}

static bool take_attribute(const struct nlattr *attribute, struct parts *parts)
{
	const char *bytes = mnl_attr_get_payload(attribute);
	size_t size = mnl_attr_get_payload_len(attribute);
	switch (mnl_attr_get_type(attribute)) {
	case FRA_SRC:
		return take_source(attribute, parts);
	case FRA_PRIORITY:
	case FRA_TABLE:
	case FRA_FWMARK:
	case FRA_FWMASK:
	case FRA_SUPPRESS_PREFIXLEN:
	case FRA_SUPPRESS_IFGROUP:
		return take_number(attribute, parts);
	case FRA_IIFNAME: // what the machine itself sends comes from "lo"
		narrow(parts, size >= 2 && memcmp(bytes, "lo", 2) == 0 && (size == 2 || !bytes[2])
				      ? FOR_ALL
				      : FOR_NONE);
		return true;
	case FRA_IP_PROTO:
		narrow(parts, size == 1 && bytes[0] == IPPROTO_UDP ? FOR_ALL : FOR_NONE);
		return true;
	case FRA_OIFNAME: // of sockets that are bound to an interface
	case FRA_L3MDEV:  // of a VRF
		narrow(parts, FOR_NONE);
		return true;
	case FRA_PROTOCOL: // these select nothing
	case FRA_PAD:
	case FRA_FLOW:
	case FRA_GOTO:
		return true;
	default: // destinations, ports, users, and all that newer kernels have
		narrow(parts, FOR_SOME);
		return true;
	}
}

// "not": what held for none holds for all. With a source it holds for all others.
static void invert(struct parts *parts)
{
	struct net_prefix *source = &parts->rule->source;
	if (parts->holds == FOR_NONE)
		parts->holds = FOR_ALL;
	else if (parts->holds == FOR_ALL && !source->length)
		parts->holds = FOR_NONE;
	else
		parts->holds = FOR_SOME;
	*source = (struct net_prefix){.address.family = source->address.family};
}

int routes_rule_decode(const struct nlmsghdr *message, struct routes_rule *out)
{
	struct attributes cursor;
	if (!attributes_of_message(message, sizeof(struct fib_rule_hdr), &cursor))
		return -EBADMSG;
	const struct fib_rule_hdr *head = mnl_nlmsg_get_payload(message);
	uint8_t family = family_of(head->family);
	if (!family)
		return 0;
	*out = (struct routes_rule){.source.address.family = family, .table = head->table};
	struct parts parts = {.rule = out,
		.source_length = head->src_len,
		.holds = head->tos ? FOR_SOME : FOR_ALL};
	const struct nlattr *attribute;
	while ((attribute = attribute_next(&cursor)))
		if (!take_attribute(attribute, &parts))
			return -EBADMSG;
	// Our packets have no mark.
	if (parts.mark & (parts.masked ? parts.mask : UINT32_MAX))
		narrow(&parts, FOR_NONE);
	if (head->flags & FIB_RULE_INVERT)
		invert(&parts);
	if (parts.holds == FOR_NONE || head->action == FR_ACT_NOP)
		return 0;
	if (head->action != FR_ACT_TO_TBL)
		out->table = 0;
	out->partial = parts.holds == FOR_SOME || parts.suppresses;
	return 1;
}

void routes_rules_free(struct routes_rules *rules)
{
	free(rules->list);
	*rules = (struct routes_rules){0};
}

static void pass_over(struct routes_lookup *lookup, const struct routes_rule *rule)
{
	if (!lookup->other)
		lookup->other_priority = rule->priority;
	lookup->other = true;
}

// A table that was asked before has no answer now either. A rule for some packets is passed over
// in silence: behind main it takes none that main has a way for.
static void add_behind(struct routes_lookup *lookup, const struct routes_rule *rule)
{
	unsigned k = 0;
	while (k < API_TABLES_BEHIND && lookup->behind[k] && lookup->behind[k] != rule->table)
		k++;
	if (rule->partial || rule->table == RT_TABLE_MAIN || rule->table == lookup->table)
		return;
	if (k == API_TABLES_BEHIND)
		pass_over(lookup, rule);
	else
		lookup->behind[k] = rule->table;
}

static struct routes_lookup look(const struct routes_rules *rules, const struct net_address *from)
{
	struct routes_lookup out = {0};
	bool behind = false;
	for (size_t i = 0; i < rules->count; i++) {
		const struct routes_rule *rule = &rules->list[i];
		if (!net_prefix_contains(&rule->source, from) || rule->table == RT_TABLE_LOCAL)
			continue;
		if (behind && !rule->table && !rule->partial)
			break; // it refuses what is left
		if (behind)
			add_behind(&out, rule);
		else if (rule->table == RT_TABLE_MAIN && !rule->partial)
			behind = true;
		else if (!rule->table || rule->partial || out.table || out.other)
			pass_over(&out, rule);
		else
			out.table = rule->table;
	}
	return out;
}

static bool look_again(struct routes_rules *rules)
{
	bool changed = false;
	for (unsigned i = 0; i < rules->listen_count; i++) {
		struct routes_lookup now = look(rules, &rules->listen[i]);
		changed |= now.table != rules->lookups[i].table ||
			   memcmp(now.behind, rules->lookups[i].behind, sizeof(now.behind)) != 0;
		rules->lookups[i] = now;
	}
	return changed;
}

bool routes_rules_listen(
	struct routes_rules *rules, const struct net_address *listen, unsigned count)
{
	count = count < ROUTES_LISTEN_MAX ? count : ROUTES_LISTEN_MAX;
	if (count == rules->listen_count &&
		memcmp(rules->listen, listen, count * sizeof(*listen)) == 0)
		return false;
	rules->listen_count = count;
	memcpy(rules->listen, listen, count * sizeof(*listen));
	memset(rules->lookups, 0, sizeof(rules->lookups));
	look_again(rules);
	return true;
}

void routes_rules_begin(struct routes_rules *rules)
{
	rules->count = 0;
}

bool routes_rules_add(struct routes_rules *rules, const struct routes_rule *rule)
{
	if (rules->count == rules->room) {
		size_t room = rules->room ? 2 * rules->room : 8;
		if (room > ROUTES_RULES_MAX)
			return true;
		struct routes_rule *list = reallocarray(rules->list, room, sizeof(*rules->list));
		if (!list)
			return false;
		rules->list = list;
		rules->room = room;
	}
	rules->list[rules->count++] = *rule;
	return true;
}

bool routes_rules_end(struct routes_rules *rules)
{
	return look_again(rules);
}

bool routes_rules_lead_elsewhere(const struct routes_rules *rules)
{
	for (unsigned i = 0; i < rules->listen_count; i++)
		if (rules->lookups[i].table || rules->lookups[i].behind[0])
			return true;
	return false;
}

unsigned routes_rules_tables(const struct routes_rules *rules, uint32_t table, uint8_t family,
	const struct net_prefix *source, uint8_t out[static API_TABLES])
{
	unsigned count = 0;
	if (table == RT_TABLE_MAIN && !source) {
		out[0] = 0;
		return 1;
	}
	for (unsigned i = 0; i < rules->listen_count && table != 0; i++) {
		const struct routes_lookup *lookup = &rules->lookups[i];
		if (source && !net_prefix_contains(source, &rules->listen[i]))
			continue;
		if (table == RT_TABLE_MAIN)
			out[count++] = (uint8_t)(1 + i + API_TABLES_SOURCE);
		for (unsigned k = 0; k <= API_TABLES_BEHIND && rules->listen[i].family == family;
			k++)
			if ((k == 0 ? lookup->table : lookup->behind[k - 1]) == table)
				out[count++] = (uint8_t)(1 + i + k * API_TABLES_EACH);
	}
	return count;
}
