// SPDX-License-Identifier: BSD-3-Clause
// Tells a watch what the guard does to its user: the rules that block an allocation's addresses,
// and the drops that may hide a client that has no allocation yet. See watch.h.
#include "controlplane/turn/watch.h"

#include "dataplane/api/counters.h"
#include "lib/net/address_text.h"

#include <stdio.h>

// ---- the rules ----

static void write_rule(const struct api_guard_rule *rule, char out[static WATCH_RULE_SIZE])
{
	char address[NET_ADDRESS_TEXT_SIZE] = "hidden";

	if (api_watch_shows_prefix(&rule->prefix))
		net_address_format(&rule->prefix.address, address);
	snprintf(out, WATCH_RULE_SIZE, "%s %s/%u",
		rule->origin == API_GUARD_CONFIGURED ? "[guard] block =" : "relayctl guard block",
		address, rule->prefix.length);
}

void watch_guard_report_blocks(struct watch *watch, const struct watch_allocation *of,
	const struct api_watch_reading *reading, uint64_t now_ms)
{
	static const struct {
		const char *begun, *begun_text, *ended, *ended_text;
	} sides[API_WATCH_SIDES] = {
		[API_WATCH_CLIENT] = {"client_blocked",
			"the guard blocks the client's address, so nothing passes from or to it",
			"client_unblocked", "the client's address is no longer blocked"},
		[API_WATCH_PEER] = {"peer_blocked",
			"the guard blocks a peer's address, so nothing passes from or to that peer",
			"peer_unblocked", "no permitted peer is blocked any more"},
	};

	for (unsigned side = 0; side < API_WATCH_SIDES; side++) {
		const struct api_guard_rule *rule = &reading->blocks[side];
		struct watch_event event = {.kind = WATCH_BLOCK, .at_ms = now_ms};
		if (memcmp(rule, &of->last.blocks[side], sizeof(*rule)) == 0)
			continue;
		if (rule->action == 0) {
			event.reason = sides[side].ended;
			watch_report(watch, of, event, "%s", sides[side].ended_text);
			continue;
		}
		event.reason = sides[side].begun;
		event.remedy =
			"if that is not intended, find the rule with \"relayctl guard\", and "
			"remove it or allow an exception";
		write_rule(rule, event.rule);
		watch_report(watch, of, event, "%s", sides[side].begun_text);
	}
}

// ---- the totals ----

static const struct counter_name reasons[WATCH_GUARD_REASONS] = {COUNTER_DROP(blocked),
	COUNTER_DROP(punt_budget), COUNTER_DROP(punt_total), COUNTER_DROP(reply_budget)};

void watch_guard_count(struct watch_guard *totals, const struct api_counter *counter)
{
	const char *early = counter_early_drop(counter);

	for (unsigned i = 0; i < WATCH_GUARD_REASONS; i++)
		if (early != nullptr ? strcmp(early, reasons[i].text) == 0
				     : counter_is(counter, reasons[i]))
			totals->packets[i] += counter->value;
}

void watch_guard_take_totals(struct watch *watch, const struct watch_guard *totals, uint64_t now_ms)
{
	const struct watch_guard *before = &watch->guard;

	// A restarted dataplane counts from 0.
	for (unsigned i = 0; i < WATCH_GUARD_REASONS && before->is_known && !watch->has_seen; i++)
		if (totals->packets[i] > before->packets[i])
			watch_report_drops(watch, nullptr, reasons[i].text,
				totals->packets[i] - before->packets[i], now_ms);
	watch->guard = *totals;
}
