// SPDX-License-Identifier: BSD-3-Clause
// See tenants.h.
#include "controlplane/turn/tenants.h"

#include <string.h>

static_assert((int)API_TENANT_NAME_SIZE == (int)CONFIG_NAME_SIZE, "names are copied whole");

void tenants_learn(struct tenants *tenants, const struct api_tenant *item, bool is_first)
{
	if (item->number < API_TENANT_FIRST || item->number >= API_TENANTS_MAX)
		return;
	struct tenant *tenant = &tenants->list[item->number];
	if (is_first)
		memcpy(tenant->name, item->name, sizeof(tenant->name) - 1);
	// An answer may be older than the number's present tenant.
	if (strncmp(tenant->name, item->name, sizeof(tenant->name)) == 0)
		tenant->sums = item->sums;
}

unsigned tenants_number(const struct tenants *tenants, const char *name)
{
	for (unsigned number = API_TENANT_FIRST; name[0] && number < API_TENANTS_MAX; number++)
		if (strcmp(tenants->list[number].name, name) == 0)
			return number;
	return API_TENANT_NONE;
}

bool tenant_is_shown(const struct tenant *tenant)
{
	return tenant->name[0] != 0 && (tenant->is_configured || tenant->allocations > 0 ||
					       tenant->sums.bytes[API_TO_CLIENT] > 0 ||
					       tenant->sums.bytes[API_TO_PEER] > 0);
}

// Returns a number without allocations, if possible without sums, or 0.
static uint16_t free_number(const struct tenants *tenants)
{
	uint16_t found = 0;

	for (unsigned number = API_TENANT_FIRST; number < API_TENANTS_MAX; number++) {
		const struct tenant *tenant = &tenants->list[number];
		if (tenant->is_configured || tenant->allocations > 0)
			continue;
		if (tenant->name[0] == 0)
			return (uint16_t)number;
		if (found == 0 || !tenant_is_shown(tenant))
			found = (uint16_t)number;
	}
	return found;
}

static void link_number(
	struct tenants *tenants, unsigned number, const struct config *config, size_t place)
{
	tenants->numbers[place] = (uint16_t)number;
	tenants->places[number] = (uint16_t)place;
	tenants->list[number].is_configured = true;
	tenants->list[number].secrets = config->turn.tenants[place].secret_count;
	tenants->list[number].quota = config->turn.tenants[place].quota;
}

void tenants_assign(struct tenants *tenants, const struct config *config)
{
	memset(tenants->numbers, 0, sizeof(tenants->numbers));
	for (unsigned number = API_TENANT_FIRST; number < API_TENANTS_MAX; number++) {
		struct tenant *tenant = &tenants->list[number];
		if (tenant->name[0] == 0)
			continue;
		const struct config_tenant *found =
			config_tenant_find(config, tenant->name, strlen(tenant->name));
		tenant->is_configured = false;
		tenant->secrets = 0;
		if (found != NULL)
			link_number(
				tenants, number, config, (size_t)(found - config->turn.tenants));
	}
	for (unsigned place = 0; place < config->turn.tenant_count; place++) {
		const uint16_t number = tenants->numbers[place] == 0 ? free_number(tenants) : 0;
		if (number == 0)
			continue;
		tenants->list[number] = (struct tenant){0};
		memcpy(tenants->list[number].name, config->turn.tenants[place].name,
			CONFIG_NAME_SIZE);
		link_number(tenants, number, config, place);
	}
}
