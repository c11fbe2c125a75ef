// SPDX-License-Identifier: BSD-3-Clause
// Applies the bandwidth limits to TURN data, and counts it for its tenant (table/meters.h).
//
// A packet is admitted while its allocation is not in debt, and while the shared buckets are full
// enough for its flow (table/flow_loads.h). It is charged once it is relayed. So a dropped packet
// costs nothing, and large packets pass as often as small ones.
//
// The fast path reads one bit instead, which says that all buckets had room for a whole burst. It
// charges after the burst, when the meters have reached the cache, and that may clear the bit. What
// has passed in excess stays as debt. Owner worker.
//
// The node's limit applies where finished frames leave (transmit.c), so it covers every protocol.
// There, a flow is a relayed port or a receiver. A stage that knows the flow better judges its
// packets earlier, and the exit only charges them.
#pragma once

#include "dataplane/stage/pass.h"
#include "dataplane/table/meters.h"

// A relayed packet.
struct meter_charge {
	struct meters *meters; // of the worker that owns its allocation
	uint32_t slot;
	uint32_t bytes; // of its payload
};

// Returns true if the packet may be relayed. Otherwise drops it. Needs pass->meters. owner: the
// meters of the allocation's worker.
bool meter_judge(struct pass *pass, unsigned at, struct meters *owner, uint32_t slot,
	enum api_direction direction);
// Charges packets. Needs pass->meters.
void meter_charge_all(const struct pass *pass, const struct meter_charge *charges, size_t count,
	enum api_direction direction);

// Does what meter_judge does, if anything is metered.
static inline bool meter_admit_one(
	struct pass *pass, unsigned at, uint32_t slot, enum api_direction direction)
{
	return !pass->meters || meters_are_far_below_limits(pass->meters, slot) ||
	       meter_judge(pass, at, pass->meters, slot, direction);
}

// Charges one packet, if anything is metered.
static inline void meter_charge_one(
	const struct pass *pass, uint32_t slot, enum api_direction direction, unsigned bytes)
{
	if (pass->meters)
		meter_charge_all(
			pass, &(struct meter_charge){pass->meters, slot, bytes}, 1, direction);
}

// Tells if the node's bucket lacks room for a burst. Needs the node's limit.
bool meter_node_is_low(const struct pass *pass);

// Tells if a stage has to call meter_judge_flow.
static inline bool meter_wants_flows(const struct pass *pass)
{
	return __builtin_expect(meter_limits_node(pass->burst.worker->limits), 0) &&
	       meter_node_is_low(pass);
}

// Admits packets of one flow under the node's limit, or drops them all and returns false. size: of
// the payload of each.
bool meter_judge_flow(const struct pass *pass, const struct flow_name *flow,
	struct rte_mbuf **mbufs, unsigned count, unsigned size);

// Tells if a stage has admitted the packet in this burst, and clears that mark.
static inline bool meter_take_mark(struct rte_mbuf *mbuf, uint64_t now)
{
	struct packet_private *private = rte_mbuf_to_priv(mbuf);
	const bool is_admitted = private->admitted_at == now;

	private->admitted_at = 0;
	return is_admitted;
}

// Charges frames to the node's limit, and drops the excess. Moves the others to the front, and
// returns their number. With API_NO_PORT, they are IP packets. Needs that limit.
unsigned meter_judge_exit(struct worker *worker, struct rte_mbuf **mbufs, unsigned count,
	uint16_t port, uint64_t now);
