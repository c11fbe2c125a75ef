// SPDX-License-Identifier: BSD-3-Clause
// Counts the packets and drops of single allocations, for `relayctl watch`.
//
// The fast path has no part in it. A watched allocation gets no entry in the flow cache or the
// channel cache, so its packets take the general path, which counts them. A dropped packet is
// matched by its headers, at whichever worker drops it. While nothing is watched, the general path
// only tests worker->watched, and the drop path only tests relay_ports.watching.
//
// A count ends by itself when the control plane stops asking for it. Owner worker, unless a
// function says otherwise.
#pragma once

#include "dataplane/stage/worker.h"
#include "dataplane/table/meters.h"
#include "dataplane/table/relay_ports.h"

struct client_key;

// Begins or continues a count. Returns 0, or an error of API_WATCH.
[[nodiscard]] int watch_count_read(
	struct worker *worker, uint64_t allocation_id, uint64_t now, struct api_watch_reading *out);

// Does the same for the struct api_watch in `payload`, and overwrites that with the reading.
[[nodiscard]] int watch_count_execute(struct worker *worker, uint8_t *payload, uint64_t now);

// Ends the counts whose lease is over. Needs worker->watched.
void watch_count_sweep(struct worker *worker, uint32_t tick);

// Counts a dropped packet if it is from or to a watched allocation. The mbuf holds a frame or an IP
// packet, as received or as rewritten. Any worker.
[[gnu::cold]] void watch_count_match(
	const struct worker *worker, const struct rte_mbuf *mbuf, enum stats_drop reason);

// Takes what relay-front reports of a connection, if its allocation is watched. Call it before the
// allocation ends. Needs worker->watched.
[[gnu::cold]] void watch_count_front(const struct worker *worker, const struct client_key *client,
	const struct front_losses *losses);

// Tells if an allocation is watched. `owner` are the meters of its worker. Any worker.
static inline bool watch_count_is_on(const struct meters *owner, uint32_t slot)
{
	return atomic_load_explicit(&owner->allocations[slot].watch, memory_order_relaxed) != 0;
}

// Counts a packet that the general path relays. Needs worker->watched.
[[gnu::cold]] void watch_count_add(
	const struct worker *worker, uint32_t slot, enum api_direction direction, unsigned bytes);

static inline void watch_count_relayed(
	const struct worker *worker, uint32_t slot, enum api_direction direction, unsigned bytes)
{
	if (worker->watched != nullptr)
		watch_count_add(worker, slot, direction, bytes);
}

static inline void watch_count_dropped(const struct worker *worker, struct rte_mbuf *const *mbufs,
	unsigned count, enum stats_drop reason)
{
	if (atomic_load_explicit(&worker->relay_ports->watching, memory_order_relaxed) == 0)
		return;
	for (unsigned i = 0; i < count; i++)
		watch_count_match(worker, mbufs[i], reason);
}
