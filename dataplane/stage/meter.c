// SPDX-License-Identifier: BSD-3-Clause
// See meter.h.
#include "dataplane/stage/meter.h"

#include "lib/wire/headers_plain.h"

#include <netinet/in.h>

enum {
	BURST_BYTES = BURST_MAX * 1500,
	VLAN_BYTES = 4,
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

// Tells if the upper half of a shared bucket has room for a burst.
static bool has_room(const struct pass *pass, const struct meter_limit *limit, unsigned bucket)
{
	return token_bucket_after(limit->full_at[bucket], pass->burst.now,
		       pass->burst.worker->mappings->hz / 2) < roomy_at(pass, limit);
}

static bool both_have_room(const struct pass *pass, const struct meter_limit *limit)
{
	return has_room(pass, limit, API_TO_CLIENT) && has_room(pass, limit, API_TO_PEER);
}

bool meter_node_is_low(const struct pass *pass)
{
	return !has_room(pass, &pass->burst.worker->limits->node, METER_ALL);
}

// Tells if a shared bucket, less so many bytes, is drained by `depth` cycles at most.
static bool holds(const struct meter_limit *limit, unsigned bucket, uint64_t bytes, uint64_t now,
	uint64_t depth)
{
	const uint64_t pace = pace_of(limit);
	return pace == 0 || token_bucket_holds(&(struct token_bucket){limit->full_at[bucket]}, now,
				    meter_cost(bytes, pace), depth);
}

// Pays a worker's debt from a shared bucket, and takes a grant.
static void take_grant(struct meter_limit *limit, unsigned bucket, int64_t *credit, uint64_t now)
{
	const uint64_t pace = pace_of(limit);
	if (pace == 0) {
		*credit = METER_GRANT_MAX;
		return;
	}
	const uint32_t grant = atomic_load_explicit(&limit->grant, memory_order_relaxed);
	(void)meter_bucket_take(&limit->full_at[bucket], now,
		meter_cost((uint64_t)(grant - *credit), pace), UINT64_MAX);
	*credit = grant;
}

// Takes a grant. Returns true if the bucket still has room for a burst.
static __attribute__((noinline)) bool renew_credit(const struct pass *pass,
	struct meter_limit *limit, enum api_direction direction, int64_t *credit)
{
	take_grant(limit, direction, credit, pass->burst.now);
	return has_room(pass, limit, direction);
}

static struct flow_load *load_of(
	const struct worker *worker, const struct flow_name *flow, uint64_t now)
{
	return flow_load_find(&worker->mappings->meters->loads, flow, now, worker->mappings->hz);
}

// Judges packets ahead of the exit, and marks them for it. Adds them to the load if they pass.
static bool admit_early(const struct pass *pass, struct flow_load *load, struct rte_mbuf **mbufs,
	unsigned count, unsigned bytes)
{
	const struct worker *worker = pass->burst.worker;
	struct meters *meters = worker->mappings->meters;
	const uint64_t now = pass->burst.now;

	if (meter_limits_node(worker->limits)) {
		const uint64_t pending = meters->pending_at == now ? meters->pending : 0;
		if (!holds(&worker->limits->node, METER_ALL, pending, now,
			    flow_load_depth(load, worker->mappings->hz)))
			return false;
		meters->pending = pending + bytes;
		meters->pending_at = now;
		for (unsigned i = 0; i < count; i++)
			((struct packet_private *)rte_mbuf_to_priv(mbufs[i]))->admitted_at = now;
	}
	load->bytes += (float)bytes;
	return true;
}

bool meter_judge_flow(const struct pass *pass, const struct flow_name *flow,
	struct rte_mbuf **mbufs, unsigned count, unsigned size)
{
	if (admit_early(pass, load_of(pass->burst.worker, flow, pass->burst.now), mbufs, count,
		    count * (HEADERS_PLAIN_IPV4 + size)))
		return true;
	for (unsigned i = 0; i < count; i++)
		worker_drop(pass->burst.worker, mbufs[i], DROP_node_bandwidth);
	return false;
}

// ---- TURN ----

// Drops a packet and returns false, unless it is the probe's.
static bool refuse(struct pass *pass, unsigned at, uint32_t tenant, enum stats_drop reason)
{
	if (tenant == API_TENANT_PROBE)
		return true;
	pass->meters->dropped[tenant]++;
	pass_drop(pass, at, reason);
	return false;
}

// Judges a packet by its allocation's load, because a shared bucket is low.
static bool judge_shared(struct pass *pass, unsigned at, const struct meters *owner, uint32_t slot,
	enum api_direction direction)
{
	const struct worker *worker = pass->burst.worker;
	const uint32_t tenant = owner->allocations[slot].tenant;
	const uint64_t now = pass->burst.now;
	// Slots repeat from worker to worker, so another worker's allocation has a name of its own.
	const uint64_t other = owner == pass->meters ? 0 : (uintptr_t)owner;
	struct flow_load *load = load_of(
		worker, &(struct flow_name){FLOW_ALLOCATION, slot, {direction, other}}, now);
	const uint64_t depth = flow_load_depth(load, worker->mappings->hz);

