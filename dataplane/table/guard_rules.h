// SPDX-License-Identifier: BSD-3-Clause
// The rules that block source IP prefixes. The operator sets them in the configuration or with
// relayctl. Each prefix has at most one rule, and the longest matching prefix decides.
//
// The main lcore compiles the rules into an immutable lookup table of sorted address ranges.
// Workers get that table with their settings (stage/worker_settings.h), and do a binary search in
// it.
//
// After a change, the old table is kept until all workers use the new one. The next change has to
// wait for that (server/publish.h), so at most two tables exist.
#pragma once

#include "dataplane/api/messages.h"
#include "dataplane/api/guard_table.h"

#include <stddef.h>
#include <stdint.h>

enum { GUARD_RULES_MAX = API_GUARD_RULES_MAX };

// All block rules and the lookup table built from them. Only the main lcore uses this struct.
struct guard_rules {
	struct api_guard_rule *rules;
	unsigned count;
	struct guard_table *table;   // the lookup table built from all rules; NULL: no rules
	struct guard_table *retired; // the previous table, which workers still use
	bool in_use;                 // true if `table` has been handed to the workers
	// While this is true, a change of the rules does not rebuild `table`. The caller sets it
	// for a batch of changes.
	bool defers;
	bool is_stale; // `table` lacks changes that were made while `defers` was set
};

// Creates an empty set of rules, or returns NULL without memory. Main lcore. Free it only while no
// worker runs.
struct guard_rules *guard_rules_create(void);
void guard_rules_free(struct guard_rules *rules);

// Returns the rule of exactly this prefix, or NULL. Main lcore.
const struct api_guard_rule *guard_rules_find(
	const struct guard_rules *rules, const struct net_prefix *prefix);
// Checks if a rule could be added. Returns 0, -EINVAL if one of its fields is invalid, or -ENOSPC
// if there are already GUARD_RULES_MAX rules. Only the main lcore calls it.
int guard_rules_check(const struct guard_rules *rules, const struct api_guard_rule *rule);
// Adds or replaces the rule of a prefix. Returns 0, an error of guard_rules_check, or -ENOMEM. An
// error changes nothing. Main lcore.
int guard_rules_set(struct guard_rules *rules, const struct api_guard_rule *rule);
// Removes a rule. Returns 0, -ENOENT, -EINVAL or -ENOMEM. After -ENOMEM, the rule stays. Main
// lcore.
int guard_rules_remove(struct guard_rules *rules, const struct net_prefix *prefix);
// Compiles all rules into a new lookup table, rules->table. Returns 0, or -ENOMEM, which changes
// nothing. Only the main lcore calls it.
int guard_rules_build(struct guard_rules *rules);

// Frees the old lookup table after a change of the rules. The main lcore calls it once all workers
// use the new table.
void guard_rules_reclaim(struct guard_rules *rules);
