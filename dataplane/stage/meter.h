// SPDX-License-Identifier: BSD-3-Clause
// Applies the bandwidth limits to TURN data, and counts it for its tenant (table/meters.h).
//
// A packet is admitted while its allocation, its tenant and the relay are not in debt. It is
// charged once it is relayed. So a dropped packet costs nothing, and large packets pass as often as
// small ones. All but the last two functions need pass->meter.meters. Owner worker.
#pragma once

#include "dataplane/stage/pass.h"
#include "dataplane/table/meters.h"

// Fills pass->meter. Call it only if the limits are on.
void meter_begin(struct pass *pass);
// Does what meter_admit does, and gets new credit for it.
bool meter_admit_slowly(struct pass *pass, unsigned at, const struct allocation_meter *own,
	enum api_direction direction);

// What one packet is charged to.
struct meter_accounts {
	struct allocation_meter *own;
	struct tenant_meter *tenant;
};

static inline struct meter_accounts meter_accounts_of(
	const struct pass *pass, uint32_t slot, enum api_direction direction)
{
	struct allocation_meter *own = &pass->meter.meters->allocations[slot];
	return (struct meter_accounts){own, &pass->meter.meters->tenants[own->tenant][direction]};
}

// Finds the accounts of a whole flow step by step, so that their cache misses overlap. A packet
// without a session gets those of slot 0.
static inline void meter_find_all(const struct pass *pass, const struct session *sessions,
	const struct mappings_wanted *flow, enum api_direction direction,
	struct meter_accounts out[static BURST_MAX])
{
	struct meters *meters = pass->meter.meters;
	const unsigned count = flow->count;

	for (unsigned i = 0; i < count; i++) {
		const uint32_t index = flow->session[i];
		out[i].own = &meters->allocations[index == MAPPINGS_NONE
							  ? 0
							  : mappings_slot(sessions[index].handle)];
		__builtin_prefetch(out[i].own);
	}
	for (unsigned i = 0; i < count; i++) {
		out[i].tenant = &meters->tenants[out[i].own->tenant][direction];
		__builtin_prefetch(out[i].tenant);
	}
}

// Returns true if the packet may be relayed. Otherwise drops it.
static inline __attribute__((always_inline)) bool meter_admit(struct pass *pass, unsigned at,
	struct meter_accounts accounts, enum api_direction direction)
{
	return __builtin_expect(accounts.own->bucket[direction].full_at <= pass->meter.empty_at &&
					(accounts.tenant->credit |
						pass->meter.meters->relay_credit[direction]) >= 0,
		       1) ||
	       meter_admit_slowly(pass, at, accounts.own, direction);
}

// Charges a relayed packet. bytes: of its payload.
static inline __attribute__((always_inline)) void meter_charge(const struct pass *pass,
	struct meter_accounts accounts, enum api_direction direction, unsigned bytes)
{
	int64_t *relay_credit = &pass->meter.meters->relay_credit[direction];
	const unsigned cost = bytes + METER_HEADERS;

	token_bucket_charge(&accounts.own->bucket[direction], pass->burst.now,
		cost * pass->meter.pace >> METER_PACE_SHIFT);
	accounts.tenant->bytes += bytes;
	accounts.tenant->credit -= cost;
	*relay_credit -= cost;
}

// Admits a single packet of the allocation in `slot`, also if nothing is metered.
static inline bool meter_admit_one(
	struct pass *pass, unsigned at, uint32_t slot, enum api_direction direction)
{
	return !pass->meter.meters ||
	       meter_admit(pass, at, meter_accounts_of(pass, slot, direction), direction);
}

// Charges such a packet.
static inline void meter_charge_one(
	const struct pass *pass, uint32_t slot, enum api_direction direction, unsigned bytes)
{
	if (pass->meter.meters)
		meter_charge(pass, meter_accounts_of(pass, slot, direction), direction, bytes);
}