	if (!holds(&worker->limits->tenants[tenant], direction, 0, now, depth))
		return refuse(pass, at, tenant, DROP_tenant_bandwidth);
	if (!holds(&worker->limits->relay, direction, 0, now, depth))
		return refuse(pass, at, tenant, DROP_relay_bandwidth);
	// The exit would drop the packet, too, but only after its tenant was billed.
	return admit_early(pass, load, &pass->burst.mbufs[at], 1, pass->burst.mbufs[at]->pkt_len) ||
	       refuse(pass, at, tenant, DROP_node_bandwidth);
}

static uint64_t full_at(const struct allocation_meter *meter, enum api_direction direction)
{
	return __atomic_load_n(&meter->bucket[direction].full_at, __ATOMIC_RELAXED);
}

bool meter_judge(struct pass *pass, unsigned at, struct meters *owner, uint32_t slot,
	enum api_direction direction)
{
	struct meter_limits *limits = pass->burst.worker->limits;
	const struct allocation_meter *own = &owner->allocations[slot];

	if (full_at(own, direction) > empty_at(pass))
		return refuse(pass, at, own->tenant, DROP_allocation_bandwidth);
	if (!both_have_room(pass, &limits->tenants[own->tenant]) ||
		!both_have_room(pass, &limits->relay) || meter_wants_flows(pass))
		return judge_shared(pass, at, owner, slot, direction);
	const uint64_t latest = roomy_at(pass, &limits->allocation);
	if (full_at(own, API_TO_CLIENT) < latest && full_at(own, API_TO_PEER) < latest)
		meters_note_room(owner, slot, true);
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
		struct allocation_meter *own = &charge->meters->allocations[charge->slot];
		struct tenant_meter *tenant = &meters->tenants[own->tenant][direction];
		const unsigned cost = charge->bytes + METER_HEADERS;

		relay_credit -= cost;
		tenant->bytes += charge->bytes;
		tenant->credit -= cost;
		const uint64_t after = token_bucket_after(
			full_at(own, direction), now, cost * pace >> METER_PACE_SHIFT);
		// Without a limit, the cache line stays unwritten, and other workers keep their
		// copy.
		if (pace != 0)
			__atomic_store_n(&own->bucket[direction].full_at, after, __ATOMIC_RELAXED);
		if (__builtin_expect(after >= latest, 0) ||
			(__builtin_expect(tenant->credit < 0, 0) &&
				!renew_credit(pass, &limits->tenants[own->tenant], direction,
					&tenant->credit)))
			meters_note_room(charge->meters, charge->slot, false);
	}
	meters->relay_credit[direction] = relay_credit;
	if ((relay_credit < 0 && !renew_credit(pass, &limits->relay, direction,
					 &meters->relay_credit[direction])) ||
		meter_wants_flows(pass))
		for (size_t i = 0; i < count; i++)
			meters_note_room(charges[i].meters, charges[i].slot, false);
}

// ---- the exit ----

