// SPDX-License-Identifier: BSD-3-Clause
// The slow path of meter.h: credit from the shared token buckets, and drops. Owner worker.
#include "dataplane/stage/meter.h"

void meter_begin(struct pass *pass)
{
	const struct worker *worker = pass->burst.worker;

	pass->meter.meters = worker->mappings->meters;
	pass->meter.pace =
		atomic_load_explicit(&worker->limits->allocation.pace, memory_order_relaxed);
	pass->meter.empty_at = pass->burst.now + worker->mappings->hz;
}

// Pays a worker's debt from a shared bucket, and takes a grant. Returns false if the bucket is
// empty.
static bool renew_credit(const struct pass *pass, struct meter_limit *limit,
	enum api_direction direction, int64_t *credit)
{
	if (*credit >= 0)
		return true;
	const uint64_t pace = atomic_load_explicit(&limit->pace, memory_order_relaxed);
	if (pace == 0) {
		*credit = METER_GRANT_MAX;
		return true;
	}
	const uint32_t grant = atomic_load_explicit(&limit->grant, memory_order_relaxed);
	const uint64_t cost = (uint64_t)(grant - *credit) * pace >> METER_PACE_SHIFT;
	uint64_t full_at = atomic_load_explicit(&limit->full_at[direction], memory_order_relaxed);
	do {
		if (full_at > pass->meter.empty_at)
			return false;
	} while (!atomic_compare_exchange_weak(&limit->full_at[direction], &full_at,
		token_bucket_after(full_at, pass->burst.now, cost)));
	*credit = grant;
	return true;
}

bool meter_admit_slowly(struct pass *pass, unsigned at, const struct allocation_meter *own,
	enum api_direction direction)
{
	struct meter_limits *limits = pass->burst.worker->limits;
	struct meters *meters = pass->meter.meters;
	enum stats_drop reason;

	if (own->bucket[direction].full_at > pass->meter.empty_at)
		reason = DROP_allocation_bandwidth;
	else if (!renew_credit(pass, &limits->tenants[own->tenant], direction,
			 &meters->tenants[own->tenant][direction].credit))
		reason = DROP_tenant_bandwidth;
	else if (!renew_credit(pass, &limits->relay, direction, &meters->relay_credit[direction]))
		reason = DROP_relay_bandwidth;
	else
		return true;
	if (own->tenant == API_TENANT_PROBE)
		return true;
	meters->dropped[own->tenant]++;
	pass_drop(pass, at, reason);
	return false;
}
