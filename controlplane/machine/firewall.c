// SPDX-License-Identifier: BSD-3-Clause
// Follows sample packets of the relay through each base chain, for all remote addresses at once;
// see firewall.h.
#include "controlplane/machine/firewall.h"

#include "controlplane/machine/rule.h"
#include "lib/net/special_ranges.h"

#include <ctype.h>
#include <netinet/in.h>
#include <stdio.h>

#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>

constexpr unsigned RULES_MAX = 2000000; // evaluations for one judgement
constexpr unsigned DEPTH_MAX = 16;      // of jumps, as in nf_tables
// Samples of the relayed range. They miss a rule for another program's single port in it.
constexpr unsigned RELAYED_SAMPLES = 4;
constexpr uint16_t REMOTE_PORT = 41207; // of no known service

struct walk {
	const struct ruleset *ruleset;
	struct rule_packet packet;
	bool is_listen_port;
	bool spared; // this base chain has accepted some remote addresses
	unsigned rules_left;
	struct firewall_finding finding;
};

// The administrator has chosen the name, but it goes into a file and a log.
static void copy_name(char *out, size_t size, struct attribute name)
{
	size_t i = 0;

	for (; i + 1 < size && i < name.length && name.data[i]; i++)
		out[i] = isgraph(name.data[i]) ? (char)name.data[i] : '?';
	out[i] = '\0';
}

static void find(struct walk *walk, const struct ruleset_item *chain, enum firewall_effect effect)
{
	char table[48], name[48];

	copy_name(table, sizeof(table), chain->table);
	copy_name(name, sizeof(name), chain->name);
	walk->finding.effect = effect;
	snprintf(walk->finding.text, sizeof(walk->finding.text),
		"this machine's firewall %s the relay's UDP by address (chain %s of table %s %s%s)",
		effect == FIREWALL_REWRITES ? "rewrites" : "restricts", name,
		chain->family == NFPROTO_IPV4   ? "ip"
		: chain->family == NFPROTO_IPV6 ? "ip6"
		: chain->family == NFPROTO_INET ? "inet"
						: "netdev",
		table, chain->is_legacy ? " in iptables-legacy" : "");
}

// Returns true if some packets return from the chain. With `selected`, only some remote addresses
// have come here.
// NOLINTNEXTLINE(misc-no-recursion): DEPTH_MAX bounds it
static bool walk_chain(struct walk *walk, const struct ruleset_item *beside, struct attribute name,
	bool selected, unsigned depth)
{
	size_t count;
	const struct ruleset_item *rules =
		ruleset_find(&walk->ruleset->rules, beside, name, &count);
	bool returns = false;

	if (depth > DEPTH_MAX) // only iptables-legacy allows that
		walk->rules_left = 0;
	for (size_t i = 0; i < count; i++) {
		if (walk->finding.effect || walk->rules_left == 0)
			return false;
		walk->rules_left--;
		const struct rule_result rule =
			rule_evaluate(walk->ruleset, &rules[i], &walk->packet);
		const bool by_address = selected || rule.match == RULE_BY_ADDRESS;
		if (rule.match == RULE_NEVER || rule.action == RULE_CONTINUE)
			continue;
		bool leaves = rule.action == RULE_RETURN;
		if (rule.action == RULE_JUMP || rule.action == RULE_GOTO)
			leaves = walk_chain(walk, beside, rule.chain, by_address, depth + 1);
		if (rule.action == RULE_JUMP && leaves)
			continue;
		returns |= leaves;
		selected |= leaves && by_address;
		walk->spared |= rule.action == RULE_ACCEPT && by_address;
		const bool differs = by_address || walk->spared;
		if (rule.action == RULE_DROP && differs)
			find(walk, &rules[i], FIREWALL_RESTRICTS);
		// The relay leaves a relayed port that NAT leads elsewhere to the kernel anyway.
		if (rule.action == RULE_REWRITE &&
			(differs || (rule.match == RULE_ALWAYS &&
					    (!walk->packet.inbound || walk->is_listen_port))))
			find(walk, &rules[i], FIREWALL_REWRITES);
		if (rule.match == RULE_ALWAYS)
			return returns;
	}
	return true;
}

