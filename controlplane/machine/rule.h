// SPDX-License-Identifier: BSD-3-Clause
// Evaluates one firewall rule for a UDP packet of the relay whose remote address is left open. No
// I/O.
#pragma once

#include "controlplane/machine/ruleset.h"
#include "lib/net/address.h"

struct rule_packet {
	bool inbound;
	bool is_reply; // connection tracking calls it established; otherwise it is new
	struct net_address local;
	uint16_t local_port, remote_port;
	bool is_primary; // masquerading would choose the local address anyway
	uint32_t interface;
	char interface_name[INTERFACE_NAME_SIZE];
	uint32_t user; // of the socket that sends it
};

// A rule's match is the highest of its conditions.
enum rule_match : uint8_t {
	RULE_ALWAYS,
	RULE_PERHAPS,    // by a rate, or by something that this code does not know
	RULE_BY_ADDRESS, // for some remote addresses
	RULE_NEVER,
};

enum rule_action : uint8_t {
	RULE_CONTINUE,
	RULE_ACCEPT,
	RULE_DROP,
	RULE_REWRITE,
	RULE_RETURN,
	RULE_JUMP,
	RULE_GOTO,
};

struct rule_result {
	enum rule_match match;
	enum rule_action action;
	struct attribute chain; // of RULE_JUMP and RULE_GOTO
};

struct rule_result rule_evaluate(const struct ruleset *ruleset, const struct ruleset_item *rule,
	const struct rule_packet *packet);

// ---- rule_xtables.c: the extensions of iptables, given the data of their expression ----

enum rule_match rule_xtables_match(struct attribute data, const struct rule_packet *packet);
enum rule_action rule_xtables_target(struct attribute data, const struct rule_packet *packet);

// ---- for both files ----

static inline enum rule_match rule_if(bool matches)
{
	return matches ? RULE_ALWAYS : RULE_NEVER;
}

static inline enum rule_match rule_both(enum rule_match a, enum rule_match b)
{
	return a > b ? a : b;
}

static inline size_t rule_address_size(const struct rule_packet *packet)
{
	return packet->local.family == NET_IPV4 ? 4 : 16;
}

static inline uint16_t rule_port(const struct rule_packet *packet, bool source)
{
	return source == packet->inbound ? packet->remote_port : packet->local_port;
}

// Returns the bit of the packet's state, which nftables and iptables number alike.
static inline uint32_t rule_state(const struct rule_packet *packet)
{
	return packet->is_reply ? 1u << 1 : 1u << 3;
}

// Returns what source NAT to this address does. nullptr stands for masquerading.
static inline enum rule_action rule_source_nat(
	const struct rule_packet *packet, const void *address)
{
	const bool stays =
		address ? memcmp(address, packet->local.bytes, rule_address_size(packet)) == 0
			: packet->is_primary;
	return stays ? RULE_ACCEPT : RULE_REWRITE;
}
