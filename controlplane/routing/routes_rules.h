// SPDX-License-Identifier: BSD-3-Clause
// The kernel's rules (`ip rule`) that choose routing tables, as far as they are about what the
// relay sends: UDP packets from an address of its own, with no mark, by no socket. No I/O; a part
// of routes_mirror.
#pragma once

#include "dataplane/api/route_fields.h"
#include "lib/net/address.h"

#include <linux/netlink.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
	ROUTES_RULES_MAX = 1024, // more are not looked at
	ROUTES_LISTEN_MAX = API_TABLES_EACH,
};

struct routes_rule {
	struct net_prefix source; // of length 0: any; address.family is the rule's
	uint32_t priority;
	uint32_t table; // 0: the rule does something else than to look into a table
	bool partial;   // holds for some of our packets only, or for some routes of the table
};

// RTM_NEWRULE, RTM_DELRULE. 1 and *out; 0: the rule is about no packet of the relay's; -EBADMSG.
int routes_rule_decode(const struct nlmsghdr *message, struct routes_rule *out);

// Where the kernel looks for the way of a packet from an address: in this table, then in main,
// then in those behind it.
struct routes_lookup {
	uint32_t table;                     // 0: none
	uint32_t behind[API_TABLES_BEHIND]; // 0: no more
	// The first rule that is not followed: it leads to a second table before main, or to none,
	// or it is partial, or its table is one too many. No later table before main is followed
	// either.
	bool other;
	uint32_t other_priority;
};

struct routes_rules {
	struct routes_rule *list; // in the kernel's order, IPv4's and IPv6's each by themselves
	size_t count, room;
	struct net_address listen[ROUTES_LISTEN_MAX];
	struct routes_lookup lookups[ROUTES_LISTEN_MAX];
	unsigned listen_count;
};

void routes_rules_free(struct routes_rules *rules);

// Another list of listen addresses. True if it differs: routes are to be read again.
bool routes_rules_listen(
	struct routes_rules *rules, const struct net_address *listen, unsigned count);
// A new list of rules: begin, add each (false without memory: the list has to be read again), end.
// True as above.
void routes_rules_begin(struct routes_rules *rules);
bool routes_rules_add(struct routes_rules *rules, const struct routes_rule *rule);
bool routes_rules_end(struct routes_rules *rules);

// Whether some other table than main counts.
bool routes_rules_lead_elsewhere(const struct routes_rules *rules);
// The dataplane's tables that a route of a kernel's table belongs into (route_fields.h).
// Returns how many. source is NULL unless the route is a source route.
unsigned routes_rules_tables(const struct routes_rules *rules, uint32_t table, uint8_t family,
	const struct net_prefix *source, uint8_t out[static API_TABLES]);
