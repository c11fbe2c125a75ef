// SPDX-License-Identifier: BSD-3-Clause
// Peer rules; the order of judgement is in peer_rules.h.
#include "controlplane/turn/peer_rules.h"

#include "lib/net/ranges.h"
#include "lib/net/special_ranges.h"
#include "lib/wire/stun_ports.h"

#include <stdlib.h>

static_assert(CONFIG_RULES_MAX + CONFIG_LISTEN_MAX <= PEER_LIST_MAX, "each rule fits");

static void add(struct peer_lists *lists, enum peer_list list, struct net_range range)
{
	lists->ranges[list][lists->count[list]++] = range;
}

static void merge(struct peer_lists *lists, enum peer_list list)
{
	lists->count[list] = net_ranges_merge(lists->ranges[list], lists->count[list]);
}

static void make_lists(struct peer_lists *lists, const struct config *config)
{
	memset(lists->count, 0, sizeof(lists->count));
	for (unsigned i = 0; i < config->peers.deny_count; i++)
		add(lists, PEER_LIST_DENY, config->peers.deny[i]);
	for (unsigned i = 0; i < config->peers.allow_count; i++) {
		const struct net_range *range = &config->peers.allow[i];
		add(lists, PEER_LIST_ALLOW, *range);
		if (net_address_equal(&range->first, &range->last))
			add(lists, PEER_LIST_HOST, *range);
	}
	for (enum peer_list list = 0; list < PEER_LISTS; list++) {
		merge(lists, list);
		// Behind 1:1 NAT an address of ours has two names, and a rule may use either.
		// An address from DNS does not count, so that a forged answer opens nothing.
		for (unsigned i = 0; i < config->address.listen_count; i++) {
			const struct net_address *own = &config->address.listen[i];
			if (config->address.external_name[i][0] != 0 ||
				!peer_lists_hold(lists, list, &config->address.external[i]))
				continue;
			add(lists, list, (struct net_range){*own, *own});
			merge(lists, list);
		}
	}
}

void peer_rules_init(struct peer_rules *rules, const struct config *config)
{
	*rules = (struct peer_rules){.config = config};
	make_lists(&rules->lists, config);
}

void peer_rules_free(struct peer_rules *rules)
{
	free(rules->local);
	rules->local = NULL;
	rules->local_count = 0;
}

void peer_rules_earlier_ports(struct peer_rules *rules, uint16_t first, uint16_t last)
{
	if (rules->earlier_first == 0 || first < rules->earlier_first)
		rules->earlier_first = first;
	if (last > rules->earlier_last)
		rules->earlier_last = last;
}

void peer_rules_reconfigure(struct peer_rules *rules, const struct config *config)
{
	rules->config = config;
	make_lists(&rules->lists, config);
}

bool peer_rules_set_local(
	struct peer_rules *rules, const struct net_address *addresses, size_t count)
{
	struct net_address *copy = NULL;
	if (count > 0) {
		copy = calloc(count, sizeof(*copy));
		if (copy == NULL)
			return false;
		memcpy(copy, addresses, count * sizeof(*copy));
	}
	free(rules->local);
	rules->local = copy;
	rules->local_count = count;
	return true;
}

static bool in_list(const struct net_address *list, size_t count, const struct net_address *address)
{
	for (size_t i = 0; i < count; i++) {
		if (net_address_equal(&list[i], address))
			return true;
	}
	return false;
}

// A listen address, or an external one. That of [address] loopback has no relayed ports.
static bool is_ours(const struct config *config, const struct net_address *address)
{
	for (unsigned i = 0; i < config->address.listen_count; i++)
		if (net_address_equal(&config->address.listen[i], address))
			return !config_is_for_programs(config, i);
	return in_list(config->address.external, config->address.listen_count, address);
}

bool peer_rules_reach_host(const struct peer_rules *rules, const struct net_address *peer)
{
	const struct config *config = rules->config;
	return (in_list(config->address.listen, config->address.listen_count, peer) ||
		       in_list(rules->local, rules->local_count, peer)) &&
	       peer_lists_hold(&rules->lists, PEER_LIST_HOST, peer) &&
	       !peer_lists_deny(&rules->lists, peer);
}

// *ours: the address is one of our relay addresses, where only the relayed ports may be reached.
static bool permitted(const struct peer_rules *rules, const struct net_address *peer, bool *ours)
{
	const struct config *config = rules->config;
	*ours = false;
	if (peer->family != NET_IPV4 && peer->family != NET_IPV6)
		return false;
	struct net_address canonical = net_address_canonical(peer);
	if (peer_lists_deny(&rules->lists, peer))
		return false;
	if (is_ours(config, peer)) {
		*ours = true;
		return true;
	}
	if (peer_rules_reach_host(rules, peer))
		return true;
	if (is_ours(config, &canonical) || in_list(rules->local, rules->local_count, peer) ||
		in_list(rules->local, rules->local_count, &canonical))
		return false;
	return peer_lists_allow(&rules->lists, peer);
}

bool peer_rules_permit_address(const struct peer_rules *rules, const struct net_address *peer)
{
	bool ours;
	return permitted(rules, peer, &ours);
}

static bool listen_port(const struct peer_rules *rules, uint16_t port)
{
	const struct config *config = rules->config;
	return port == config->address.port || port == config->address.alternate_port ||
	       stun_ports_contain(config->address.port, config->address.stun_ports, port);
}

static bool relayed_port(const struct peer_rules *rules, uint16_t port)
{
	const struct config *config = rules->config;
	return (port >= config->address.relay_first && port <= config->address.relay_last) ||
	       (rules->earlier_first != 0 && port >= rules->earlier_first &&
		       port <= rules->earlier_last);
}

bool peer_rules_permit_endpoint(const struct peer_rules *rules, const struct net_endpoint *peer)
{
	bool ours;
	if (peer->port == 0 || !permitted(rules, &peer->address, &ours))
		return false;
	if (!ours)
		return true;
	return !listen_port(rules, peer->port) &&
	       (relayed_port(rules, peer->port) || peer_rules_reach_host(rules, &peer->address));
}
