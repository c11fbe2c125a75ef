// SPDX-License-Identifier: BSD-3-Clause
// What the two stages that face peers share: from a relayed port to this worker's allocation, and
// the way to its client.
#pragma once

#include "dataplane/stage/kernel.h"
#include "dataplane/stage/meter.h"
#include "dataplane/stage/relay.h"
#include "dataplane/stage/watch_count.h"
#include "dataplane/table/relay_ports.h"
#include "ebpf/maps.h"

// Drops a packet that no allocation takes, unless the kernel may need it and has no copy.
static __attribute__((noinline, unused)) void peer_side_refuse(
	struct pass *pass, unsigned at, uint16_t peer_port, enum stats_drop reason)
{
	const unsigned unallocated = atomic_load_explicit(
		&pass->burst.worker->relay_ports->unallocated, memory_order_relaxed);
	if ((unallocated >= STEER_UNALLOCATED_NAT && reason == DROP_no_allocation) ||
		(unallocated != STEER_UNALLOCATED_DROP && steer_is_host_service(peer_port)))
		kernel_or_drop(pass, at, reason);
	else
		pass_drop(pass, at, reason);
}

// Finds who owns the port. True: this worker; *slot and *handle are set. False: handed to the owner
// (only when hand_off), or dropped.
static inline bool peer_side_owner(struct pass *pass, unsigned at, unsigned address, uint16_t port,
	uint16_t peer_port, bool hand_off, uint32_t *slot, uint32_t *handle)
{
	struct worker *worker = pass->burst.worker;
	struct relay_port_owner owner;
	if (!relay_ports_find(worker->relay_ports, address, port, &owner)) {
		peer_side_refuse(pass, at, peer_port, DROP_no_allocation);
		return false;
	}
	if (owner.worker != worker->id) {
		if (!hand_off) {
			pass_drop(pass, at, DROP_not_owner);
			return false;
		}
		struct rte_mbuf *mbuf = pass->burst.mbufs[at];
		((struct packet_private *)rte_mbuf_to_priv(mbuf))->flow = owner.slot;
		worker_hand_off(worker, owner.worker, mbuf, pass->burst.port);
		return false;
	}
	*slot = owner.slot;
	*handle = mappings_handle(owner.slot, owner.generation);
	return true;
}

// The allocation of a slot if it lives: same generation, not expired; else NULL and the packet is
// dropped.
struct allocation *peer_side_allocation(
	struct pass *pass, unsigned at, uint32_t slot, uint32_t handle);

// Returns the live permission for the peer, or NULL.
const struct permission *peer_side_permission(const struct mappings *m, uint32_t handle,
	const uint8_t *peer, unsigned family, uint32_t tick);

// Addresses and ports of what goes to the client; header fields are the caller's.
void peer_side_to_client(
	const struct worker *worker, const struct allocation *a, struct datagram *out);

// Counts and charges a packet that the slow path has relayed to a client.
static inline void peer_side_count(const struct pass *pass, uint32_t slot, unsigned bytes)
{
	struct worker *worker = pass->burst.worker;
	meter_charge_one(pass, slot, API_TO_CLIENT, bytes);
	watch_count_relayed(worker, slot, API_TO_CLIENT, bytes);
	worker->stats.event[EVENT_relayed_to_client_packets]++;
	worker->stats.event[EVENT_relayed_to_client_bytes] += bytes;
}
