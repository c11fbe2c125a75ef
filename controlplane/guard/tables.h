// SPDX-License-Identifier: BSD-3-Clause
// Builds the output of `relayctl guard`, the command that shows the relay's flood protection. The
// tables list the dropped packets by reason, the rate limits, and the block and allow rules.
#pragma once

#include "controlplane/admin/table.h"
#include "dataplane/api/counters.h"
#include "lib/net/address_text.h"

#include <stdlib.h>
#include <string.h>

// The reasons for which the relay drops a packet, one in each row. Either an XDP program or a
// worker thread of the dataplane drops it. A row names the counters that record those drops.
static const struct guard_reason {
	const char *key, *text;
	struct counter_name xdp; // zeros if only workers detect this reason
	struct counter_name workers[2];
} guard_reasons[] = {
	{"blocked", "source is blocked", COUNTER_XDP(blocked), {COUNTER_DROP(blocked)}},
	{"source", "invalid source address", COUNTER_XDP(source),
		{COUNTER_DROP(bad_relayed_source)}},
	{"unallocated", "relayed port not in use", COUNTER_XDP(unallocated),
		{COUNTER_DROP(no_allocation)}},
	{"length", "contradicting lengths", COUNTER_XDP(length), {COUNTER_DROP(bad_length)}},
	{"short", "shorter than any message", COUNTER_XDP(short), {COUNTER_DROP(truncated)}},
	{"first_byte", "unknown protocol", COUNTER_XDP(first_byte),
		{COUNTER_DROP(first_byte_unknown)}},
	{"stun", "invalid or unexpected STUN", COUNTER_XDP(stun),
		{COUNTER_DROP(stun_malformed), COUNTER_DROP(stun_unexpected)}},
	{"channel_data", "malformed ChannelData", COUNTER_XDP(channel),
		{COUNTER_DROP(channel_malformed)}},
	{"requests", "requests of one network", COUNTER_XDP(budget), {COUNTER_DROP(punt_budget)}},
	{"requests_total", "requests of all networks", {}, {COUNTER_DROP(punt_total)}},
	{"replies", "replies to one network", {}, {COUNTER_DROP(reply_budget)}},
	{"new_allocations", "new allocations", {}, {COUNTER_EVENT(flood_refused)}},
	{"native", "invalid native message", {},
		{COUNTER_DROP(native_malformed), COUNTER_DROP(native_type)}},
	{"sender", "native data of one sender", {}, {COUNTER_DROP(sender_budget)}},
	{"address", "native data for one address", {}, {COUNTER_DROP(address_budget)}},
};

enum {
	GUARD_REASONS = sizeof(guard_reasons) / sizeof(guard_reasons[0]),
	GUARD_PREFIX_TEXT_SIZE = NET_ADDRESS_TEXT_SIZE + 4,
};

struct guard_facts {
	uint64_t by_xdp[GUARD_REASONS], by_workers[GUARD_REASONS];
	struct api_guard_limits limits;
	struct admin_registration registration;
	struct api_guard_rule *rules;
	size_t rule_count;
};

// Takes one of the dataplane's counters, and adds its value to the total for its drop reason in
// *facts. Ignores a counter that belongs to no drop reason in guard_reasons.
static inline void guard_facts_count(struct guard_facts *facts, const struct api_counter *counter)
{
	for (size_t i = 0; i < GUARD_REASONS; i++) {
		const struct guard_reason *reason = &guard_reasons[i];
		if (counter->worker == API_NO_PORT) {
			if (counter_is(counter, reason->xdp))
				facts->by_xdp[i] += counter->value;
		} else if (counter_is(counter, reason->workers[0]) ||
			   counter_is(counter, reason->workers[1])) {
			facts->by_workers[i] += counter->value;
		}
	}
}

// Writes a prefix with its length into text, and returns text.
static inline const char *guard_prefix_text(
	const struct net_prefix *prefix, char text[static GUARD_PREFIX_TEXT_SIZE])
{
	char address[NET_ADDRESS_TEXT_SIZE];

	snprintf(text, GUARD_PREFIX_TEXT_SIZE, "%s/%u",
		net_address_format(&prefix->address, address), prefix->length);
	return text;
}