static bool sees(const struct ruleset_item *chain, const struct rule_packet *packet)
{
	const struct attribute hook = attribute_find(chain->all, NFTA_CHAIN_HOOK);
	const uint32_t number = ruleset_number(hook, NFTA_HOOK_HOOKNUM);
	const uint8_t family = packet->local.family == NET_IPV4 ? NFPROTO_IPV4 : NFPROTO_IPV6;

	if (hook.length == 0 ||
		(packet->is_reply &&
			ruleset_is(attribute_find(chain->all, NFTA_CHAIN_TYPE), "nat")) ||
		(ruleset_has(hook, NFTA_HOOK_DEV) &&
			!ruleset_is(attribute_find(hook, NFTA_HOOK_DEV), packet->interface_name)))
		return false;
	if (chain->family == NFPROTO_NETDEV)
		return (number == NF_NETDEV_INGRESS) == packet->inbound;
	return (chain->family == family || chain->family == NFPROTO_INET) &&
	       number != NF_INET_FORWARD &&
	       (number == NF_INET_LOCAL_OUT || number == NF_INET_POST_ROUTING) != packet->inbound;
}

static void walk_hooks(struct walk *walk)
{
	const struct ruleset_list *chains = &walk->ruleset->chains;

	for (size_t i = 0; i < chains->count && !walk->finding.effect; i++) {
		const struct ruleset_item *chain = &chains->items[i];
		walk->spared = false;
		if (sees(chain, &walk->packet) && walk_chain(walk, chain, chain->name, false, 0) &&
			!walk->finding.effect && walk->spared &&
			ruleset_number(chain->all, NFTA_CHAIN_POLICY) == NF_DROP)
			find(walk, chain, FIREWALL_RESTRICTS);
	}
}

// Returns a packet of the address, on the interface by which its replies leave.
static struct rule_packet packet_at(const struct machine *machine, const struct net_address *local)
{
	const struct machine_address *address = machine_find_address(machine, local);
	int index = !address ? 0 : address->way_out ? address->way_out : address->interface;
	struct rule_packet packet = {.local = *local, .remote_port = REMOTE_PORT};

	for (size_t i = 0; index == 0 && i < machine->address_count; i++) // a floating address
		if (machine->addresses[i].address.family == local->family)
			index = machine->addresses[i].way_out;
	for (size_t i = machine->address_count; i-- > 0;) {
		const struct machine_address *other = &machine->addresses[i];
		if (other->interface == index && other->lasting &&
			other->address.family == local->family)
			packet.is_primary = other == address;
	}
	const struct machine_interface *interface = machine_find_index(machine, index);
	packet.interface = (uint32_t)index;
	if (interface)
		memcpy(packet.interface_name, interface->facts.name,
			strnlen(interface->facts.name, INTERFACE_NAME_SIZE - 1));
	return packet;
}

static void walk_ports(struct walk *walk, const struct firewall_subject *subject)
{
	const unsigned range = (unsigned)(subject->relay_last - subject->relay_first);

	for (unsigned sample = 0; sample <= RELAYED_SAMPLES; sample++) {
		walk->is_listen_port = sample == 0;
		walk->packet.local_port =
			sample == 0 ? subject->port
				    : (uint16_t)(subject->relay_first +
						 range * (2 * sample - 1) / (2 * RELAYED_SAMPLES));
		walk->packet.inbound = true;
		walk->packet.is_reply = false;
		walk_hooks(walk);
		walk->packet.inbound = false;
		walk->packet.is_reply = walk->is_listen_port;
		walk_hooks(walk);
	}
}

struct firewall_finding firewall_judge(
	const struct machine *machine, const struct firewall_subject *subject)
{
	struct walk walk = {.ruleset = &machine->ruleset, .rules_left = RULES_MAX};

	for (unsigned i = 0; i < subject->address_count; i++) {
		if (special_range_loopback(&subject->addresses[i]))
			continue;
		walk.packet = packet_at(machine, &subject->addresses[i]);
		walk.packet.user = subject->user;
		walk_ports(&walk, subject);
	}
	if (!walk.finding.effect && (machine->ruleset.incomplete || walk.rules_left == 0))
		walk.finding.effect = FIREWALL_UNKNOWN;
	return walk.finding;
}

struct firewall_subject firewall_subject_of(
	const struct machine *machine, const struct config *config)
{
	if (!config)
		return (struct firewall_subject){.port = 3478,
			.relay_first = 49152,
			.relay_last = 65535,
			.user = machine->user};
	return (struct firewall_subject){.addresses = config->address.listen,
		.address_count = config->address.listen_count,
		.port = config->address.port,
		.relay_first = config->address.relay_first,
		.relay_last = config->address.relay_last,
		.user = machine->user};
}

void firewall_warn(const struct firewall_finding *finding, struct warnings *warnings)
{
	if (firewall_needs_sockets(finding))
		status_warn(warnings,
			"%s, but the relay's packets bypass it: set [dataplane] port = socket and "
			"restart relay-dataplane, or %s",
			finding->text,
			finding->effect == FIREWALL_REWRITES
				? "exempt the relay's UDP ports from that rule"
				: "move the rule to [guard] block or [peers] deny");
}
