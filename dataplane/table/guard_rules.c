// SPDX-License-Identifier: BSD-3-Clause
// Keeping the rules, and the table that is made of them, see guard_rules.h. Main lcore.
#include "dataplane/table/guard_rules.h"

#include "dataplane/api/guard_table.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

struct guard_rules *guard_rules_create(void)
{
	struct guard_rules *rules = calloc(1, sizeof(*rules));
	if (rules == NULL)
		return NULL;
	rules->rules = calloc(GUARD_RULES_MAX, sizeof(*rules->rules));
	if (rules->rules == NULL) {
		free(rules);
		return NULL;
	}
	return rules;
}

void guard_rules_free(struct guard_rules *rules)
{
	if (rules == NULL)
		return;
	guard_table_free(rules->table);
	guard_table_free(rules->retired);
	explicit_bzero(rules->rules, GUARD_RULES_MAX * sizeof(*rules->rules));
	free(rules->rules);
	free(rules);
}

void guard_rules_reclaim(struct guard_rules *rules)
{
	guard_table_free(rules->retired);
	rules->retired = NULL;
	rules->in_use = true;
}

int guard_rules_build(struct guard_rules *rules)
{
	struct guard_table *table = NULL;
	if (rules->count) {
		table = guard_table_create(rules->rules, rules->count);
		if (table == NULL)
			return -ENOMEM;
	}
	if (rules->in_use)
		rules->retired = rules->table;
	else
		guard_table_free(rules->table);
	rules->in_use = false;
	rules->table = table;
	rules->is_stale = false;
	return 0;
}

static int build_or_defer(struct guard_rules *rules)
{
	if (!rules->defers)
		return guard_rules_build(rules);
	rules->is_stale = true;
	return 0;
}

static bool prefix_valid(const struct net_prefix *prefix)
{
	unsigned bits = prefix->address.family == NET_IPV4   ? 32
			: prefix->address.family == NET_IPV6 ? 128
							     : 0;
	if (bits == 0 || prefix->length > bits)
		return false;
	struct net_prefix clean = net_prefix_of(&prefix->address, prefix->length);
	return net_address_equal(&clean.address, &prefix->address);
}

static struct api_guard_rule *find(struct guard_rules *rules, const struct net_prefix *prefix)
{
	for (unsigned i = 0; i < rules->count; i++)
		if (rules->rules[i].prefix.length == prefix->length &&
			net_address_equal(&rules->rules[i].prefix.address, &prefix->address))
			return &rules->rules[i];
	return NULL;
}

const struct api_guard_rule *guard_rules_find(
	const struct guard_rules *rules, const struct net_prefix *prefix)
{
	return find((struct guard_rules *)rules, prefix);
}

int guard_rules_check(const struct guard_rules *rules, const struct api_guard_rule *rule)
{
	if (!prefix_valid(&rule->prefix) ||
		(rule->action != API_GUARD_BLOCK && rule->action != API_GUARD_ALLOW) ||
		(rule->origin != API_GUARD_CONFIGURED && rule->origin != API_GUARD_ADDED))
		return -EINVAL;
	if (rules->count == GUARD_RULES_MAX && guard_rules_find(rules, &rule->prefix) == NULL)
		return -ENOSPC;
	return 0;
}

int guard_rules_set(struct guard_rules *rules, const struct api_guard_rule *rule)
{
	int result = guard_rules_check(rules, rule);
	if (result)
		return result;
	struct api_guard_rule *found = find(rules, &rule->prefix), saved = {0};
	if (found)
		saved = *found;
	else
		found = &rules->rules[rules->count++];
	*found = *rule;
	found->reserved = 0;
	result = build_or_defer(rules);
	if (result && saved.action)
		*found = saved;
	else if (result)
		rules->count--;
	return result;
}

int guard_rules_remove(struct guard_rules *rules, const struct net_prefix *prefix)
{
	if (!prefix_valid(prefix))
		return -EINVAL;
	struct api_guard_rule *found = find(rules, prefix);
	if (found == NULL)
		return -ENOENT;
	struct api_guard_rule saved = *found, *last = &rules->rules[rules->count - 1];
	*found = *last;
	rules->count--;
	int result = build_or_defer(rules);
	if (result) {
		rules->count++;
		*found = saved;
		return result;
	}
	explicit_bzero(last, sizeof(*last));
	return 0;
}
