// SPDX-License-Identifier: BSD-3-Clause
// The tenants (customers with their own secrets and limits) of the TURN core. They are indexed by
// their numbers in the dataplane (dataplane/api/bandwidth_messages.h). A removed tenant keeps its
// number and its traffic totals until another tenant needs the number. This code does no I/O, and
// runs on the event loop's thread.
#pragma once

#include "dataplane/api/bandwidth_messages.h"
#include "lib/config/config.h"

struct tenant {
	char name[API_TENANT_NAME_SIZE]; // empty if this tenant number was never used
	bool is_configured;
	uint32_t quota;   // most allocations at a time; 0 for no limit
	uint32_t secrets; // number of the tenant's TURN shared secrets that are in use
	uint32_t allocations;
	// Number of TURN allocations refused because the tenant already had its maximum (`quota`).
	uint64_t refused;
	struct api_tenant_sums sums; // traffic totals, as the dataplane last reported them
};

// A zeroed struct has no tenants.
struct tenants {
	struct tenant list[API_TENANTS_MAX]; // indexed by tenant number
	// Maps a tenant's index in the configuration to its tenant number. The element is 0 if the
	// tenant got no number, because all were in use.
	uint16_t numbers[CONFIG_TENANTS_MAX];
	// Maps a tenant number to the tenant's index in the configuration. An element is valid only
	// if list[number].is_configured is true.
	uint16_t places[API_TENANTS_MAX];
};

// Stores one tenant's traffic totals, which the dataplane has reported in `item`.
//
// If `is_first` is true, also adopts the dataplane's name for that tenant number. Tenants thus keep
// their numbers when the control plane restarts. Pass true only before the first tenants_assign.
void tenants_learn(struct tenants *tenants, const struct api_tenant *item, bool is_first);
// Gives each configured tenant a number. Update each tenant's `allocations` first: a removed
// tenant's number is reused only if that count is 0.
void tenants_assign(struct tenants *tenants, const struct config *config);
// Returns the number of the tenant with this name, even if it was removed, or API_TENANT_NONE.
unsigned tenants_number(const struct tenants *tenants, const char *name);
// Returns true if reports list the tenant: it is configured, or has allocations or traffic to bill.
bool tenant_is_shown(const struct tenant *tenant);
