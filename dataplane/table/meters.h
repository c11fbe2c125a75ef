// SPDX-License-Identifier: BSD-3-Clause
// The token buckets that enforce the bandwidth limits, and the traffic counters of tenants. A
// tenant is a group of users with a common limit. "Main" is the main lcore. The code that charges
// packets to the buckets is in stage/meter.h.
//
// There are limits for each allocation, for each tenant, for all TURN traffic, and for all outgoing
// traffic. The last one is called the "node limit".
//
// An allocation's buckets belong to its worker. But another client's worker also charges them, for
// what it sends to this client (flow_cache.h). If two charges meet, one may be lost. The buckets of
// a tenant and of the whole relay are shared by all workers. A worker takes about a millisecond's
// worth of bytes from a shared bucket at once, and keeps them as "credit". So most packets touch no
// shared cache line.
//
// All buckets use the TSC as their clock, and allow a burst of one second. Once a shared bucket is
// half empty, flows with little traffic get priority (flow_loads.h).
#pragma once

#include "dataplane/api/bandwidth_messages.h"
#include "dataplane/table/flow_loads.h"
#include "dataplane/table/watched.h"
#include "lib/rate/token_bucket.h"

#include <stdatomic.h>

enum {
	// Bytes of IPv4 and UDP headers that are added to each packet's cost, so that empty packets
	// are not free.
	METER_HEADERS = 28,
	METER_PACE_SHIFT = 20,
	METER_SLOTS = 1 << 24,     // the most allocations of a worker
	METER_GRANT_MAX = 1 << 16, // the most bytes of credit that a worker takes at once
};

// The node limit has two token buckets, with these indexes:
// - METER_ALL: every packet is charged to this bucket.
// - METER_CONTROL: a reserve, so that the relay can still send control messages when data packets
//   have emptied METER_ALL.
enum { METER_ALL, METER_CONTROL };

struct meter_limit {
	// The rate limit in TSC cycles per byte, as a fixed-point number with METER_PACE_SHIFT
	// fraction bits. 0 means no limit. Main writes it, and workers read it.
	_Atomic uint64_t pace;
	// The bytes of credit that a worker takes at once. Main writes it, and workers read it.
	_Atomic uint32_t grant;
	// One token bucket for each direction of traffic, stored as the TSC time at which it will
	// be full again. All workers write them. In the node limit, the two buckets are not for
	// directions, but are METER_ALL and METER_CONTROL.
	_Atomic uint64_t full_at[API_DIRECTIONS];
};

// The bandwidth limits that all workers share. A zeroed struct limits nothing.
struct meter_limits {
	// True if workers must charge TURN packets to token buckets, because there are tenants or a
	// limit on TURN traffic. Main writes it, and workers read it.
	_Atomic bool on;
	// The bandwidth limit that applies to each single allocation. Only its rate (`pace`) is
	// used, because each allocation has its own token buckets.
	struct meter_limit allocation;
	struct meter_limit tenants[API_TENANTS_MAX];
	struct meter_limit relay; // the limit on all TURN traffic together
	// The limit on all outgoing traffic. It is the only limit that applies even if this
	// struct's field `on` is false.
	struct meter_limit node;
};

// The token buckets of one allocation. They are wiped when the allocation ends.
struct allocation_meter {
	struct token_bucket bucket[API_DIRECTIONS];
	uint32_t tenant;
	// Differs after each change of the allocation's mappings, and is 0 during one. It lies here
	// because a pair's packet needs this cache line anyway. Owner worker: rw, others: ro.
	_Atomic uint32_t stamp;
	// 1 + its index in meters.watched, or 0. It changes with the stamp, and has the same
	// writer.
	_Atomic uint8_t watch;
} __attribute__((aligned(32)));

struct tenant_meter {
	// Bytes that this worker has taken from the tenant's bucket and not used yet.
	int64_t credit;
	uint64_t bytes; // bytes relayed for the tenant; the worker writes it, and main reads it
};