// Takes bytes from the reserve for control messages. They delay data, so the sum keeps the limit.
static bool take_reserve(struct meter_limit *node, uint64_t bytes, uint64_t now, uint64_t latest)
{
	const uint64_t cost = meter_cost(bytes, pace_of(node));
	return meter_bucket_take(&node->full_at[METER_CONTROL], now, cost * CONTROL_PARTS, latest);
}

static uint16_t port_at(const uint8_t *p)
{
	return (uint16_t)(p[0] << 8 | p[1]);
}

// Names the flow of a finished frame: its relayed port, so that many peers gain an allocation
// nothing, or else its receiver. All other packets to an address, such as fragments, are one flow.
static struct flow_name flow_of(const struct worker *worker, struct rte_mbuf *mbuf, uint16_t port)
{
	const uint8_t *ip = rte_pktmbuf_mtod(mbuf, const uint8_t *);
	if (port != API_NO_PORT)
		ip += HEADERS_ETHERNET_LENGTH + (ip[12] == 0x08 || ip[12] == 0x86 ? 0 : VLAN_BYTES);
	const bool ipv4 = ip[0] >> 4 == 4;
	const bool is_whole_udp =
		ipv4 ? ip[9] == IPPROTO_UDP && ((ip[6] & 0x3F) | ip[7]) == 0 : ip[6] == IPPROTO_UDP;
	const uint8_t *udp = ip + (ipv4 ? HEADERS_IPV4_LENGTH : HEADERS_IPV6_LENGTH);
	const bool by_source = is_whole_udp &&
			       relay_ports_contains(worker->relay_ports, 0, port_at(udp)) &&
			       !own_port_listens(worker->addresses, port_at(udp));
	struct flow_name flow = {.kind = FLOW_ENDPOINT};

	if (is_whole_udp)
		flow.number = port_at(by_source ? udp : udp + 2);
	if (ipv4)
		memcpy(flow.words, ip + (by_source ? 12 : 16), 4);
	else
		memcpy(flow.words, ip + (by_source ? 8 : 24), 16);
	return flow;
}

// Judges a frame by its flow's load. Control messages have their reserve instead, because forged
// requests would make many light flows.
static bool admit_frame(
	struct worker *worker, struct rte_mbuf *mbuf, unsigned bytes, uint16_t port, uint64_t now)
{
	struct meter_limit *node = &worker->limits->node;
	const uint64_t hz = worker->mappings->hz;
	if (worker->sends_control)
		return holds(node, METER_ALL, 0, now, hz / 2) ||
		       take_reserve(node, bytes, now, now + hz);

	const struct flow_name flow = flow_of(worker, mbuf, port);
	struct flow_load *load = load_of(worker, &flow, now);
	if (!holds(node, METER_ALL, 0, now, flow_load_depth(load, hz)))
		return false;
	load->bytes += (float)bytes;
	return true;
}

static void charge_node(struct worker *worker, unsigned bytes, uint64_t now)
{
	int64_t *credit = &worker->mappings->meters->node_credit;
	*credit -= bytes;
	if (*credit < 0)
		take_grant(&worker->limits->node, METER_ALL, credit, now);
}

unsigned meter_judge_exit(
	struct worker *worker, struct rte_mbuf **mbufs, unsigned count, uint16_t port, uint64_t now)
{
	const unsigned framing = way_is_front(port_way(port)) ? STREAM_BYTES : 0;
	unsigned bytes = count * framing, kept = 0;

	worker->mappings->meters->pending = 0;
	for (unsigned i = 0; i < count; i++)
		bytes += mbufs[i]->pkt_len;
	if (holds(&worker->limits->node, METER_ALL, bytes, now, worker->mappings->hz / 2)) {
		charge_node(worker, bytes, now);
		return count;
	}
	for (unsigned i = 0; i < count; i++) {
		bytes = mbufs[i]->pkt_len + framing;
		if (meter_take_mark(mbufs[i], now) ||
			admit_frame(worker, mbufs[i], bytes, port, now)) {
			charge_node(worker, bytes, now);
			mbufs[kept++] = mbufs[i];
		} else {
			worker_drop(worker, mbufs[i], DROP_node_bandwidth);
		}
	}
	return kept;
}
