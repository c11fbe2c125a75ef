// SPDX-License-Identifier: BSD-3-Clause
// See bandwidth.h.
#include "dataplane/server/requests/bandwidth.h"

#include "dataplane/server/dataplane.h"
#include "dataplane/table/tsc.h"

#include <errno.h>
#include <string.h>

void bandwidth_set(struct dataplane *dataplane, const void *payload)
{
	struct meter_limits *limits = &dataplane->bandwidth.limits;
	struct api_bandwidth in;

	memcpy(&in, payload, sizeof(in));
	dataplane->bandwidth.rates = in;
	meter_limit_set(&limits->allocation, in.allocation, tsc_hz());
	meter_limit_set(&limits->relay, in.relay, tsc_hz());
	const uint64_t pace = limits->node.pace;
	meter_limit_set(&limits->node, in.node_kbit * UINT64_C(1000), tsc_hz());
	// A debt is a time, so one from a far too low rate would outlast the correction.
	if (limits->node.pace != pace)
		limits->node.full_at[METER_ALL] = limits->node.full_at[METER_CONTROL] = 0;
	limits->on = in.allocation || in.relay || in.has_tenants;
}

struct api_bandwidth_bytes bandwidth_charge(struct dataplane *dataplane, const void *payload)
{
	struct api_bandwidth_bytes in;

	memcpy(&in, payload, sizeof(in));
	return (struct api_bandwidth_bytes){meter_limit_charge_share(
		&dataplane->bandwidth.limits.node, in.bytes, dataplane_now_tsc(), tsc_hz())};
}

static struct api_tenant_sums sums_of(const struct dataplane *dataplane, uint32_t number)
{
	struct api_tenant_sums sums = {0};

	for (unsigned w = 0; w < dataplane->worker_count; w++)
		mappings_add_tenant_sums(dataplane->workers[w]->mappings, number, &sums);
	return sums;
}

int bandwidth_set_tenant(struct dataplane *dataplane, const void *payload)
{
	struct api_tenant in;

	memcpy(&in, payload, sizeof(in));
	if (in.number < API_TENANT_FIRST || in.number >= API_TENANTS_MAX || in.name[0] == 0 ||
		in.name[sizeof(in.name) - 1] != 0)
		return -EINVAL;
	struct api_tenant *tenant = &dataplane->bandwidth.tenants[in.number];
	in.sums = tenant->name[0] == 0 || strcmp(tenant->name, in.name) == 0
			  ? tenant->sums
			  : sums_of(dataplane, in.number);
	*tenant = in;
	meter_limit_set(&dataplane->bandwidth.limits.tenants[in.number], in.bandwidth, tsc_hz());
	return 0;
}

void bandwidth_restore_tenant(struct dataplane *dataplane, const struct api_tenant *tenant)
{
	if (bandwidth_set_tenant(dataplane, tenant) != 0)
		return;
	// Readings subtract these modulo 2^64.
	struct api_tenant_sums *base = &dataplane->bandwidth.tenants[tenant->number].sums;
	for (unsigned d = 0; d < API_DIRECTIONS; d++)
		base->bytes[d] = -tenant->sums.bytes[d];
	base->dropped = -tenant->sums.dropped;
}

bool bandwidth_tenant_item(
	const struct dataplane *dataplane, uint32_t *number, struct api_tenant *out)
{
	while (*number < API_TENANTS_MAX && dataplane->bandwidth.tenants[*number].name[0] == 0)
		++*number;
	if (*number >= API_TENANTS_MAX)
		return false;
	const struct api_tenant_sums now = sums_of(dataplane, *number);
	*out = dataplane->bandwidth.tenants[*number];
	for (unsigned d = 0; d < API_DIRECTIONS; d++)
		out->sums.bytes[d] = now.bytes[d] - out->sums.bytes[d];
	out->sums.dropped = now.dropped - out->sums.dropped;
	return true;
}