// One worker's state of all bandwidth limits. The kernel allocates its memory pages only when they
// are first used.
struct meters {
	struct tenant_meter tenants[API_TENANTS_MAX][API_DIRECTIONS];
	uint64_t dropped[API_TENANTS_MAX]; // dropped packets of each tenant; main only reads them
	int64_t relay_credit[API_DIRECTIONS];
	int64_t node_credit;
	// `pending` counts the bytes that have passed the node limit's check, but are not yet sent
	// and charged. The next checks treat these bytes as spent. The count is valid only for one
	// burst of packets, the one whose TSC time is `pending_at`.
	uint64_t pending, pending_at;
	struct flow_loads loads;
	struct watched watched;
	// One bit for each allocation. If it is set, the allocation is so far below all its limits
	// that its packets need no check. All workers write it, but seldom.
	_Atomic uint64_t has_room[METER_SLOTS / 64];
	struct allocation_meter allocations[]; // indexed by the allocation's slot
};

static inline bool meters_are_far_below_limits(const struct meters *meters, uint32_t slot)
{
	return atomic_load_explicit(&meters->has_room[slot / 64], memory_order_relaxed) >>
		       slot % 64 &
	       1;
}

static inline void meters_note_room(struct meters *meters, uint32_t slot, bool has_room)
{
	if (meters_are_far_below_limits(meters, slot) == has_room)
		return;
	if (has_room)
		meters->has_room[slot / 64] |= UINT64_C(1) << slot % 64;
	else
		meters->has_room[slot / 64] &= ~(UINT64_C(1) << slot % 64);
}

// Returns true if workers must charge TURN packets to token buckets, because there are tenants or a
// limit on TURN traffic. `limits` may be NULL. Any thread may call it.
static inline bool meter_limits_on(const struct meter_limits *limits)
{
	return limits && atomic_load_explicit(&limits->on, memory_order_relaxed);
}

// Returns true if all outgoing traffic has a limit (the setting [node] bandwidth). `limits` may be
// NULL. Any thread may call it.
static inline bool meter_limits_node(const struct meter_limits *limits)
{
	return limits && atomic_load_explicit(&limits->node.pace, memory_order_relaxed) != 0;
}

// Returns the TSC cycles in which a token bucket regains `bytes`. `pace` is the cycles for one
// byte, shifted left by METER_PACE_SHIFT.
static inline uint64_t meter_cost(uint64_t bytes, uint64_t pace)
{
	return (uint64_t)((double)bytes * (double)pace / (1 << METER_PACE_SHIFT));
}

// Charges a shared token bucket. *bucket is the TSC time at which the bucket will be full again,
// and the charge moves that time `cost` cycles later. Any thread may call this function.
//
// The bucket counts as empty if *bucket is later than the TSC time `latest`. The function then
// charges nothing and returns false.
static inline bool meter_bucket_take(
	_Atomic uint64_t *bucket, uint64_t now, uint64_t cost, uint64_t latest)
{
	uint64_t full_at = atomic_load_explicit(bucket, memory_order_relaxed);
	do {
		if (full_at > latest)
			return false;
	} while (!atomic_compare_exchange_weak(
		bucket, &full_at, token_bucket_after(full_at, now, cost)));
	return true;
}

// Charges the node limit with `bytes` that another daemon (relay-front or relay-services) has sent.
// Returns how many more bytes that daemon may send now. Only the main lcore calls this function.
//
// The daemon may send only while the token bucket is more than three quarters full. The rest is
// kept for the traffic that the workers relay.
static inline uint64_t meter_limit_charge_share(
	struct meter_limit *node, uint64_t bytes, uint64_t now, uint64_t hz)
{
	const uint64_t pace = node->pace;
	if (pace == 0)
		return 0;
	// Charge at most half a second's worth of bytes. Otherwise one late, large report of sent
	// bytes could empty the node limit's bucket, and interrupt the traffic that workers relay.
	const uint64_t most = (hz / 2 << METER_PACE_SHIFT) / pace;
	(void)meter_bucket_take(&node->full_at[METER_ALL], now,
		meter_cost(bytes < most ? bytes : most, pace), UINT64_MAX);
	const uint64_t used = node->full_at[METER_ALL] - now;
	return used < hz / 4 ? ((hz / 4 - used) << METER_PACE_SHIFT) / pace : 0;
}

// Sets the limit to `rate` bit/s; 0 removes the limit. `hz` is the TSC frequency. Main lcore.
static inline void meter_limit_set(struct meter_limit *limit, uint64_t rate, uint64_t hz)
{
	const uint64_t grant = rate / 8000;
	limit->grant = grant < METER_GRANT_MAX ? (uint32_t)grant + 1 : METER_GRANT_MAX;
	limit->pace = rate ? (8 * hz << METER_PACE_SHIFT) / rate : 0;
}
