// SPDX-License-Identifier: BSD-3-Clause
// The requests of api/bandwidth_messages.h. Main lcore.
#pragma once

#include "dataplane/table/meters.h"

struct dataplane;

struct bandwidth {
	struct meter_limits limits;
	struct api_bandwidth rates; // as last set
	// Each `sums` is a baseline: the workers' counters when the tenant got this number.
	struct api_tenant tenants[API_TENANTS_MAX];
};

// Executes API_BANDWIDTH_SET.
void bandwidth_set(struct dataplane *dataplane, const void *payload);
// Executes API_BANDWIDTH_CHARGE, and returns its answer.
struct api_bandwidth_bytes bandwidth_charge(struct dataplane *dataplane, const void *payload);
// Executes API_TENANT_SET. Returns 0 or -EINVAL.
int bandwidth_set_tenant(struct dataplane *dataplane, const void *payload);
// Restores a tenant and its counters from the previous dataplane. Call it before the workers start.
void bandwidth_restore_tenant(struct dataplane *dataplane, const struct api_tenant *tenant);
// Describes the first tenant at or after *number, and updates *number. Returns false at the end.
bool bandwidth_tenant_item(
	const struct dataplane *dataplane, uint32_t *number, struct api_tenant *out);
