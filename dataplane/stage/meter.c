// SPDX-License-Identifier: BSD-3-Clause
// See meter.h.
#include "dataplane/stage/meter.h"

enum {
	BURST_BYTES = BURST_MAX * 1500,
	STREAM_BYTES = 50, // what TCP, a TLS record and the framing take more than UDP
	CONTROL_PARTS = 4, // control messages have priority in one such part of the node's rate
};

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
static __attribute__((noinline)) bool take_grant(
	struct meter_limit *limit, unsigned bucket, int64_t *credit, uint64_t now, uint64_t latest)
{
	if (*credit >= 0)
		return true;
	const uint64_t pace = pace_of(limit);
	if (pace == 0) {
		*credit = METER_GRANT_MAX;
		return true;
	}
	const uint32_t grant = atomic_load_explicit(&limit->grant, memory_order_relaxed);
	if (!meter_bucket_take(&limit->full_at[bucket], now,
		    meter_cost((uint64_t)(grant - *credit), pace), latest))
		return false;
	*credit = grant;
	return true;
}

static bool renew_credit(const struct pass *pass, struct meter_limit *limit,
	enum api_direction direction, int64_t *credit)
{
	return take_grant(limit, direction, credit, pass->burst.now, empty_at(pass));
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
	// The exit would drop the packet, too, but only after its tenant was billed.
	if (!take_grant(&limits->node, METER_ALL, &meters->node_credit, pass->burst.now,
		    empty_at(pass)))
		return refuse(pass, at, own->tenant, DROP_node_bandwidth);
	const uint64_t latest = roomy_at(pass, &limits->allocation);
	if (own->bucket[API_TO_CLIENT].full_at < latest &&
		own->bucket[API_TO_PEER].full_at < latest && has_room(pass, tenant) &&
		has_room(pass, &limits->relay) && has_room(pass, &limits->node))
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
	if ((relay_credit < 0 && !renew_credit(pass, &limits->relay, direction,
					 &meters->relay_credit[direction])) ||
		(meter_limits_node(limits) && !has_room(pass, &limits->node)))
		for (size_t i = 0; i < count; i++)
			meters_note_room(meters, charges[i].slot, false);
}

// Takes bytes from the reserve for control messages. They delay data, so the sum keeps the limit.
static bool take_reserve(struct meter_limit *node, uint64_t bytes, uint64_t now, uint64_t latest)
{
	const uint64_t cost = meter_cost(bytes, pace_of(node));
	return meter_bucket_take(
		       &node->full_at[METER_CONTROL], now, cost * CONTROL_PARTS, latest) &&
	       meter_bucket_take(&node->full_at[METER_ALL], now, cost, UINT64_MAX);
}

bool meter_judge_exit(
	struct worker *worker, struct rte_mbuf **mbufs, unsigned count, uint16_t port, uint64_t now)
{
	struct meter_limit *node = &worker->limits->node;
	int64_t *credit = &worker->mappings->meters->node_credit;
	const uint64_t latest = now + worker->mappings->hz;
	uint32_t bytes = way_is_front(port_way(port)) ? count * STREAM_BYTES : 0;

	for (unsigned i = 0; i < count; i++)
		bytes += mbufs[i]->pkt_len;
	if (take_grant(node, METER_ALL, credit, now, latest)) {
		*credit -= bytes;
		return true;
	}
	if (worker->sends_control && take_reserve(node, bytes, now, latest))
		return true;
	for (unsigned i = 0; i < count; i++)
		worker_drop(worker, mbufs[i], DROP_node_bandwidth);
	return false;
}
