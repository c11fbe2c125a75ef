// SPDX-License-Identifier: BSD-3-Clause
// See isolated_rules.h.
#include "dataplane/steering/isolated_rules.h"

#include "dataplane/steering/homes.h"
#include "dataplane/steering/rss.h"
#include "dataplane/table/own_addresses.h"
#include "dataplane/table/relay_ports.h"

#include <rte_errno.h>
#include <rte_flow.h>

#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

enum {
	TABLE_BITS = 8,
	TABLE_SIZE = 1 << TABLE_BITS,
	// Further MAC addresses get no rules beyond this, because each rule is a firmware command.
	RULES_MAX = 4096,
};

enum port_use : uint8_t { USE_NONE, USE_SPREAD, USE_HOME };

// What a rule matches and does. It has no padding, because memcmp compares two.
struct match {
	uint8_t mac[6], address[16];
	uint8_t ipv6, use;
	uint16_t value, mask;      // of the destination port, in host order
	uint8_t table[TABLE_SIZE]; // USE_HOME: the queue for each value of the hash
};

struct isolated_rule {
	struct match match;
	struct rte_flow *flow; // NULL: not in the NIC
};

struct list {
	const struct isolated_wish *wish;
	struct isolated_rule *rules; // room for RULES_MAX
	unsigned count;
	enum port_use use[1 << 16]; // of each port
};

// ---- the hash that sees only the destination port ----

// With D as the port's first bit in the input, key bit D+38 maps the port's bits 8 to 1 to the
// hash's bits 0 to 7 (rss_plan.h has the formula). The key has no other bit.
static void make_key(bool ipv6, uint8_t key[static RSS_KEY_MIN])
{
	const unsigned bit = (ipv6 ? 272u : 80u) + 46 - TABLE_BITS;
	memset(key, 0, RSS_KEY_MIN);
	key[bit / 8] = (uint8_t)(0x80 >> bit % 8);
}

static unsigned index_of(uint32_t port)
{
	unsigned index = 0;
	for (unsigned bit = 1; bit <= TABLE_BITS; bit++)
		index = index << 1 | (port >> bit & 1);
	return index;
}

// Fills the table for a block of ports. Returns false if one table cannot tell their homes.
static bool fill_table(const struct isolated_wish *wish, const struct steering_homes *homes,
	uint32_t base, uint32_t size, uint8_t table[static TABLE_SIZE])
{
	for (uint32_t port = base; port < base + size; port += 2) {
		const uint8_t home = homes->worker[port / 2];
		const unsigned index = index_of(port);
		const uint8_t queue =
			(uint8_t)(home == STEERING_NOBODY ? index % wish->queues
							  : wish->queue_of_worker[home]);
		if (port - base >= 2 * TABLE_SIZE && table[index] != queue)
			return false;
		table[index] = queue;
	}
	return true;
}

// ---- which rules ----

static void mark(struct list *list, uint32_t first, uint32_t count, enum port_use use)
{
	memset(list->use + first, (int)use, count);
}

static void mark_ports(struct list *list, bool has_homes)
{
	const struct node_addresses *addresses = list->wish->addresses;
	struct relay_range ranges[2];
	relay_ports_ranges(list->wish->relay_ports, &ranges[0], &ranges[1]);
	mark(list, 0, sizeof(list->use), USE_NONE);
	for (unsigned i = 0; i < 2; i++)
		mark(list, ranges[i].first, ranges[i].last + 1u - ranges[i].first,
			has_homes ? USE_HOME : USE_SPREAD);
	mark(list, addresses->port, 1, USE_SPREAD);
	if (own_has_alternate(addresses))
		mark(list, addresses->alternate_port, 1, USE_SPREAD);
	if (addresses->stun_ports)
		mark(list, stun_ports_first(addresses->port), addresses->stun_ports, USE_SPREAD);
}

// Adds the fewest rules for the ports of a block. `size` is a power of two, and divides `base`.
static void cover(struct list *list, const struct match *to, uint32_t base, uint32_t size)
{
	struct match match = *to;
	match.use = list->use[base];
	match.value = (uint16_t)base;
	match.mask = (uint16_t) ~(size - 1);
	const bool uniform = memcmp(list->use + base, list->use + base + 1, size - 1) == 0;
	const struct steering_homes *homes =
		match.use == USE_HOME ? list->wish->homes[to->ipv6] : NULL;
	if (!uniform || (homes && !fill_table(list->wish, homes, base, size, match.table))) {
		cover(list, to, base, size / 2);
		cover(list, to, base + size / 2, size / 2);
	} else if (match.use != USE_NONE && list->count < RULES_MAX) {
		list->rules[list->count++].match = match;
	}
}

static int compare(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(struct match));
}

static void list_rules(struct list *list, const struct isolated_rules *set)
{
	const struct node_addresses *addresses = list->wish->addresses;
	for (unsigned m = 0; m < set->mac_count; m++)
		for (unsigned a = 0; a < addresses->listen_count; a++) {
			struct match to = {.ipv6 = addresses->listen[a].family == NET_IPV6};
			memcpy(to.mac, set->macs[m], sizeof(to.mac));
			memcpy(to.address, addresses->listen[a].bytes, to.ipv6 ? 16 : 4);
			mark_ports(list, list->wish->homes[to.ipv6] != NULL);
			cover(list, &to, 0, sizeof(list->use));
		}
	qsort(list->rules, list->count, sizeof(*list->rules), compare);
}

// ---- the NIC ----

