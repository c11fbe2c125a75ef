// SPDX-License-Identifier: BSD-3-Clause
// Evaluates the kernel's policy routing rules (`ip rule`) for the relay's packets. These are UDP
// packets from a local address, without a firewall mark or a socket. No I/O; part of routes_mirror.
#pragma once

#include "dataplane/api/route_fields.h"
#include "lib/net/address.h"

#include <linux/netlink.h>
#include <stddef.h>
#include <stdint.h>

enum {
	ROUTES_RULES_MAX = 1024, // further rules are ignored
	ROUTES_LISTEN_MAX = API_TABLES_EACH,
};

struct routes_rule {
	struct net_prefix source; // of length 0: any; address.family is the rule's
	uint32_t priority;
	uint32_t table; // 0: the rule's action is not a table lookup
	bool partial;   // holds for some of our packets only, or for some routes of the table
};

// Decodes RTM_NEWRULE or RTM_DELRULE. Returns 1 and sets *out, 0 if the rule matches no packet of
// the relay, or -EBADMSG.
[[nodiscard]] int routes_rule_decode(const struct nlmsghdr *message, struct routes_rule *out);

// The routing tables for one source address, in lookup order: `table`, main, then `behind`.
struct routes_lookup {
	uint32_t table;                     // 0: none
	uint32_t behind[API_TABLES_BEHIND]; // 0: no more
	// Set if the relay skips a rule; other_priority names the first such rule. A rule is
	// skipped if it is partial, or selects no table, a second table before main, or one table
	// too many. All later tables before main are then skipped too.
	bool other;
	uint32_t other_priority;
};

struct routes_rules {
	struct routes_rule *list; // in the kernel's order within each address family
	size_t count, room;
	struct net_address listen[ROUTES_LISTEN_MAX];
	struct routes_lookup lookups[ROUTES_LISTEN_MAX];
	unsigned listen_count;
};

void routes_rules_free(struct routes_rules *rules);

// Sets the listen addresses. Returns true if they have changed, so routes must be dumped again.
bool routes_rules_listen(
	struct routes_rules *rules, const struct net_address *listen, unsigned count);
// Replace the rules: call begin, add for each rule, then end. add returns false without memory, and
// the rules must then be dumped again. end returns true if routes must be dumped again.
void routes_rules_begin(struct routes_rules *rules);
bool routes_rules_add(struct routes_rules *rules, const struct routes_rule *rule);
bool routes_rules_end(struct routes_rules *rules);

// Returns true if a listen address uses a table other than main.
bool routes_rules_lead_elsewhere(const struct routes_rules *rules);
// Writes the dataplane tables (route_fields.h) that get a route of the kernel's `table`. Returns
// their number. source is NULL unless the route is a source route.
unsigned routes_rules_tables(const struct routes_rules *rules, uint32_t table, uint8_t family,
	const struct net_prefix *source, uint8_t out[static API_TABLES]);
