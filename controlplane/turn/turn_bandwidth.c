// SPDX-License-Identifier: BSD-3-Clause
// Carries bandwidth limits and tenants to the dataplane, and their sums back; see turn_service.h.
#include "controlplane/turn/turn_service.h"

#include "controlplane/admin/admin.h"
#include "controlplane/admin/table.h"
#include "controlplane/admin/warnings.h"
#include "controlplane/link/dataplane_link.h"

#include <string.h>
#include <sys/param.h>

enum { READ_EVERY_MS = 1000 };

static void tenants_answered(void *context, const struct dataplane_answer *answer)
{
	struct turn_service *turn = context;
	struct api_tenant item;

	turn->reading_tenants = !answer->last;
	if (answer->last)
		return;
	memcpy(&item, answer->payload, sizeof(item));
	turn_core_tenant_item(turn->core, &item);
}

bool turn_bandwidth_read(struct turn_service *turn)
{
	struct dataplane_link *link = turn->context->link;

	if (turn->reading_tenants || !dataplane_link_up(link))
		return true;
	turn->reading_tenants =
		dataplane_link_request(link, API_TENANTS, NULL, 0, tenants_answered, turn) != 0;
	return turn->reading_tenants;
}

// Tells if a tenant is configured, or a removed one still has allocations.
static bool has_tenants(const struct turn_service *turn)
{
	const struct tenant *list = turn_core_tenants(turn->core)->list;

	for (unsigned number = API_TENANT_FIRST; number < API_TENANTS_MAX; number++)
		if (list[number].is_configured || list[number].allocations > 0)
			return true;
	return false;
}

void turn_bandwidth_send(struct turn_service *turn)
{
	struct dataplane_link *link = turn->context->link;
	const struct config *config = turn->context->config;
	const uint16_t *numbers = turn_core_tenants(turn->core)->numbers;

	turn->limits_due = dataplane_link_up(link);
	if (!turn->limits_due || !turn->counted)
		return;
	for (unsigned i = 0; i < config->turn.tenant_count; i++) {
		struct api_tenant tenant = {
			.number = numbers[i], .bandwidth = config->turn.tenants[i].bandwidth};
		memcpy(tenant.name, config->turn.tenants[i].name, sizeof(tenant.name));
		if (tenant.number != API_TENANT_NONE &&
			!dataplane_link_request(
				link, API_TENANT_SET, &tenant, sizeof(tenant), NULL, NULL))
			return;
	}
	turn->metered = has_tenants(turn);
	const struct api_bandwidth limits = {.allocation = config->turn.allocation_bandwidth,
		.relay = config->turn.bandwidth,
		.node_kbit = (uint32_t)MIN(config->node.bandwidth / 1000, UINT32_MAX),
		.has_tenants = turn->metered};
	turn->limits_due = !dataplane_link_request(
		link, API_BANDWIDTH_SET, &limits, sizeof(limits), NULL, NULL);
}

uint64_t turn_bandwidth_tick(struct turn_service *turn, uint64_t now_ms)
{
	if (now_ms < turn->tenants_due_ms)
		return turn->tenants_due_ms - now_ms;
	turn->tenants_due_ms = now_ms + READ_EVERY_MS;
	if (turn->metered)
		(void)turn_bandwidth_read(turn);
	if (turn->limits_due || (turn->metered && !has_tenants(turn)))
		turn_bandwidth_send(turn);
	return READ_EVERY_MS;
}

void turn_bandwidth_table(
	void *self, const struct admin_request *request, struct admin_reply *reply)
{
	const struct turn_service *turn = self;
	const struct tenant *list = turn_core_tenants(turn->core)->list;
	struct admin_table *table = admin_reply_table(reply);

	(void)request;
	admin_table_list(table, NULL, NULL,
		turn->counted ? "no tenants; add one with [turn] tenant"
			      : "relay-dataplane does not answer; see \"relayctl status\"");
	for (const struct tenant *tenant = list; tenant < list + API_TENANTS_MAX; tenant++) {
		if (!tenant_is_shown(tenant))
			continue;
		admin_table_row(table, NULL);
		admin_table_text(table, "name", "TENANT", "%s", tenant->name);
		admin_table_count(table, "allocations", "ALLOCATIONS", tenant->allocations);
		admin_table_bytes(
			table, "to_peer_bytes", "TO PEERS", tenant->sums.bytes[API_TO_PEER]);
		admin_table_bytes(
			table, "to_client_bytes", "TO CLIENTS", tenant->sums.bytes[API_TO_CLIENT]);
		admin_table_count(table, "refused_allocations", "REFUSED", tenant->refused);
		admin_table_count(table, "dropped_packets", "DROPPED", tenant->sums.dropped);
		admin_table_count(table, "secrets", "SECRETS", tenant->secrets);
		admin_table_flag(table, "removed", "REMOVED", !tenant->is_configured);
	}
	admin_reply_end(reply, 0);
}