static inline void guard_table_drops(struct admin_table *table, const struct guard_facts *facts)
{
	admin_table_map(table, "drops", NULL, NULL);
	for (size_t i = 0; i < GUARD_REASONS; i++) {
		admin_table_row(table, guard_reasons[i].key);
		admin_table_text(table, NULL, "DROPPED BECAUSE OF", "%s", guard_reasons[i].text);
		admin_table_count(table, "xdp", NULL, facts->by_xdp[i]);
		if (guard_reasons[i].xdp.text)
			admin_table_count(table, NULL, "XDP", facts->by_xdp[i]);
		else
			admin_table_figure(table, "XDP", "-");
		admin_table_count(table, "workers", "WORKERS", facts->by_workers[i]);
		admin_table_count(table, NULL, "TOTAL", facts->by_xdp[i] + facts->by_workers[i]);
	}
}

static inline void guard_table_limits(struct admin_table *table, const struct guard_facts *facts)
{
	const struct api_guard_limits *guard = &facts->limits;
	const struct admin_registration *registration = &facts->registration;
	const struct {
		const char *key, *label;
		uint32_t value;
	} limits[] = {
		{"reply_bytes", "bytes of replies to one network", guard->reply_bytes},
		{"punts", "requests of one network, without an allocation", guard->punts},
		{"punts_with_allocation", "requests of one network, with one",
			guard->punts_with_allocation},
		{"punts_total", "requests of all networks, without an allocation",
			guard->punts_total},
		{"new_allocations", "new allocations of each worker", guard->new_allocations},
		{"sender_bytes", "bytes by address of one sender, on each worker",
			registration->sender_bytes},
		{"address_bytes", "bytes for one address, on each worker",
			registration->address_bytes},
		{"new_leases", "new leases", registration->new_leases},
		{"puzzle_above", "registrations without a puzzle (admission = pow)",
			registration->puzzle_above},
	};

	admin_table_record(table, "limits", "Limits, per second", NULL);
	for (size_t i = 0; i < sizeof(limits) / sizeof(limits[0]); i++)
		admin_table_count(table, limits[i].key, limits[i].label, limits[i].value);
}

static inline int guard_compare_rules(const void *a, const void *b)
{
	const struct net_prefix *p = &((const struct api_guard_rule *)a)->prefix;
	const struct net_prefix *q = &((const struct api_guard_rule *)b)->prefix;
	int order = net_address_compare(&p->address, &q->address);

	return order ? order : (int)p->length - (int)q->length;
}

static inline void guard_table_rule(struct admin_table *table, const struct api_guard_rule *rule)
{
	const char *action = rule->action == API_GUARD_BLOCK   ? "block"
			     : rule->action == API_GUARD_ALLOW ? "allow"
							       : "unknown";
	char prefix[GUARD_PREFIX_TEXT_SIZE];

	admin_table_row(table, NULL);
	admin_table_text(table, NULL, "RULE", "%s", action);
	admin_table_text(table, "prefix", "PREFIX", "%s", guard_prefix_text(&rule->prefix, prefix));
	admin_table_text(table, "rule", NULL, "%s", action);
	admin_table_text(table, "from", "FROM", "%s",
		rule->origin == API_GUARD_CONFIGURED ? "configuration" : "relayctl");
}

// Writes the output of `relayctl guard` to `table`: the dropped packets, the rate limits, and the
// block and allow rules. Sorts facts->rules in place.
static inline void guard_table_all(struct admin_table *table, struct guard_facts *facts)
{
	guard_table_drops(table, facts);
	guard_table_limits(table, facts);
	if (facts->rule_count > 0)
		qsort(facts->rules, facts->rule_count, sizeof(*facts->rules), guard_compare_rules);
	admin_table_list(table, "rules", "Rules", "Rules: none");
	for (size_t i = 0; i < facts->rule_count; i++)
		guard_table_rule(table, &facts->rules[i]);
}