// The pattern has no VLAN item and no EtherType, so mlx5 matches frames with and without a tag.
static struct rte_flow *create_with(uint16_t port, const struct match *match,
	const struct rte_flow_action_rss *rss, struct rte_flow_error *error)
{
	static const struct rte_flow_attr ingress = {.ingress = 1};
	struct rte_flow_item_eth eth = {0}, eth_mask = {0};
	// A first fragment has a UDP header, too. The kernel needs it for the reassembly.
	struct rte_flow_item_ipv4 v4 = {0}, v4_mask = {0};
	struct rte_flow_item_ipv6 v6 = {0}, v6_mask = {.has_frag_ext = 1};
	const struct rte_flow_item_udp udp = {.hdr.dst_port = rte_cpu_to_be_16(match->value)},
				       udp_mask = {.hdr.dst_port = rte_cpu_to_be_16(match->mask)};
	memcpy(&eth.hdr.dst_addr, match->mac, sizeof(match->mac));
	memset(&eth_mask.hdr.dst_addr, 0xFF, sizeof(match->mac));
	memcpy(&v4.hdr.dst_addr, match->address, sizeof(v4.hdr.dst_addr));
	v4_mask.hdr.dst_addr = UINT32_MAX;
	v4_mask.hdr.fragment_offset = RTE_BE16(RTE_IPV4_HDR_MF_FLAG | RTE_IPV4_HDR_OFFSET_MASK);
	memcpy(&v6.hdr.dst_addr, match->address, sizeof(match->address));
	memset(&v6_mask.hdr.dst_addr, 0xFF, sizeof(match->address));
	const struct rte_flow_item networks[2] = {
		{.type = RTE_FLOW_ITEM_TYPE_IPV4, .spec = &v4, .mask = &v4_mask},
		{.type = RTE_FLOW_ITEM_TYPE_IPV6, .spec = &v6, .mask = &v6_mask},
	};
	const struct rte_flow_item pattern[] = {
		{.type = RTE_FLOW_ITEM_TYPE_ETH, .spec = &eth, .mask = &eth_mask},
		networks[match->ipv6],
		{.type = RTE_FLOW_ITEM_TYPE_UDP, .spec = &udp, .mask = &udp_mask},
		{.type = RTE_FLOW_ITEM_TYPE_END},
	};
	const struct rte_flow_action actions[] = {
		{.type = RTE_FLOW_ACTION_TYPE_RSS, .conf = rss},
		{.type = RTE_FLOW_ACTION_TYPE_END},
	};
	return rte_flow_create(port, &ingress, pattern, actions, error);
}

// A list of queues whose length is a power of two becomes the indirection table as it is
// (mlx5_ind_table_obj_setup). Any other list is repeated to fill the largest table.
static struct rte_flow *create(
	const struct isolated_wish *wish, const struct match *match, struct rte_flow_error *error)
{
	const bool to_home = match->use == USE_HOME;
	uint8_t key[RSS_KEY_MIN];
	uint16_t queues[TABLE_SIZE];
	const struct rte_flow_action_rss rss = {
		.func = RTE_ETH_HASH_FUNCTION_TOEPLITZ,
		.types = rss_udp_type(match->ipv6 ? NET_IPV6 : NET_IPV4),
		.key_len = to_home ? sizeof(key) : 0,
		.key = to_home ? key : NULL, // NULL: the driver's default
		.queue_num = to_home ? TABLE_SIZE : wish->queues,
		.queue = queues,
	};
	make_key(match->ipv6, key);
	for (unsigned i = 0; i < TABLE_SIZE; i++)
		queues[i] = to_home ? match->table[i] : (uint16_t)i;
	return create_with(wish->port, match, &rss, error);
}

static void create_missing(struct isolated_rules *set, const struct isolated_wish *wish)
{
	for (struct isolated_rule *rule = set->rules; rule < set->rules + set->count; rule++) {
		struct rte_flow_error error = {0};
		if (!rule->flow)
			rule->flow = create(wish, &rule->match, &error);
		if (rule->flow)
			continue;
		snprintf(set->refusal, sizeof(set->refusal), "%s (%s)", rte_strerror(rte_errno),
			error.message ? error.message : "no details");
		return;
	}
}

void isolated_rules_update(struct isolated_rules *set, const struct isolated_wish *wish)
{
	static struct list list;
	list.wish = wish;
	list.count = 0;
	list.rules = calloc(RULES_MAX, sizeof(*list.rules));
	snprintf(set->refusal, sizeof(set->refusal), "%s", list.rules ? "" : strerror(ENOMEM));
	if (!list.rules)
		return;
	list_rules(&list, set);
	for (unsigned i = 0; i < set->count; i++) {
		struct isolated_rule *same = bsearch(
			&set->rules[i], list.rules, list.count, sizeof(*list.rules), compare);
		if (same && !same->flow) {
			same->flow = set->rules[i].flow;
			set->rules[i].flow = NULL;
		}
	}
	// The old rules go first, because the NIC may copy a packet for two rules with one pattern.
	isolated_rules_destroy(set);
	set->port = wish->port;
	set->rules = list.rules;
	set->count = list.count;
	create_missing(set, wish);
}

void isolated_rules_destroy(struct isolated_rules *set)
{
	struct rte_flow_error error;
	for (unsigned i = 0; i < set->count; i++)
		if (set->rules[i].flow)
			rte_flow_destroy(set->port, set->rules[i].flow, &error);
	free(set->rules);
	set->rules = NULL;
	set->count = 0;
}
