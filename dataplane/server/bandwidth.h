// SPDX-License-Identifier: BSD-3-Clause
// The requests of api/bandwidth_messages.h. Main lcore.
#pragma once

#include "dataplane/table/meters.h"

struct dataplane;

struct bandwidth {
	struct meter_limits limits;
	struct api_bandwidth rates; // as last set
	// The sums are what the workers had counted when the number got its name.
	struct api_tenant tenants[API_TENANTS_MAX];
};

// Executes API_BANDWIDTH_SET.
void bandwidth_set(struct dataplane *dataplane, const void *payload);
// Executes API_BANDWIDTH_CHARGE, and returns its answer.
struct api_bandwidth_bytes bandwidth_charge(struct dataplane *dataplane, const void *payload);
// Executes API_TENANT_SET. Returns 0 or -EINVAL.
int bandwidth_set_tenant(struct dataplane *dataplane, const void *payload);
// Sets a tenant of an earlier dataplane with its sums, before the workers start.
void bandwidth_restore_tenant(struct dataplane *dataplane, const struct api_tenant *tenant);
// Moves *number on to the next tenant, if it is none, and describes that. Returns false at the end.
bool bandwidth_tenant_item(
	const struct dataplane *dataplane, uint32_t *number, struct api_tenant *out);
