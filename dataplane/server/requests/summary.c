// SPDX-License-Identifier: BSD-3-Clause
// See summary.h.
#include "dataplane/server/requests/summary.h"

#include "dataplane/server/dataplane.h"
#include "dataplane/server/requests/guard_requests.h"
#include "dataplane/server/publish.h"
#include "dataplane/server/requests/settings.h"

#include <string.h>

static struct ledger_summary summary; // too large for the stack

static void copy_added_rules(const struct dataplane *dataplane)
{
	struct api_guard_rule rule;
	memset(summary.rules, 0, sizeof(summary.rules));
	summary.rule_count = 0;
	for (unsigned i = 0; guard_rule_at(dataplane, i, &rule); i++)
		if (rule.origin == API_GUARD_ADDED)
			summary.rules[summary.rule_count++] = rule;
}

void summary_save(const struct dataplane *dataplane)
{
	if (!dataplane->restart.ledger.memory)
		return;
	const uint32_t left_ms = dataplane_drain_left(dataplane);
	summary.draining = dataplane->drain.on;
	summary.drain_deadline_ms =
		left_ms == UINT32_MAX ? UINT64_MAX : ledger_clock_ms() + left_ms;
	summary.bandwidth = dataplane->bandwidth.rates;
	summary.tenant_count = 0;
	for (uint32_t number = API_TENANT_FIRST;
		bandwidth_tenant_item(dataplane, &number, &summary.tenants[summary.tenant_count]);
		number++)
		summary.tenant_count++;
	for (unsigned i = 0; i < FRONTS_MAX; i++)
		summary.fronts[i] = dataplane->front.places[i].process;
	relay_ports_ranges(
		dataplane->relay_ports, &summary.relay_ports[0], &summary.relay_ports[1]);
	summary.channel_last = publish_current(dataplane)->addresses.channel_last;
	copy_added_rules(dataplane);
	ledger_write_summary(&dataplane->restart.ledger, &summary);
}

void summary_restore(struct dataplane *dataplane, const struct ledger_view *earlier)
{
	if (!ledger_read_summary(earlier, &summary))
		return;
	const uint64_t now_ms = ledger_clock_ms(), end_ms = summary.drain_deadline_ms;
	dataplane->drain = (struct drain){
		.on = summary.draining != 0,
		.has_deadline = end_ms != UINT64_MAX,
		.deadline_ms =
			dataplane_now_ms() + (uint32_t)(end_ms > now_ms ? end_ms - now_ms : 0),
	};
	settings_restore(dataplane, &summary);
	guard_restore(dataplane, summary.rules, summary.rule_count);
	bandwidth_set(dataplane, &summary.bandwidth);
	for (uint32_t i = 0; i < summary.tenant_count; i++)
		bandwidth_restore_tenant(dataplane, &summary.tenants[i]);
	for (unsigned i = 0; i < FRONTS_MAX; i++)
		dataplane->front.places[i].process = summary.fronts[i];
}
