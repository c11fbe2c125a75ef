// SPDX-License-Identifier: BSD-3-Clause
// Applies the bandwidth limits to TURN data, and counts it for its tenant (table/meters.h).
//
// A packet is admitted while its allocation, its tenant and the relay are not in debt. It is
// charged once it is relayed. So a dropped packet costs nothing, and large packets pass as often as
// small ones.
//
// The fast path reads one bit instead, which says that all three had room for a whole burst. It
// charges after the burst, when the meters have reached the cache, and that may clear the bit. What
// has passed in excess stays as debt. Owner worker.
//
// The node's limit applies where finished frames leave (transmit.c), so it covers every protocol.
// Frames that leave together pass or fail together, so no seat of a room is always the last.
#pragma once

#include "dataplane/stage/pass.h"
#include "dataplane/table/meters.h"

// A relayed packet.
struct meter_charge {
	uint32_t slot;  // of its allocation
	uint32_t bytes; // of its payload
};

// Returns true if the packet may be relayed. Otherwise drops it. Needs pass->meters.
bool meter_judge(struct pass *pass, unsigned at, uint32_t slot, enum api_direction direction);
// Charges packets. Needs pass->meters.
void meter_charge_all(const struct pass *pass, const struct meter_charge *charges, size_t count,
	enum api_direction direction);

// Tells if the session's allocation is far from all limits. Prepares its charge.
static inline bool meter_prepare(
	const struct meters *meters, const struct session *session, struct meter_charge *charge)
{
	const uint32_t slot = mappings_slot(session->handle);

	charge->slot = slot;
	__builtin_prefetch(&meters->allocations[slot]);
	return meters_have_room(meters, slot);
}

// Tells if a packet of the allocation needs no meter_judge.
static inline bool meter_is_roomy(const struct pass *pass, uint32_t slot)
{
	return !pass->meters || meters_have_room(pass->meters, slot);
}

// Does what meter_judge does, if anything is metered.
static inline bool meter_admit_one(
	struct pass *pass, unsigned at, uint32_t slot, enum api_direction direction)
{
	return meter_is_roomy(pass, slot) || meter_judge(pass, at, slot, direction);
}

// Charges one packet, if anything is metered.
static inline void meter_charge_one(
	const struct pass *pass, uint32_t slot, enum api_direction direction, unsigned bytes)
{
	if (pass->meters)
		meter_charge_all(pass, &(struct meter_charge){slot, bytes}, 1, direction);
}

// Charges frames to the node's limit, or drops them all and returns false. Needs that limit.
bool meter_judge_exit(struct worker *worker, struct rte_mbuf **mbufs, unsigned count, uint16_t port,
	uint64_t now);

// Does what meter_judge_exit does, if the node has a limit.
static inline bool meter_admit_exit(
	struct worker *worker, struct rte_mbuf **mbufs, unsigned count, uint16_t port, uint64_t now)
{
	return __builtin_expect(!meter_limits_node(worker->limits), 1) ||
	       meter_judge_exit(worker, mbufs, count, port, now);
}
