// SPDX-License-Identifier: BSD-3-Clause
// Rules and limits of the guard where they act: in the workers (table/guard_rules.h,
// table/guard_budgets.h) and in the XDP programs of the ports. Main lcore.
#pragma once

#include "dataplane/api/messages.h"

struct command_request;
struct config;
struct dataplane;

// Takes limits and rules from the configuration, behind the start of the ports and before that of
// the workers. 0 or -errno.
int guard_start(struct dataplane *dataplane, const struct config *config);
// Adds the rules of an earlier ledger, before the workers start. Skips a rule that fails.
void guard_restore(struct dataplane *dataplane, const struct api_guard_rule *rules, size_t count);

// Other settings are on their way to the workers: the XDP programs learn the highest channel.
void guard_settings_changed(struct dataplane *dataplane);

// API_GUARD_SET, API_GUARD_REMOVE. 1: on its way to the workers; the last of them answers the
// request. -EAGAIN: workers are still busy with the change before. Other errno as messages.h says;
// then nothing has changed. If `from` is NULL, success is 0, and the workers get this change
// together with the next one.
int guard_set(struct dataplane *dataplane, const struct api_guard_rule *rule,
	const struct command_request *from);
int guard_remove(struct dataplane *dataplane, const struct net_prefix *prefix,
	const struct command_request *from);
// Gives the workers the changes that still wait, because the next change failed or did not come.
// Call it in each turn of the loop.
void guard_publish_stale(struct dataplane *dataplane);
// API_GUARD_LIMITS_SET: 0 or -errno, at once. Each limit is one word that the workers read.
int guard_limit(struct dataplane *dataplane, const struct api_guard_limits *limits);
// API_GUARD_RULES: the rule at a position from 0, false behind the last. A change meanwhile may
// move one rule to another position.
bool guard_rule_at(
	const struct dataplane *dataplane, unsigned position, struct api_guard_rule *rule);
