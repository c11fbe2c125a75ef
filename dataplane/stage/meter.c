// SPDX-License-Identifier: BSD-3-Clause
// See meter.h.
#include "dataplane/stage/meter.h"

enum { BURST_BYTES = BURST_MAX * 1500 };

static uint64_t pace_of(const struct meter_limit *limit)
{
	return atomic_load_explicit(&limit->pace, memory_order_relaxed);
}

// Returns the latest `full_at` of a bucket that is not in debt.
static uint64_t empty_at(const struct pass *pass)
{
	return pass->burst.now + pass->burst.worker->mappings->hz;
}

// Returns the latest `full_at` of a bucket that has room for a burst, or 0 if it is too small.
static uint64_t roomy_at(const struct pass *pass, const struct meter_limit *limit)
{
	const uint64_t cost = BURST_BYTES * pace_of(limit) >> METER_PACE_SHIFT;
	return cost < pass->burst.worker->mappings->hz ? empty_at(pass) - cost : 0;
}

static bool has_room(const struct pass *pass, const struct meter_limit *limit)
{
	const uint64_t latest = roomy_at(pass, limit);
	return limit->full_at[API_TO_CLIENT] < latest && limit->full_at[API_TO_PEER] < latest;
}

// Pays a worker's debt from a shared bucket, and takes a grant. Returns false if the bucket is
// empty.
static __attribute__((noinline)) bool renew_credit(const struct pass *pass,
	struct meter_limit *limit, enum api_direction direction, int64_t *credit)
{
	if (*credit >= 0)
		return true;
	const uint64_t pace = pace_of(limit);
	if (pace == 0) {
		*credit = METER_GRANT_MAX;
		return true;
	}
	const uint32_t grant = atomic_load_explicit(&limit->grant, memory_order_relaxed);
	const uint64_t cost =
		(uint64_t)((double)(grant - *credit) * (double)pace / (1 << METER_PACE_SHIFT));
	uint64_t full_at = atomic_load_explicit(&limit->full_at[direction], memory_order_relaxed);
	do {
		if (full_at > empty_at(pass))
			return false;
	} while (!atomic_compare_exchange_weak(&limit->full_at[direction], &full_at,
		token_bucket_after(full_at, pass->burst.now, cost)));
	*credit = grant;
	return true;
}

// Drops a packet and returns false, unless it is the probe's.
static bool refuse(struct pass *pass, unsigned at, uint32_t tenant, enum stats_drop reason)
{
	if (tenant == API_TENANT_PROBE)
		return true;
	pass->meters->dropped[tenant]++;
	pass_drop(pass, at, reason);
	return false;
}

bool meter_judge(struct pass *pass, unsigned at, uint32_t slot, enum api_direction direction)
{
	struct meter_limits *limits = pass->burst.worker->limits;
	struct meters *meters = pass->meters;
	const struct allocation_meter *own = &meters->allocations[slot];
	struct meter_limit *tenant = &limits->tenants[own->tenant];

	if (own->bucket[direction].full_at > empty_at(pass))
		return refuse(pass, at, own->tenant, DROP_allocation_bandwidth);
	if (!renew_credit(pass, tenant, direction, &meters->tenants[own->tenant][direction].credit))
		return refuse(pass, at, own->tenant, DROP_tenant_bandwidth);
	if (!renew_credit(pass, &limits->relay, direction, &meters->relay_credit[direction]))
		return refuse(pass, at, own->tenant, DROP_relay_bandwidth);
	const uint64_t latest = roomy_at(pass, &limits->allocation);
	if (own->bucket[API_TO_CLIENT].full_at < latest &&
		own->bucket[API_TO_PEER].full_at < latest && has_room(pass, tenant) &&
		has_room(pass, &limits->relay))
		meters_note_room(meters, slot, true);
	return true;
}

void meter_charge_all(const struct pass *pass, const struct meter_charge *charges, size_t count,
	enum api_direction direction)
{
	struct meter_limits *limits = pass->burst.worker->limits;
	struct meters *meters = pass->meters;
	const uint64_t now = pass->burst.now, pace = pace_of(&limits->allocation);
	const uint64_t latest = roomy_at(pass, &limits->allocation);
	int64_t relay_credit = meters->relay_credit[direction];

	for (const struct meter_charge *charge = charges; charge < charges + count; charge++) {
		struct allocation_meter *own = &meters->allocations[charge->slot];
		struct tenant_meter *tenant = &meters->tenants[own->tenant][direction];
		const unsigned cost = charge->bytes + METER_HEADERS;

		relay_credit -= cost;
		tenant->bytes += charge->bytes;
		tenant->credit -= cost;
		token_bucket_charge(&own->bucket[direction], now, cost * pace >> METER_PACE_SHIFT);
		if (__builtin_expect(own->bucket[direction].full_at >= latest, 0) ||
			(__builtin_expect(tenant->credit < 0, 0) &&
				!renew_credit(pass, &limits->tenants[own->tenant], direction,
					&tenant->credit)))
			meters_note_room(meters, charge->slot, false);
	}
	meters->relay_credit[direction] = relay_credit;
	if (relay_credit < 0 &&
		!renew_credit(pass, &limits->relay, direction, &meters->relay_credit[direction]))
		for (size_t i = 0; i < count; i++)
			meters_note_room(meters, charges[i].slot, false);
}
