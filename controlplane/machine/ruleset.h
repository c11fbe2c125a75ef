// SPDX-License-Identifier: BSD-3-Clause
// A copy of the kernel's firewall and NAT rules. The rules of nf_tables stay in their netlink form,
// which rule.h evaluates. Those of iptables-legacy are translated into that form.
#pragma once

#include "lib/net/attribute.h"

constexpr size_t RULESET_ITEMS_MAX = 100000; // of one list
constexpr unsigned RULESET_TRIES = 3;        // to read rules that change meanwhile

// A netlink message about a chain, a rule or a set.
struct ruleset_item {
	uint8_t family;         // NFPROTO_*
	bool is_legacy;         // nf_tables may have another table of the same name
	struct attribute table; // name
	struct attribute name;  // of the chain or set; for a rule, of its chain
	struct attribute all;   // the message's attributes, in memory of their own
	size_t order;           // in the kernel's list
};

// Sorted by family, is_legacy, table, name and order.
struct ruleset_list {
	struct ruleset_item *items;
	size_t count, room;
};

struct ruleset {
	struct ruleset_list chains, rules, sets;
	// Each item has all elements of a set. A large set has no item.
	struct ruleset_list elements;
	// The machine has rules that are not here: they are too many, or reading them failed.
	bool incomplete;
};

// Reads the ruleset of this network namespace. Without CAP_NET_ADMIN, it is empty.
void ruleset_read(struct ruleset *out);
void ruleset_forget(struct ruleset *ruleset);

// Returns the first item with this name in the family and table of `beside`, and sets *count.
const struct ruleset_item *ruleset_find(const struct ruleset_list *list,
	const struct ruleset_item *beside, struct attribute name, size_t *count);

// Returns the 32-bit number of this type in a list of attributes, or 0.
uint32_t ruleset_number(struct attribute list, uint16_t type);
// Tells if a list has an attribute of this type that is not empty.
bool ruleset_has(struct attribute list, uint16_t type);
// Tells if an attribute is this string.
bool ruleset_is(struct attribute attribute, const char *text);
